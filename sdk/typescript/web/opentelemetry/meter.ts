// The meter of a plugin that has registered none. The host adds up the measurements.
import type * as otel from "@opentelemetry/api";
import { bridge } from "../bridge";
import { attributeList } from "./attributes";

const { host } = bridge.telemetry;

/** Of metric_record. */
const KIND = { counter: 1, upDownCounter: 2, histogram: 3, gauge: 4, observable: 5 };

function recorder(scope: string[], kind: number, name: string, options: otel.MetricOptions | undefined) {
  const bounds = options?.advice?.explicitBucketBoundaries?.join(" ") ?? "";
  const details = host.packList(["unit", String(options?.unit ?? ""), "description", String(options?.description ?? ""), "bounds", bounds, ...scope]);
  return (value: number, attributes?: otel.Attributes) => void host.metric_record(kind, String(name), String(value), attributeList(attributes), details);
}

/** No code of a plugin runs between attempts, so the host only logs its name. */
function observable(name: string): otel.Observable {
  host.metric_record(KIND.observable, String(name), undefined, undefined, undefined);
  return { addCallback() {}, removeCallback() {} };
}

export function getMeter(library: string, version?: string): otel.Meter {
  const scope = ["scope", String(library ?? ""), "scope_version", String(version ?? "")];
  return {
    createCounter: (name, options) => ({ add: recorder(scope, KIND.counter, name, options) }),
    createUpDownCounter: (name, options) => ({ add: recorder(scope, KIND.upDownCounter, name, options) }),
    createHistogram: (name, options) => ({ record: recorder(scope, KIND.histogram, name, options) }),
    createGauge: (name, options) => ({ record: recorder(scope, KIND.gauge, name, options) }),
    createObservableCounter: observable,
    createObservableUpDownCounter: observable,
    createObservableGauge: observable,
    addBatchObservableCallback() {},
    removeBatchObservableCallback() {},
  };
}
