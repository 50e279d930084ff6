// W3C trace context and baggage, as in the messages.
import type * as otel from "@opentelemetry/api";

export type Api = typeof otel;

const TRACEPARENT = /^00-([\da-f]{32})-([\da-f]{16})-([\da-f]{2})$/;

export const traceparentOf = ({ traceId, spanId, traceFlags }: otel.SpanContext): string => `00-${traceId}-${spanId}-${(traceFlags & 0xff).toString(16).padStart(2, "0")}`;

export function parseContext(api: Api, traceparent: string, tracestate: string): otel.SpanContext | undefined {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(traceparent) ?? [];
  if (!traceId) return undefined;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16), traceState: tracestate ? api.createTraceState?.(tracestate) : undefined };
}

/** Ignores malformed members, as W3C requires. */
export function withBaggage(api: Api, context: otel.Context, header: string): otel.Context {
  const entries: Record<string, otel.BaggageEntry> = Object.create(null);
  for (const member of header.split(",")) {
    const [, key, value, metadata] = /^\s*([^=;\s]+)\s*=\s*([^;\s]*)\s*(?:;(.*))?$/.exec(member) ?? [];
    try {
      if (key) entries[decodeURIComponent(key)] = { value: decodeURIComponent(value), ...(metadata && { metadata: api.baggageEntryMetadataFromString(metadata) }) };
    } catch {
      // a malformed escape
    }
  }
  return Object.keys(entries).length > 0 ? api.propagation.setBaggage(context, api.propagation.createBaggage(entries)) : context;
}

function formatMember([key, { value, metadata }]: [string, otel.BaggageEntry]): string {
  return `${encodeURIComponent(key)}=${encodeURIComponent(String(value).toWellFormed())}${metadata ? `;${metadata}` : ""}`;
}

export const propagatorFor = (api: Api): otel.TextMapPropagator => ({
  fields: () => ["traceparent", "tracestate", "baggage"],

  inject(context, carrier, setter = api.defaultTextMapSetter) {
    const span = api.trace.getSpanContext(context);
    if (span && api.isSpanContextValid(span)) {
      setter.set(carrier, "traceparent", traceparentOf(span));
      if (span.traceState) setter.set(carrier, "tracestate", span.traceState.serialize());
    }
    const members = api.propagation.getBaggage(context)?.getAllEntries() ?? [];
    if (members.length > 0) setter.set(carrier, "baggage", members.map(formatMember).join(","));
  },

  extract(context, carrier, getter = api.defaultTextMapGetter) {
    const read = (name: string) => String(getter.get(carrier, name) ?? "");
    const span = parseContext(api, read("traceparent"), read("tracestate"));
    return withBaggage(api, span ? api.trace.setSpanContext(context, { ...span, isRemote: true }) : context, read("baggage"));
  },
});
