// Connects a copy of @opentelemetry/api to the host. It registers nothing, because the API would then reject what the plugin registers.
import type * as otel from "@opentelemetry/api";
import { getMeter } from "./meter";
import { registered } from "./registered";
import { contextManagerFor, Tracer } from "./tracer";
import { type Api, propagatorFor } from "./w3c";

/** Has the methods of a part of the API call the defaults, until the plugin has its own. */
function useDefaults(part: object, defaults: object, hasOwn: () => unknown): void {
  for (const [name, byDefault] of Object.entries(defaults)) {
    const original = Reflect.get(part, name);
    Reflect.set(part, name, (...args: unknown[]) => (hasOwn() ? original.apply(part, args) : byDefault(...args)));
  }
}

export function connect(api: Api): void {
  if (!registered().trace) {
    (api.trace.getTracerProvider() as otel.ProxyTracerProvider).setDelegate({ getTracer: (...scope) => new Tracer(api, scope) });
  }
  useDefaults(api.context, contextManagerFor(api), () => registered().context);
  useDefaults(api.propagation, propagatorFor(api), () => registered().propagation ?? registered().trace);
  const provider: otel.MeterProvider = { getMeter };
  if (api.metrics) useDefaults(api.metrics, { getMeterProvider: () => provider }, () => registered().metrics); // it came with version 1.3
}
