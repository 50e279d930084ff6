import { ParleyError } from "../errors.js";
import { asBatchItem, outgoing } from "../outgoing.js";
import type { OutputWriter } from "../output.js";
import { optionalText } from "../shared/arguments.js";
import { markDates } from "../shared/dates.js";
import { after, now } from "../time.js";
import { inTraceOf, traceHeaders } from "../trace.js";
import type * as wire from "../wire.js";
import { adviseOnResult, isAdvising } from "./advice.js";
import type { Body } from "./run.js";
import type { Step, StepSendOptions } from "./types.js";
import { encodeValue, failureOf } from "./values.js";

/** What an attempt needs of its job. */
export interface AttemptHost {
  progress(value: unknown): void;
  /** The writer has the job's output to itself until `over` resolves. */
  openOutput(step: string, over: Promise<void>): OutputWriter;
  report(error: unknown): void;
  ended(): void;
}

type Outcome = Pick<wire.TaskResult, "data" | "effects" | "failure" | "backoff" | "output">;

/** One run of a step's body. */
export class Attempt {
  readonly startedAt = now();
  endedAt = 0;
  /** Set once it can be reported. */
  outcome: Outcome | undefined;
  /** The host has rejected it, so it goes in a reply of its own. */
  wasRejected = false;

  readonly #effects: wire.TaskEffect[] = [];
  #controller: AbortController | undefined;
  #output: OutputWriter | undefined;
  #releaseOutput: (() => void) | undefined;
  #stopTimer: (() => void) | undefined;

  constructor(
    readonly step: wire.TaskStep,
    private readonly body: Body | undefined,
    private readonly host: AttemptHost,
  ) {}

  async run(): Promise<void> {
    if (!this.body) return this.#end({ failure: { kind: "skipped" } });
    const { run, isUndo, timeout } = this.body;
    if (timeout) this.#stopTimer = after(timeout, () => this.#timeOut(timeout));
    let hasReturned = false;
    try {
      const { traceparent } = this.step;
      const runBody = () => run(this.#methods());
      const result = await (traceparent ? inTraceOf(traceHeaders(), traceparent, runBody) : runBody());
      hasReturned = true;
      const data = markDates(encodeValue(result, `step "${this.body.name}"`) ?? "", result);
      if (!isUndo && isAdvising()) adviseOnResult(this.body.name, result);
      await this.#end({ data, effects: this.#effects });
    } catch (thrown) {
      // Only the timeline shows what an undo step returns.
      if (isUndo && hasReturned) return this.#end({ effects: this.#effects });
      const failure = failureOf(thrown);
      if ((failure.kind === "error" || failure.kind === "invalid") && !this.#controller?.signal.aborted) this.host.report(thrown);
      await this.#end({ failure });
    }
  }

  abort(reason: unknown): void {
    if (this.endedAt !== 0) return;
    this.#controller ??= new AbortController();
    this.#controller.abort(reason);
  }

  /** Puts a failure in place of a result that cannot be stored. */
  fail(given: wire.TaskFailure): void {
    const failure = given.kind === "invalid" ? { ...given, cause: this.#causeWithDiscarded(given) } : given;
    this.outcome = { failure, backoff: this.body?.backoff ?? undefined, output: this.#output?.sequence ?? 0 };
  }

  /** Tells an operator who supplies the result which effects are lost. */
  #causeWithDiscarded({ message }: wire.TaskFailure): string {
    const distinct = new Map(this.#effects.map(({ kind, queue }) => [`${kind} ${queue}`, { kind, queue: String(queue) }]));
    return JSON.stringify({ name: "Error", message, discarded: [...distinct.values()] });
  }

  /** Lets the next step write output. */
  close(): void {
    this.#releaseOutput?.();
  }

  #timeOut(timeout: number): void {
    const message = `timed out after ${timeout}ms`;
    this.abort(new ParleyError("DeadlineExceeded", message));
    void this.#end({ failure: { kind: "error", reason: "DeadlineExceeded", message } });
  }

  async #end(outcome: Outcome): Promise<void> {
    if (this.endedAt !== 0) return;
    this.endedAt = now();
    this.#stopTimer?.();
    if (this.#output) await Promise.all([this.#output.turn, this.#output.sending]);
    if (outcome.failure) this.fail(outcome.failure);
    else if (this.#output?.failure) this.fail({ kind: "error", message: `the job's output was not stored: ${this.#output.failure}` });
    else this.outcome = this.#output ? { ...outcome, output: this.#output.sequence } : outcome;
    this.host.ended();
  }

  /** A body that has timed out may run on, but has no more effects. */
  #isRunning(): boolean {
    if (this.endedAt === 0 || this.#controller?.signal.aborted) return this.endedAt === 0;
    throw new TypeError("the step has ended, so its s can no longer be used; await this call inside the step");
  }

  #methods(): Step {
    const stage = (effect: wire.TaskEffect) => void (this.#isRunning() && this.#effects.push(effect));
    const send = (queue: string, body: unknown = "", { ttl, ...options }: StepSendOptions = {}) =>
      stage({ kind: "send", queue, message: structuredClone(asBatchItem(outgoing(body, { timeToLive: ttl, ...options }))) });
    const controller = () => (this.#controller ??= new AbortController());
    return {
      key: this.step.key,
      attempt: this.step.attempt,
      get abortSignal() {
        return controller().signal;
      },
      send,
      publish: send,
      signal: (queue, id, name, value) =>
        stage({ kind: "signal", queue, id: optionalText(id, "id") ?? "", name, data: encodeValue(value) ?? "" }),
      cancel: (queue, id) => stage({ kind: "cancel", queue, id: optionalText(id, "id") ?? "" }),
      progress: (value) => void (this.#isRunning() && this.host.progress(value)),
      output: (chunk) => {
        if (!this.#isRunning()) return;
        this.#output ??= this.host.openOutput(this.body?.name ?? "", new Promise((resolve) => (this.#releaseOutput = resolve)));
        this.#output.append(chunk);
      },
    };
  }
}
