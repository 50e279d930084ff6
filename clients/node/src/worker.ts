import { currentBuild } from "./build.js";
import { DeadLetter, errorText, isDenied, isTransient, ParleyError, requestedSettlement, type Settlement, stackOf } from "./errors.js";
import { workerHeaders } from "./identity.js";
import { jsonOnly, stringify } from "./json.js";
import { Lock, Locks, lockDuration, maxBatch } from "./locks.js";
import { Message } from "./message.js";
import { rejectUnknown } from "./outgoing.js";
import { OutputWriter } from "./output.js";
import { Prefetched } from "./prefetch.js";
import { inOwnScope } from "./scope.js";
import { causeOf } from "./shared/causes.js";
import { drainOnSignals } from "./shutdown.js";
import { atMost, backoff, checkMilliseconds, nextTurn, now, sleep } from "./time.js";
import { inTraceOf } from "./trace.js";
import { longPoll, queuePath, segment, type Transport } from "./transport.js";
import type * as wire from "./wire.js";
import { adviseOnBigint, isAdvising } from "./workflow/advice.js";
import { Delivery, type WorkflowWorker } from "./workflow/delivery.js";

export interface WorkOptions {
  /** How many handlers run at once; default 1. */
  concurrency?: number | undefined;
  /** How long running handlers get to finish when the worker stops, in milliseconds; default 25,000. Then their signals abort. */
  drainTimeout?: number | undefined;
  /** Whether SIGTERM and SIGINT drain the worker; default true. */
  handleSignals?: boolean | undefined;
  /** Gets what a handler throws, with its message, and the worker's own errors. The default is console.error. */
  onError?: ((error: unknown, message?: Message) => unknown) | undefined;
}

export interface WorkflowOptions extends WorkOptions {
  /** How many jobs run at once; default 10. A job that sleeps or waits does not count. */
  concurrency?: number | undefined;
  /** How many steps of one job run at once; default 10, at most 100. */
  parallelSteps?: number | undefined;
  /** How long a job that this code cannot replay is left to other workers before it is a dead letter; default 15 minutes, at most 24 hours. */
  mismatchGrace?: number | undefined;
}

type Handler = (message: Message) => unknown;
type Code = Handler | Pick<WorkflowWorker, "clock" | "functions" | "parallelSteps" | "mismatchGrace">;

/** A younger poll may be about to return messages. Aborting it would leave them locked, and their expiry counts as a failure. */
const idlePollAge = 500;
/** For interrupted handlers to return, and for their messages to be released. */
const interruptGrace = 2000;
const exitReleaseTimeout = 1000;

/** A running worker. */
export class Worker {
  /** Resolves once the worker has drained. It rejects if the worker cannot go on, as when its token is revoked. */
  readonly done: Promise<void>;

  readonly #transport: Transport;
  readonly #queue: string;
  readonly #code: Code;
  readonly #concurrency: number;
  readonly #onError: WorkOptions["onError"];
  readonly #locks: Locks;
  readonly #prefetched: Prefetched<[wire.Message, Lock]>;
  readonly #stopping = new AbortController();
  readonly #impatient = new AbortController();
  readonly #poll = new AbortController();
  #receiving: Promise<unknown> | undefined;
  #hasConnected = false;
  #lastFailure = "";
  #polledAt = 0;
  #running = 0;
  /** How many messages the receives in flight may bring. */
  #requested = 0;
  /** The last receive got all that it asked for. */
  #hasBacklog = false;
  #fatal: unknown;
  #unfinished: Lock[] = [];
  #releases: Promise<unknown>[] = [];

  /** @internal */
  constructor(transport: Transport, queue: string, code: Code, options: WorkOptions) {
    const { concurrency = 1, drainTimeout = 25_000, handleSignals = true, onError, ...rest } = options;
    rejectUnknown(rest);
    checkMilliseconds("drainTimeout", drainTimeout);
    if (!Number.isInteger(concurrency) || concurrency < 1)
      throw new TypeError(`concurrency must be an integer above 0, got ${concurrency}`);
    this.#transport = transport;
    this.#queue = queue;
    this.#code = code;
    this.#concurrency = concurrency;
    this.#onError = onError;
    this.#prefetched = new Prefetched(concurrency, ([, lock]) => this.#release(lock));
    this.#locks = new Locks(
      transport,
      `${queuePath(queue)}/settle`,
      (error) => this.#report(error),
      (error) => this.#fail(error),
      () => workerHeaders(this.#running),
    );
    const unregister = handleSignals
      ? drainOnSignals({
          drain: () => this.close(),
          interrupt: () => this.#impatient.abort(),
          releaseUnfinished: () => this.#releaseUnfinished(),
        })
      : undefined;
    this.done = this.#run(drainTimeout).finally(unregister);
    this.done.catch(() => {}); // onError has it, so a program that does not await done should not crash
  }

  /** Stops receiving, and resolves once the running handlers have finished and their messages are settled. It never rejects. */
  async close(): Promise<void> {
    this.#stop();
    await this.done.catch(() => {});
  }

  #stop(): void {
    this.#stopping.abort();
    this.#prefetched.releaseAll();
    this.#locks.changes.notify();
  }

  #release(lock: Lock): void {
    const release = () => this.#locks.settle(lock, { action: "release" });
    // A poll of a worker that stops would receive the message again.
    if (this.#stopping.signal.aborted) void this.#receiving?.then(release);
    else release();
  }

  /** Without a valid token or a queue no lock can be kept, so nothing is left to drain. */
  #fail(error: unknown): void {
    if (this.#fatal !== undefined) return;
    this.#fatal = error;
    this.#report(error);
    this.#interruptHandlers();
    this.#impatient.abort();
    this.#locks.close();
    this.#stop();
  }

  #interruptHandlers(): void {
    this.#locks.interruptAll(new ParleyError("WorkerStopped", "the worker has stopped, and the message will be delivered again"));
  }

  async #run(drainTimeout: number): Promise<void> {
    const { changes } = this.#locks;
    const loops = [false, true].map((isSecond) => this.#receive(isSecond).catch((error) => this.#fail(error)));
    const receiving = Promise.all(loops);
    this.#receiving = receiving;
    await changes.until(() => this.#stopping.signal.aborted);
    const drained = receiving.then(() => changes.until(() => this.#running === 0 && this.#locks.size === 0));
    const pollEnded = atMost(this.#polledAt + idlePollAge - now(), receiving).then(() => this.#poll.abort());
    await atMost(drainTimeout, drained, this.#impatient.signal);
    this.#interruptHandlers();
    await Promise.all([pollEnded, atMost(interruptGrace, drained)]);
    const left = this.#locks.size;
    if (left > 0)
      this.#report(
        new ParleyError("WorkerStopped", `${left} unfinished messages will be delivered again at the latest when their locks expire`),
      );
    this.#unfinished = this.#locks.unsettled;
    this.#locks.close();
    if (this.#fatal !== undefined) throw this.#fatal;
    if (this.#hasConnected) await this.#leave();
  }

  /** If this fails, the worker only stays listed for longer. */
  async #leave(): Promise<void> {
    const path = `${queuePath(this.#queue)}/worker`;
    await this.#transport.untraced({ method: "DELETE", path, headers: workerHeaders(0), timeout: exitReleaseTimeout }).catch(() => {});
  }

  #releaseUnfinished(): Promise<unknown> {
    const path = `${queuePath(this.#queue)}/settle`;
    while (this.#unfinished.length > 0) {
      const items = this.#unfinished.splice(0, maxBatch).map((lock) => ({ lock_token: lock.token, action: "release" }));
      const sent = this.#transport.untraced({ method: "POST", path, body: JSON.stringify({ items }), timeout: exitReleaseTimeout });
      this.#releases.push(sent.catch((error) => this.#report(error)));
    }
    return Promise.all(this.#releases);
  }

  /** How many of the next messages would start at once. */
  #freeHandlers(): number {
    return this.#concurrency - this.#running - this.#prefetched.size - this.#requested;
  }

  /** Receiving overlaps settling, but stops when settlements fall behind. It waits until half of the prefetched messages have started. */
  #room(): number {
    const ahead = this.#hasBacklog ? this.#prefetched.wanted : 0;
    const room = Math.min(this.#freeHandlers() + ahead, 2 * (this.#concurrency + ahead) - this.#locks.size - this.#requested);
    return this.#freeHandlers() <= 0 && room < ahead / 2 ? 0 : Math.min(room, maxBatch);
  }

  /**
   * During a backlog a second loop serves the handlers that become free while a receive is in flight.
   * Only the first makes long polls. A single handler has only the first, so that it gets the messages in their order.
   */
  async #receive(isSecond: boolean): Promise<void> {
    const mayReceive = () => this.#room() > 0 && (!isSecond || (this.#hasBacklog && this.#concurrency > 1));
    const { signal: stopping } = this.#stopping;
    const poll = typeof this.#code === "function" ? "receive?one_per_group=true" : `tasks?parallel=${this.#code.parallelSteps}`;
    for (let failures = 0; ;) {
      await this.#locks.changes.until(() => mayReceive() || stopping.aborted);
      await nextTurn();
      if (stopping.aborted) return;
      if (!mayReceive()) continue;
      // The first poll returns at once, to tell a wrong queue name from one that is deleted later.
      const [most, polledAt] = [this.#room(), now()];
      const ahead = most - Math.min(most, Math.max(this.#freeHandlers(), 0));
      const wait: number = this.#hasConnected && !isSecond && ahead === 0 ? longPoll : 0;
      this.#polledAt = polledAt;
      this.#requested += most;
      try {
        const received = await this.#transport.untraced<wire.ListMessage | wire.TaskList>({
          method: "POST",
          path: `${queuePath(this.#queue)}/${poll}&max=${most}&wait=${wait}ms${ahead > 0 ? `&prefetch=${ahead}` : ""}`,
          headers: workerHeaders(this.#running),
          signal: this.#poll.signal,
          timeout: wait + this.#transport.attemptTimeout,
        });
        const isCutShort = received.items.length === 0 && now() - polledAt < wait / 2; // by a host that shuts down
        [this.#hasConnected, this.#lastFailure, failures] = [true, "", isCutShort ? failures + 1 : 0];
        this.#hasBacklog = received.items.length === most;
        await this.#start(received, polledAt);
      } catch (error) {
        this.#hasBacklog = false;
        if (this.#poll.signal.aborted) return;
        if (!(error instanceof ParleyError) || isDenied(error)) throw error;
        if (!this.#hasConnected && !isTransient(error) && error.code !== "QueueDisabled") throw error;
        if (error.code !== this.#lastFailure) this.#report(error);
        [this.#lastFailure, failures] = [error.code, now() - polledAt > longPoll / 4 ? 1 : failures + 1];
      } finally {
        this.#requested -= most;
        this.#locks.changes.notify();
      }
      if (failures > 0) await sleep(backoff(failures), stopping);
    }
  }

  async #start(received: wire.ListMessage | wire.TaskList, polledAt: number): Promise<void> {
    const { items, time } = received;
    const code = this.#code;
    const areJobs = typeof code !== "function" || ("are_jobs" in received && received.are_jobs);
    const [first] = items;
    if (!first || this.#fatal !== undefined) return;
    const duration = lockDuration(first.locked_until, time);
    // The locks began at some time since the poll did, and the answer may have waited unread behind a blocked event loop.
    const age = now() - polledAt;
    const isFresh = age < duration / 2;
    const renewedAt = isFresh ? polledAt : now() - duration / 2;
    const idOf = (item: wire.Message | wire.Task) => ("message_id" in item ? item.message_id : (item.id ?? ""));
    const locks = items.map((item) => new Lock(item.lock_token ?? "", idOf(item), areJobs, duration, renewedAt));
    this.#locks.hold(locks);
    if (!isFresh) await this.#locks.confirm(locks);
    for (const [i, lock] of locks.entries()) {
      if (this.#stopping.signal.aborted || lock.interruption) this.#release(lock);
      else if (typeof code !== "function") void this.#runWorkflow(code, items[i] as wire.Task, lock);
      else if (this.#running < this.#concurrency) void this.#handle(code, items[i] as wire.Message, lock);
      else this.#prefetched.add([items[i] as wire.Message, lock]);
    }
  }

  #startPrefetched(handler: Handler): void {
    while (this.#running < this.#concurrency) {
      const next = this.#prefetched.take();
      if (!next) return;
      if (next[1].interruption) this.#release(next[1]);
      else void this.#handle(handler, ...next);
    }
  }

  async #runWorkflow(code: Exclude<Code, Handler>, task: wire.Task, lock: Lock): Promise<void> {
    this.#running++;
    const report = (error: unknown, id: string) => this.#report(error, undefined, `, job ${id}`);
    const headers = () => workerHeaders(this.#running);
    const worker = { ...code, transport: this.#transport, queue: this.#queue, locks: this.#locks, stopping: this.#stopping.signal, report };
    const isDone = await inTraceOf(task.properties ?? {}, task.traceparent, () => new Delivery({ ...worker, headers }, task, lock).run());
    if (this.#stopping.signal.aborted && !isDone) await this.#receiving;
    this.#running--;
    if (isDone) this.#locks.drop(lock);
    else
      this.#locks.settle(
        lock,
        lock.interruption ? { action: "release" } : { action: "abandon", description: "the host rejected the worker's reply" },
      );
    this.#locks.changes.notify();
  }

  async #handle(handler: Handler, raw: wire.Message, lock: Lock): Promise<void> {
    this.#running++;
    const began = now();
    let message: Message | undefined;
    let settlement: Settlement;
    let output: OutputWriter | undefined;
    const append = (chunk: string | Uint8Array) => {
      if (!lock.isJob) throw new ParleyError("NotAJobQueue", "only a job has output; give the queue the setting jobs: {}");
      output ??= new OutputWriter(this.#transport, `${queuePath(this.#queue)}/locks/${segment(lock.token)}/output`, lock.signal);
      output.append(chunk);
    };
    try {
      const decoded = new Message(raw, lock, append);
      message = decoded;
      const result = await inOwnScope(() => inTraceOf(raw.properties, raw.traceparent, () => handler(decoded)));
      settlement = lock.isJob && result !== undefined ? completionWith(result) : { action: "complete" };
    } catch (error) {
      const requested = requestedSettlement(error);
      if (!lock.interruption && (!requested || !message)) this.#report(error, message);
      const wantsCause = lock.isJob || raw.traceparent !== undefined;
      settlement = requested ?? { action: "abandon", description: errorText(error), ...(wantsCause && causeField(error)) };
    }
    // An interrupted handler may return with its work half done.
    if (output?.sending) await output.sending;
    if (output?.failure && !lock.interruption && settlement.action === "complete") {
      this.#report(output.failure, message);
      settlement = { action: "abandon", description: `the job's output was not stored: ${output.failure}` };
    }
    if (lock.interruption) settlement = { action: "release" };
    // The last poll would receive the message again, or the next of its session.
    if (this.#stopping.signal.aborted) await this.#receiving;
    this.#running--;
    this.#locks.settle(lock, settlement);
    this.#prefetched.noteHandler(now() - began);
    this.#startPrefetched(handler);
    this.#locks.changes.notify();
  }

  #report(error: unknown, message?: Message, subject = message ? `, message ${message.id}` : ""): void {
    const log = (error: unknown) => console.error("%s", `parley: ${this.#queue}${subject}:`, error);
    const onError = this.#onError ?? log;
    inOwnScope(async () => onError(error, message)).catch(log);
  }
}

/** For the job's parent, if it has one, and for the stack trace of a job or a span. Reading a thrown value can throw. */
function causeField(thrown: unknown): { cause?: string } {
  try {
    return { cause: stringify({ ...causeOf(thrown, stringify, currentBuild), ...stackOf(thrown) }) };
  } catch {
    return {};
  }
}

function completionWith(result: unknown): Settlement {
  try {
    const json = jsonOnly("a job's result", result);
    if (isAdvising()) adviseOnBigint("a job's result", result);
    return { action: "complete", result: json };
  } catch (error) {
    throw new DeadLetter("InvalidResult", errorText(error));
  }
}
