import { fromBase64 } from "./bytes.js";
import { isTransient, ParleyError } from "./errors.js";
import { jsonOnly, parse } from "./json.js";
import { headerValue, rejectUnknown } from "./outgoing.js";
import { after, backoff, checkMilliseconds, now, onAbort, sleep } from "./time.js";
import { traceHeaders } from "./trace.js";
import { longPoll, queuePath, segment, type Transport } from "./transport.js";
import type * as wire from "./wire.js";

/** A job as the API shows it. */
export type JobState<Result = unknown> = Omit<wire.Job, "result"> & { result: Result | null };

/** Three of the host's heartbeats. */
const streamSilence = 45_000;

function hasEnded(state: { status: string }): boolean {
  return ["completed", "failed", "cancelled"].includes(state.status);
}

async function* linesOf(response: Response): AsyncGenerator<string> {
  if (!response.body || !response.headers.get("content-type")?.startsWith("text/event-stream")) {
    throw new ParleyError("UnexpectedResponse", "the answer is not an event stream; check the URL and any proxy", response.status);
  }
  const decoder = new TextDecoder();
  let partial = "";
  for await (const chunk of response.body) {
    const lines = decoder.decode(chunk, { stream: true }).split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop() ?? "";
    yield* lines;
  }
}

/** A handle of one job. */
export class Job<Result = unknown> {
  readonly #transport: Transport;
  readonly #path: string;

  /** @internal */
  constructor(transport: Transport, queue: string, id: string, uid: string | undefined, duplicate: boolean) {
    this.#transport = transport;
    this.#path = `${queuePath(queue)}/jobs/${segment(id)}`;
    this.queue = queue;
    this.id = id;
    this.uid = uid;
    this.duplicate = duplicate;
  }

  readonly queue: string;
  readonly id: string;
  /** Tells this job from others that had its id. The first answer sets it, so that the handle stays with one job. */
  uid: string | undefined;
  /** The start was dropped, because this job already had the id. */
  readonly duplicate: boolean;

  async state(): Promise<JobState<Result>> {
    return this.#seen(await this.#transport.retrying({ method: "GET", path: this.#route("") }));
  }

  /**
   * Waits for the job's end, through outages. It rejects with the code JobFailed or JobCancelled, or with JobTimeout after `timeout`
   * milliseconds. Neither that nor `signal` stops the job.
   */
  async result(options: { timeout?: number | undefined; signal?: AbortSignal | undefined } = {}): Promise<Result> {
    const { timeout, signal, ...rest } = options;
    rejectUnknown(rest);
    const waiting = new AbortController();
    const expire = () => waiting.abort(new ParleyError("JobTimeout", `job ${JSON.stringify(this.id)} has not ended within ${timeout} ms`));
    const stopTimer = timeout === undefined ? undefined : after(checkMilliseconds("timeout", timeout), expire);
    const stopListening = onAbort(signal, () => waiting.abort(signal?.reason));
    try {
      const state = await this.#end(waiting.signal);
      if (state.status === "completed") return (state.result_base64 ? fromBase64(state.result_base64) : state.result) as Result;
      if (state.status === "cancelled") {
        throw new ParleyError("JobCancelled", [`job ${JSON.stringify(this.id)} was cancelled`, ...(state.warnings ?? [])].join(": "));
      }
      throw new ParleyError("JobFailed", `job ${JSON.stringify(this.id)} has failed: ${state.error?.code}: ${state.error?.message}`);
    } finally {
      stopTimer?.();
      stopListening();
    }
  }

  /** Yields the job, and then each change of its status or progress, until it ends. It reconnects after an outage. */
  async *watch(options: { signal?: AbortSignal | undefined } = {}): AsyncGenerator<JobState<Result>> {
    const { signal, ...rest } = options;
    rejectUnknown(rest);
    await this.#identify(signal);
    let previous = "";
    for (let failures = 1; ; failures++) {
      try {
        const call = { method: "GET", path: this.#route("/stream"), signal, timeout: streamSilence };
        for await (const line of this.#transport.stream(call, linesOf)) {
          if (!line.startsWith("data:") || line === previous) continue;
          [previous, failures] = [line, 1];
          const state = this.#seen(parse(line.slice("data:".length)) as wire.Job);
          yield state;
          if (hasEnded(state)) return;
        }
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      await sleep(backoff(failures), signal);
    }
  }

  /**
   * Yields the events of the job's output, from the start or `after` a position, until the job ends. It resumes after an outage.
   * With `follow: false` it ends with what is stored.
   */
  async *output(
    options: { after?: string | undefined; follow?: boolean | undefined; signal?: AbortSignal | undefined } = {},
  ): AsyncGenerator<wire.JobOutput> {
    const { after, follow = true, signal, ...rest } = options;
    rejectUnknown(rest);
    const path = this.#route("/output", after ? { after } : {});
    let page = await this.#transport.retrying<wire.JobOutputPage>({ method: "GET", path, signal });
    for (;;) {
      yield* page.items;
      if (page.items.at(-1)?.type === "end" || !(follow || page.has_more)) return;
      page = await this.#poll<wire.JobOutputPage>("/output", { after: page.position }, (next) => next.items.length > 0, signal);
    }
  }

  /** Sends a workflow a named signal, with a JSON value or without one. Retries deliver it once. */
  async signal(name: string, value?: unknown, options: { idempotencyKey?: string | undefined } = {}): Promise<JobState<Result>> {
    const { idempotencyKey = crypto.randomUUID(), ...rest } = options;
    rejectUnknown(rest);
    const headers = { ...traceHeaders(), "idempotency-key": headerValue("idempotencyKey", idempotencyKey) };
    const call = {
      method: "POST",
      path: this.#route(`/signals/${segment(name)}`),
      body: value === undefined ? "" : jsonOnly("a signal", value),
      headers,
    };
    return this.#seen(await this.#transport.keyed(call, idempotencyKey));
  }

  /** Cancels the job. The state has `is_cancelling` if its handler has not stopped within 3 s. */
  async cancel(): Promise<JobState<Result>> {
    await this.#identify(); // or a retry could cancel the next job with this id
    return this.#seen(await this.#transport.retrying({ method: "POST", path: this.#route("/cancel") }));
  }

  /** Fails within the client's timeout, so that a wrong URL is not taken for an outage. */
  async #identify(signal?: AbortSignal): Promise<void> {
    if (!this.uid) this.#seen(await this.#transport.retrying({ method: "GET", path: this.#route(""), signal }));
  }

  async #end(signal: AbortSignal): Promise<JobState<Result>> {
    await this.#identify(signal);
    return this.#seen(await this.#poll<wire.Job>("/wait", {}, hasEnded, signal));
  }

  /** Repeats a long poll, through outages, until its answer is the awaited one. */
  async #poll<T>(suffix: string, query: Record<string, string>, isAwaited: (answer: T) => boolean, signal?: AbortSignal): Promise<T> {
    const timeout = longPoll + this.#transport.attemptTimeout;
    const call = { method: "GET", path: this.#route(suffix, { ...query, wait: `${longPoll}ms` }), signal, timeout };
    for (let failures = 1; ; failures++) {
      const began = now();
      try {
        const answer = await this.#transport.once<T>(call);
        if (isAwaited(answer)) return answer;
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
      if (now() - began > longPoll / 2) failures = 0;
      else await sleep(backoff(failures), signal);
    }
  }

  #route(suffix: string, query: Record<string, string> = {}): string {
    return `${this.#path}${suffix}?${new URLSearchParams(this.uid ? { ...query, uid: this.uid } : query)}`;
  }

  #seen(job: wire.Job): JobState<Result> {
    this.uid ||= job.uid;
    return job as JobState<Result>;
  }
}
