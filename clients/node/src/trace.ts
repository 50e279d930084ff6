// OpenTelemetry registers itself in a global, so that several copies of its API can share one SDK. Reading that needs no import, which a bundler
// would fail to resolve where the package is absent.

type Carrier = Record<string, unknown>;

interface OpenTelemetry {
  context?: { active(): { setValue(key: symbol, value: unknown): unknown }; with<T>(context: unknown, run: () => T): T };
  propagation?: {
    inject(context: unknown, carrier: Carrier, setter: object): void;
    extract(context: unknown, carrier: Carrier, getter: object): unknown;
  };
}

const registry = Symbol.for("opentelemetry.js.api.1");
const w3cHeaders = ["traceparent", "tracestate", "baggage"];

function openTelemetry(): OpenTelemetry {
  return (globalThis as { [registry]?: OpenTelemetry })[registry] ?? {};
}

/** The W3C headers of the active trace context. */
export function traceHeaders(): Record<string, string> {
  const { context, propagation } = openTelemetry();
  const headers: Record<string, string> = {};
  const set = (_: Carrier, name: string, value: string) => {
    if (w3cHeaders.includes(name)) headers[name] = value;
  };
  if (context) propagation?.inject(context.active(), headers, { set });
  return headers;
}

export const activeTrace = (): unknown => openTelemetry().context?.active();

/** Runs a function in a context that activeTrace has returned. */
export function inTrace<T>(trace: unknown, run: () => T): T {
  const { context } = openTelemetry();
  return context && trace ? context.with(trace, run) : run();
}

const getter = { keys: Object.keys, get: (carrier: Carrier, name: string) => carrier[name] };

/** Runs a function in the span of its attempt, or without one in the context that the message's properties carry. */
export function inTraceOf<T>(properties: Carrier, traceparent: string | undefined, run: () => T): T {
  const carrier = traceparent ? { ...properties, traceparent } : properties;
  const { context, propagation } = openTelemetry();
  return context && propagation ? context.with(propagation.extract(context.active(), carrier, getter), run) : run();
}

const suppressTracing = Symbol.for("OpenTelemetry SDK Context Key SUPPRESS_TRACING");

/** Runs a worker's own request, which belongs to no message. HTTP instrumentation would start a trace for each. */
export function untraced<T>(run: () => T): T {
  const { context } = openTelemetry();
  return context ? context.with(context.active().setValue(suppressTracing, true), run) : run();
}
