// The tracer and the context manager of a plugin that has registered none.
import type * as otel from "@opentelemetry/api";
import type { Scope } from "../../runtime/context";
import { bridge } from "../bridge";
import { nanosecondsOf } from "./attributes";
import { registered } from "./registered";
import { FIELD, readField, Span } from "./span";
import { type Api, traceparentOf, withBaggage } from "./w3c";

const { currentAttempt, currentScope, openSpan, within } = bridge.telemetry;

/** By SpanKind. */
const KINDS = ["internal", "server", "client", "producer", "consumer"];

let root: { attempt: number; context: otel.Context } | undefined;

function contextOf(api: Api, scope: Scope | undefined): otel.Context {
  if (scope?.context) return scope.context as otel.Context;
  // The sampler of a plugin's own provider would otherwise follow the host's.
  if (registered().trace) return scope ? contextOf(api, scope.outer) : api.ROOT_CONTEXT;
  if (scope?.span) {
    scope.context = api.trace.setSpan(contextOf(api, scope.outer), new Span(api, scope.span));
    return scope.context as otel.Context;
  }
  const attempt = currentAttempt();
  if (root?.attempt !== attempt) {
    const context = api.trace.setSpan(api.ROOT_CONTEXT, new Span(api, { attempt, number: 0 }));
    root = { attempt, context: withBaggage(api, context, readField(0, FIELD.baggage)) };
  }
  return root.context;
}

export function contextManagerFor(api: Api): Pick<otel.ContextManager, "active" | "with" | "bind"> {
  const run = <Result>(context: otel.Context, work: () => Result) => {
    const span = api.trace.getSpan(context);
    const isForeign = span && !(span instanceof Span);
    return within({ context, span: isForeign ? currentScope()?.span : span?.handle, outer: currentScope() }, work);
  };
  return {
    active: () => contextOf(api, currentScope()),
    with: (context, work, self, ...args) => run(context, () => work.apply(self, args)),
    bind(context, target) {
      if (typeof target !== "function") return target;
      return function (this: unknown, ...args: unknown[]) {
        return run(context, () => target.apply(this, args));
      } as typeof target;
    },
  };
}

export class Tracer implements otel.Tracer {
  constructor(
    private readonly api: Api,
    private readonly scope: Parameters<otel.TracerProvider["getTracer"]>,
  ) {}

  startSpan(name: string, options?: otel.SpanOptions, context = this.api.context.active()): otel.Span {
    const own = registered().trace; // the API would have given it this tracer, had it come first
    if (own) return own.getTracer(...this.scope).startSpan(name, options, context);
    const { root: isRoot, kind, startTime, attributes, links = [] } = options ?? {};
    const parent = isRoot ? undefined : this.api.trace.getSpan(context);
    const span = new Span(this.api, openSpan(String(name), parent instanceof Span ? parent.handle : undefined));
    if (isRoot) span.set(FIELD.parent, "");
    const remote = parent instanceof Span ? undefined : parent?.spanContext();
    if (remote && this.api.isSpanContextValid(remote)) span.set(FIELD.parent, traceparentOf(remote).toLowerCase());
    const [library, version] = this.scope;
    span.set(FIELD.scope, library);
    if (version) span.set(FIELD.scopeVersion, version);
    if (kind) span.set(FIELD.kind, KINDS[kind]);
    if (startTime !== undefined) span.set(FIELD.start, nanosecondsOf(startTime));
    return span.setAttributes(attributes).addLinks(links);
  }

  /** The options and the context may be left out before the callback. */
  startActiveSpan<Work extends (span: otel.Span) => unknown>(name: string, ...rest: unknown[]): ReturnType<Work> {
    const work = rest.pop() as Work;
    const [options, context = this.api.context.active()] = rest as [otel.SpanOptions?, otel.Context?];
    const span = this.startSpan(name, options, context);
    return this.api.context.with(this.api.trace.setSpan(context, span), () => work(span)) as ReturnType<Work>;
  }
}
