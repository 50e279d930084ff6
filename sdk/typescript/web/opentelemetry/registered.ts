// What the plugin has registered itself, with any copy of the API.
import type * as otel from "@opentelemetry/api";

interface Registered {
  trace?: otel.TracerProvider;
  metrics?: otel.MeterProvider;
  context?: otel.ContextManager;
  propagation?: otel.TextMapPropagator;
}

const KEY = Symbol.for("opentelemetry.js.api.1");

export const registered = (): Registered => Reflect.get(globalThis, KEY) ?? {};
