// A span that the host keeps. It records whether or not its trace is sampled, because a failed attempt is kept anyway.
import type * as otel from "@opentelemetry/api";
import type { SpanHandle } from "../../runtime/context";
import { bridge } from "../bridge";
import { attributeList, encode, isTime, nanosecondsOf } from "./attributes";
import { type Api, parseContext, traceparentOf } from "./w3c";

const { host, closeSpan, currentAttempt, framesOf } = bridge.telemetry;

/** Of span_set and span_get. */
export const FIELD = { name: 1, kind: 2, error: 3, ok: 4, parent: 6, scope: 7, scopeVersion: 8, start: 9, end: 10, traceparent: 20, tracestate: 21, baggage: 22 };

export function readField(span: number, field: number): string {
  const text = host.span_get(span, field);
  return typeof text === "string" ? text : "";
}

export class Span implements otel.Span {
  readonly #api: Api;
  #context: otel.SpanContext | undefined;
  #ended = false;

  constructor(
    api: Api,
    readonly handle: SpanHandle,
  ) {
    this.#api = api;
  }

  isRecording(): boolean {
    return !this.#ended && this.handle.attempt === currentAttempt();
  }

  /** It is not valid if the host does not trace and the message has no context, or if it is first asked for after the attempt. */
  spanContext(): otel.SpanContext {
    const { attempt, number } = this.handle;
    if (attempt === currentAttempt()) this.#context ??= parseContext(this.#api, readField(number, FIELD.traceparent), readField(number, FIELD.tracestate));
    return this.#context ?? this.#api.INVALID_SPAN_CONTEXT;
  }

  set(field: number, text: unknown): this {
    if (this.isRecording()) host.span_set(this.handle.number, field, String(text ?? ""));
    return this;
  }

  updateName(name: string): this {
    return this.set(FIELD.name, name);
  }

  setStatus({ code, message }: otel.SpanStatus): this {
    const { OK, ERROR } = this.#api.SpanStatusCode;
    return code === OK || code === ERROR ? this.set(code === OK ? FIELD.ok : FIELD.error, message) : this;
  }

  setAttribute(key: string, value: otel.AttributeValue | undefined): this {
    if (value !== undefined && value !== null && this.isRecording()) host.span_attribute(this.handle.number, String(key), ...encode(value));
    return this;
  }

  setAttributes(attributes: otel.Attributes | undefined): this {
    for (const [key, value] of Object.entries(attributes ?? {})) this.setAttribute(key, value);
    return this;
  }

  addEvent(name: string, attributesOrTime?: otel.Attributes | otel.TimeInput, time?: otel.TimeInput): this {
    const [attributes, at] = isTime(attributesOrTime) ? [undefined, time ?? attributesOrTime] : [attributesOrTime, time];
    if (this.isRecording()) host.span_event(this.handle.number, String(name), attributeList(attributes), nanosecondsOf(at));
    return this;
  }

  recordException(exception: otel.Exception, time?: otel.TimeInput): void {
    const isObject = typeof exception === "object" && exception !== null;
    const { code, name, message, stack } = isObject ? exception : { message: String(exception), code: undefined, name: undefined, stack: undefined };
    const trace = exception instanceof Error ? [`${name}: ${message}`, ...framesOf(exception)].join("\n") : stack;
    this.addEvent("exception", { "exception.type": code ? String(code) : name, "exception.message": message, "exception.stacktrace": trace }, time);
  }

  addLink({ context, attributes }: otel.Link): this {
    if (!this.isRecording() || !this.#api.isSpanContextValid(context)) return this;
    const withState = { ...attributes, "parley.tracestate": context.traceState?.serialize() || undefined };
    host.span_link(this.handle.number, traceparentOf(context).toLowerCase(), attributeList(withState));
    return this;
  }

  addLinks(links: otel.Link[]): this {
    for (const link of links) this.addLink(link);
    return this;
  }

  /** The host ends the attempt's span. */
  end(time?: otel.TimeInput): void {
    if (this.handle.number === 0 || !this.isRecording()) return;
    if (time !== undefined) this.set(FIELD.end, nanosecondsOf(time));
    this.#ended = true;
    closeSpan(this.handle);
  }
}
