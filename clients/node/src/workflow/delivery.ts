// A worker's loop for one job under one lock. docs/internals/workflow-tasks.md has the protocol.
import { errorText, isTransient, ParleyError } from "../errors.js";
import { stringify } from "../json.js";
import type { Lock, Locks } from "../locks.js";
import { OutputWriter } from "../output.js";
import { after, backoff, Changes, now, sleep } from "../time.js";
import { queuePath, segment, type Transport } from "../transport.js";
import type * as wire from "../wire.js";
import { Attempt, type AttemptHost } from "./attempt.js";
import type { BrokerClock } from "./clock.js";
import type { Functions } from "./functions.js";
import type { Run } from "./run.js";

const maxCalls = 200;
const maxCallCharacters = 256 << 10;

export interface WorkflowWorker {
  readonly transport: Transport;
  readonly queue: string;
  readonly locks: Locks;
  readonly clock: BrokerClock;
  readonly functions: Functions;
  readonly stopping: AbortSignal;
  readonly parallelSteps: number;
  readonly mismatchGrace: number;
  report(error: unknown, jobId: string): void;
  headers(): Record<string, string>;
}

export class Delivery implements AttemptHost {
  readonly #attempts = new Map<number, Attempt>();
  readonly #changes = new Changes();
  #run: Run | undefined;
  #task: wire.Task;
  #receivedAt = now();
  #outputTurn: Promise<void> | undefined;
  /** Of the function. It outlasts a replay. */
  #failure: wire.TaskFailure | undefined;
  /** Describes the last reply that was rejected. */
  #rejected = "";

  constructor(
    private readonly worker: WorkflowWorker,
    private readonly job: wire.Task,
    private readonly lock: Lock,
  ) {
    this.#task = job;
    worker.clock.observe(job.time);
    this.#run = worker.functions.take(job.uid ?? "");
    lock.onInterrupt = () => this.#changes.notify();
  }

  /** Resolves with whether the host has ended the lock. */
  async run(): Promise<boolean> {
    try {
      await this.#loop();
    } catch (error) {
      this.report(error);
    }
    const { done = false } = this.#task;
    const { interruption } = this.lock;
    if (!done && interruption?.code === "MessageLockLost" && !this.lock.inDoubt) this.report(interruption);
    const attempts = [...this.#attempts.values()];
    for (const attempt of attempts) {
      attempt.abort(interruption ?? workflowEnded());
      attempt.close();
    }
    // An undo step must not begin while the step that it undoes still runs.
    if (!done) await this.#changes.until(() => attempts.every((attempt) => attempt.outcome));
    return done;
  }

  async #loop(): Promise<void> {
    for (let sent: wire.TaskCall[] = []; ;) {
      const task = this.#task;
      if (task.done && !task.stamp) return;
      if (!task.since) this.#run = this.worker.functions.create(this.job, this.worker.clock.now);
      const run = this.#run?.stamp === (task.since ?? "") ? this.#run : undefined;
      await run?.catchUp(task);
      run?.dropCalls(sent);
      if (task.done && run && !run.failure && !this.#failure) this.worker.functions.suspend(this.job.uid ?? "", run);
      if (task.done || this.lock.interruption) return;
      const reply = run ? await this.#nextReply(run) : { stamp: this.#run?.stamp ?? "" };
      const askedAt = now();
      const next = await this.#send(reply);
      if (!next) return;
      if (!next.done) this.worker.clock.observe(next.time, askedAt);
      [this.#task, this.#receivedAt, sent] = [next, now(), reply.calls ?? []];
    }
  }

  /** Runs the task's steps until there is something to say. */
  async #nextReply(run: Run): Promise<wire.TaskReply> {
    const { stamp = "", may_feed } = this.#task;
    this.#noteFailure(run);
    this.#runSteps(run);
    const reply: wire.TaskReply = { stamp };
    const isUrgent = this.#failure ? this.#attempts.size === 0 : run.newCalls.length > 0;
    const ended = isUrgent ? undefined : await this.#awaitResult();
    this.#noteFailure(run);
    if (ended) {
      const { step, startedAt, endedAt, outcome } = ended;
      const times = { time: this.worker.clock.at(endedAt), duration: Math.round(endedAt - startedAt) };
      reply.result = { call: step.call, attempt: step.attempt, ...times, ...outcome };
      if (may_feed && !outcome?.failure && !ended.wasRejected && !this.#failure) {
        reply.result.fed = true;
        await run.feed({ type: "resolved", call: step.call, time: times.time, data: outcome?.data ?? "" });
        this.#noteFailure(run);
      }
      if (this.lock.progress !== undefined) await this.worker.locks.confirm([this.lock]);
    }
    return this.#failure ? { ...reply, failure: this.#failure } : { ...reply, ...firstCalls(run.newCalls), ...run.unawaited };
  }

  #noteFailure({ failure, thrown }: Run): void {
    if (!failure || this.#failure) return;
    this.#failure = failure.kind === "mismatch" ? { ...failure, delay: this.worker.mismatchGrace } : failure;
    const isRequested = failure.kind === "postpone" || failure.kind === "dead-letter";
    if (!isRequested) this.report(thrown ?? new ParleyError(failure.reason ?? "JournalMismatch", failure.message ?? ""));
  }

  #runSteps(run: Run): void {
    const { steps = [], stop } = this.#task;
    for (const [call, attempt] of this.#attempts) {
      if (stop) attempt.abort(workflowEnded());
      if (steps.some((step) => step.call === call && step.attempt === attempt.step.attempt)) continue;
      attempt.close();
      this.#attempts.delete(call);
    }
    for (const step of steps) {
      if (this.#attempts.has(step.call)) continue;
      const attempt = new Attempt(step, this.#failure || stop ? undefined : run.bodies.get(step.call), this);
      this.#attempts.set(step.call, attempt);
      void attempt.run();
    }
  }

  /** Returns the attempt that ended first, or nothing when the host wants a reply before that. */
  async #awaitResult(): Promise<Attempt | undefined> {
    const ended = () => [...this.#attempts.values()].filter((attempt) => attempt.outcome);
    const wait = (this.#task.reply_after ?? Number.POSITIVE_INFINITY) - (now() - this.#receivedAt);
    let isDue = wait <= 0;
    const expire = () => {
      isDue = true;
      this.#changes.notify();
    };
    const stopTimer = Number.isFinite(wait) && !isDue ? after(wait, expire) : undefined;
    await this.#changes.until(() => isDue || ended().length > 0 || this.lock.interruption !== undefined);
    stopTimer?.();
    return ended().sort((a, b) => a.endedAt - b.endedAt)[0];
  }

  /** Returns the next task, or nothing once the lock is interrupted. */
  async #send(reply: wire.TaskReply): Promise<wire.Task | undefined> {
    const { transport, queue, parallelSteps, stopping } = this.worker;
    const path = `${queuePath(queue)}/tasks/${segment(this.lock.token)}`;
    const encode = reply.result?.effects?.length ? stringify : JSON.stringify; // a property may be a bigint
    const body = encode({ ...reply, parallel: parallelSteps, yield: stopping.aborted });
    for (let failures = 1; !this.lock.interruption; failures++) {
      try {
        const task = await transport.once<wire.Task>({ method: "POST", path, body, headers: this.worker.headers() });
        this.lock.inDoubt = false;
        return task;
      } catch (error) {
        if (!(error instanceof ParleyError) || error.code === "Unauthenticated") throw error;
        if (error.code === "MessageLockLost" || error.code === "JobCancelled") this.lock.interrupt(error);
        else if (!isTransient(error) && error.status < 500 && error.status !== 404) return this.#recover(reply, error);
        else this.lock.inDoubt = true;
      }
      await sleep(backoff(failures), this.lock.signal);
    }
    return undefined;
  }

  /** A first rejection may only mean that an answer was lost. A second is the fault of the step or the function. */
  #recover({ stamp, result, calls, failure }: wire.TaskReply, error: ParleyError): Promise<wire.Task | undefined> {
    const attempt = this.#attempts.get(result?.call ?? 0);
    const rejected = `${stamp} ${result?.call}`;
    if (!stamp || (rejected === this.#rejected && (result ? result.failure : failure || !calls))) throw error;
    if (rejected === this.#rejected) {
      const blame: wire.TaskFailure = {
        kind: [400, 413, 422].includes(error.status) ? "invalid" : "error",
        message: errorText(error.message),
        ...(error.status === 403 && { reason: "CapabilityDenied" }), // it waits for a grant, whatever the step's attempts
      };
      this.report(error);
      if (attempt) attempt.fail(blame);
      else this.#failure = blame;
    }
    if (attempt) attempt.wasRejected = true;
    if (result?.fed) this.#failure = undefined; // it may follow from a result that is not stored
    [this.#rejected, this.#run] = [rejected, undefined];
    return this.#send({});
  }

  progress(value: unknown): void {
    this.lock.setProgress(value);
  }

  openOutput(step: string, over: Promise<void>): OutputWriter {
    const path = `${queuePath(this.worker.queue)}/locks/${segment(this.lock.token)}/output`;
    const writer = new OutputWriter(this.worker.transport, path, this.lock.signal, this.#outputTurn, step);
    this.#outputTurn = over;
    return writer;
  }

  report(error: unknown): void {
    this.worker.report(error, this.job.id ?? "");
  }

  ended(): void {
    this.#changes.notify();
  }
}

const workflowEnded = () => new ParleyError("JobEnded", "the workflow has ended, and no longer awaits this step");

/** As many as fit in one reply. */
function firstCalls(all: wire.TaskCall[]): Pick<wire.TaskReply, "calls" | "more"> {
  let characters = 0;
  const end = all.findIndex((call, i) => {
    characters += (call.data?.length ?? 0) + (call.options ? 20 * JSON.stringify(call.options).length : 0); // the API also counts JSON values
    return i === maxCalls || (i > 0 && characters > maxCallCharacters);
  });
  return end < 0 ? { calls: all } : { calls: all.slice(0, end), more: true };
}
