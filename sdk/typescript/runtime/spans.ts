// Opens and ends spans, and tells the host which one a call or a log line belongs to.
import { currentAttempt } from "./attempt";
import { currentScope, type SpanHandle, within } from "./context";
import { host } from "./host";
import { summaryOf } from "./outcome";

/** See span_end in docs/reference/abi.md. */
const ACTIVATE = 0x40000000;
const FAIL = "\0error:";

const UNKNOWN = -1;

/** The latest attempt that has opened a span, and the span that is active on the host. */
let attemptWithSpans = UNKNOWN;
let active = UNKNOWN;

/** Makes a span the host's active one, or the attempt's if it is of an earlier attempt. Returns false on a host that cannot. */
export function activate(span: SpanHandle | undefined): boolean {
  const attempt = currentAttempt();
  if (attempt !== attemptWithSpans) return false;
  const number = span?.attempt === attempt ? span.number : 0;
  if (number !== active) active = host.span_end(ACTIVATE + number) === 0 ? number : UNKNOWN;
  return active === number;
}

export const activeSpan = (): SpanHandle | undefined => currentScope()?.span;

export function openSpan(name: string, parent: SpanHandle | undefined): SpanHandle {
  const attempt = currentAttempt();
  if (attempt !== attemptWithSpans) [attemptWithSpans, active] = [attempt, UNKNOWN];
  activate(parent);
  active = host.span_start(name);
  return { attempt, number: active };
}

export function closeSpan({ attempt, number }: SpanHandle): void {
  if (attempt !== currentAttempt()) return;
  host.span_end(number);
  active = UNKNOWN;
}

/** Implements Unit.span. */
export function runInSpan<Result>(name: string, work: () => Result): Result {
  const outer = currentScope();
  const span = openSpan(name, outer?.span);
  const succeed = <Value>(value: Value) => {
    closeSpan(span);
    return value;
  };
  const fail = (thrown: unknown) => {
    if (span.attempt === currentAttempt() && activate(span)) host.span_start(FAIL + summaryOf(thrown));
    closeSpan(span);
    throw thrown;
  };
  let result: Result;
  try {
    result = within({ span, outer }, work);
  } catch (thrown) {
    return fail(thrown);
  }
  return result instanceof Promise ? (Promise.resolve(result).then(succeed, fail) as Result) : succeed(result);
}
