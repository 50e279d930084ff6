// Prints the agent's spans on Node, with OpenTelemetry's own SDK.
import { context, SpanStatusCode, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { BasicTracerProvider } from "@opentelemetry/sdk-trace-base";
import { ask } from "./agent.js";

const spans = [];
context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
trace.setGlobalTracerProvider(new BasicTracerProvider({ spanProcessors: [{ onStart: (span) => spans.push(span), onEnd() {} }] }));
await ask();
const described = spans.map((span) => ({
  Name: span.name,
  Parent: 1 + spans.findIndex((other) => other.spanContext().spanId === span.parentSpanContext?.spanId),
  Kind: span.kind + 1,
  Failed: span.status.code === SpanStatusCode.ERROR,
  Keys: Object.keys(span.attributes),
  Events: span.events.map((event) => event.name),
}));
console.log(JSON.stringify(described));
