import { noteBuild } from "./build.js";
import { ParleyError } from "./errors.js";
import { type Handlers, handlerOf } from "./handlers.js";
import { Job } from "./job.js";
import { jsonOnly, stringify } from "./json.js";
import { asBatchItem, asHeaders, headerValue, type MessageOptions, outgoing, type Properties, rejectUnknown } from "./outgoing.js";
import { checkMilliseconds, duration } from "./time.js";
import { traceHeaders } from "./trace.js";
import { type Call, queuePath, segment, Transport } from "./transport.js";
import type * as wire from "./wire.js";
import { Worker, type WorkflowOptions, type WorkOptions } from "./worker.js";
import { BrokerClock } from "./workflow/clock.js";
import { Functions } from "./workflow/functions.js";
import { type ReplayReport, replayAll } from "./workflow/replay.js";
import type { Workflows } from "./workflow/types.js";

export interface ClientOptions {
  /** Of the host's HTTP API. The default is the environment variable PARLEY_URL. */
  url?: string | undefined;
  /** From `parley token create`. The default is PARLEY_TOKEN. */
  token?: string | undefined;
  /** How long a call is retried, in milliseconds; default 30,000. One attempt gets a third of it. */
  timeout?: number | undefined;
  /** Replaces the global fetch, as for a proxy or a client certificate. */
  fetch?: typeof fetch | undefined;
}

interface CallOptions {
  /** Sends with one key store one message, within the host's idempotency window. By default the key covers only this call's retries. */
  idempotencyKey?: string | undefined;
  /** Stops the retries. The message may have been stored. */
  signal?: AbortSignal | undefined;
}

export interface SendOptions extends MessageOptions, CallOptions {}

export interface JobOptions extends Omit<SendOptions, "sessionId" | "timeToLive"> {
  /** Runs the job once its id has not been started for so many milliseconds, with the latest body. */
  debounce?: number | undefined;
}

export interface ScheduleOptions {
  /** Five fields, six with seconds first, `@daily` or the like, or `@every 90s`. */
  cron: string;
  /** An IANA time zone; default UTC. */
  timeZone?: string | undefined;
  /** `skip` sends no run while the last is unfinished; default `allow`. */
  overlap?: "allow" | "skip" | undefined;
  type?: string | undefined;
  properties?: Properties | undefined;
}

const generatedKeyWindow = 5 * 60_000;

function baseUrl(text: string | undefined): string {
  const url = text && URL.canParse(text) ? new URL(text) : undefined;
  if (!url || !/^https?:$/.test(url.protocol) || url.username || url.password || url.search || url.hash) {
    throw new TypeError(
      "pass url or set PARLEY_URL: the address of the host's HTTP API, such as http://127.0.0.1:8080, without a password",
    );
  }
  return url.origin + url.pathname.replace(/\/+$/, "");
}

function bearerToken(text = ""): string {
  if (!/^[!-~]+$/.test(text.trim())) throw new TypeError("pass token or set PARLEY_TOKEN; parley token create makes one");
  return text.trim();
}

/**
 * A client of one Parley namespace. It holds no connections of its own, so it needs no closing.
 *
 * `Queues` maps the names of queues and topics to the types of their bodies. The types are not checked at run time.
 */
export class Client<Queues extends object = Record<string, unknown>> {
  readonly #connect: () => Transport;
  #connected: Transport | undefined;

  constructor(options: ClientOptions = {}) {
    if (typeof options !== "object") throw new TypeError("pass the URL as an option: new Client({ url, token })");
    const env = globalThis.process?.env ?? {};
    const { url = env.PARLEY_URL || undefined, token = env.PARLEY_TOKEN || undefined, timeout = 30_000, fetch, ...rest } = options;
    rejectUnknown(rest);
    if (checkMilliseconds("timeout", timeout) === 0) throw new TypeError("timeout must be above 0");
    // A build such as Next.js's loads modules without the environment, so a missing setting fails only the first call.
    if (url !== undefined) baseUrl(url);
    if (token !== undefined) bearerToken(token);
    this.#connect = () => new Transport(baseUrl(url), bearerToken(token), timeout, fetch);
  }

  get #transport(): Transport {
    this.#connected ??= this.#connect();
    return this.#connected;
  }

  /** Sends to a queue or a topic, and resolves once the message is stored. */
  async send<Q extends keyof Queues & string>(queue: Q, body: Queues[Q], options: SendOptions = {}): Promise<wire.Receipt> {
    const { idempotencyKey, signal, ...message } = options;
    if ("body" in message) rejectUnknown({ body });
    const [receipt] = await this.sendBatch(queue, [{ ...message, body }], { idempotencyKey, signal });
    return receipt as wire.Receipt;
  }

  /** Sends up to 1,000 messages in order, all or none. */
  async sendBatch<Q extends keyof Queues & string>(
    queue: Q,
    messages: readonly ({ body: Queues[Q] } & MessageOptions)[],
    options: CallOptions = {},
  ): Promise<wire.Receipt[]> {
    if (messages.length === 0) return [];
    const body = stringify({ messages: messages.map(({ body, ...rest }) => asBatchItem(outgoing(body, rest))) });
    return (await this.#store<wire.Sent>({ method: "POST", path: `${queuePath(queue)}/batch`, body }, options)).receipts ?? [];
  }

  /** Cancels a delayed message by its receipt or its number. It fails with MessageNotFound if that is due, cancelled or another token's. */
  async cancelScheduled(
    queue: keyof Queues & string,
    receipt: Pick<wire.Receipt, "sequence_number" | "message_id"> | wire.Receipt["sequence_number"],
  ): Promise<void> {
    const [number, query] =
      typeof receipt === "object" ? [receipt.sequence_number, `?message_id=${encodeURIComponent(receipt.message_id)}`] : [receipt, ""];
    const path = `${queuePath(queue)}/messages/${segment(String(number))}/cancel${query}`;
    await this.#transport.retrying({ method: "POST", path, headers: { "idempotency-key": crypto.randomUUID() } });
  }

  /** Starts a job. If an unfinished job has the id, it returns that one, with `duplicate` set. */
  async startJob<Result = unknown, Q extends keyof Queues & string = keyof Queues & string>(
    queue: Q,
    body: Queues[Q],
    options: JobOptions = {},
  ): Promise<Job<Result>> {
    const { idempotencyKey, signal, debounce, ...rest } = options;
    if (rest.id !== undefined) segment(rest.id); // or the job could not be awaited
    const message = outgoing(body, rest, (input) => jsonOnly("the input of a job", input));
    const headers = asHeaders(message.fields);
    if (debounce !== undefined) headers["parley-debounce"] = duration("debounce", debounce);
    // fetch reads bytes at each attempt, and the caller may reuse the buffer meanwhile.
    const call = { method: "POST", path: `${queuePath(queue)}/jobs`, body: message.body.slice(), headers };
    const started = await this.#store<wire.Job>(call, { idempotencyKey, signal });
    return new Job(this.#transport, queue, started.id, started.uid, started.duplicate ?? false);
  }

  /** Starts a job unless an unfinished one has the id, and signals the job with that id, in one atomic step. Body and value are JSON. */
  async startAndSignalJob<Result = unknown, Q extends keyof Queues & string = keyof Queues & string>(
    queue: Q,
    body: Queues[Q],
    name: string,
    value: unknown,
    options: Omit<JobOptions, "debounce"> & { id: string },
  ): Promise<Job<Result>> {
    if (options?.id === undefined) throw new TypeError("pass the job's id as an option: { id }");
    const { idempotencyKey, signal, id, ...rest } = options;
    const input = `"input":${jsonOnly("the input of a workflow", body ?? null)}`;
    const call = {
      method: "POST",
      path: `${queuePath(queue)}/jobs/${segment(id)}/signals/${segment(name)}/start`,
      body: value === undefined ? `{${input}}` : `{${input},"value":${jsonOnly("a signal", value)}}`,
      headers: asHeaders(outgoing(null, rest).fields),
    };
    const job = await this.#store<wire.Job>(call, { idempotencyKey, signal });
    return new Job(this.#transport, queue, job.id, job.uid, job.duplicate ?? false);
  }

  /** Names a job that was started elsewhere. Without `uid` it is the id's oldest unfinished job, or else its latest. */
  job<Result = unknown>(queue: keyof Queues & string, id: string, uid?: string): Job<Result> {
    return new Job(this.#transport, queue, id, uid, false);
  }

  /** Creates or replaces a schedule that sends the body, as JSON. It needs a manage token. */
  async setSchedule<Q extends keyof Queues & string>(
    name: string,
    queue: Q,
    body: Queues[Q],
    options: ScheduleOptions,
  ): Promise<wire.Schedule> {
    const { cron, timeZone = "", overlap, type = "", properties = {}, ...rest } = options;
    rejectUnknown(rest);
    const request: wire.ScheduleRequest = { cron, queue, time_zone: timeZone, type, properties, body: jsonOnly("a schedule's body", body) };
    if (overlap !== undefined) request.overlap = overlap;
    return await this.#transport.retrying({
      method: "PUT",
      path: `/v1/schedules/${segment(name)}`,
      body: stringify(request),
    });
  }

  /** Deletes a schedule, if it exists. */
  async deleteSchedule(name: string): Promise<void> {
    try {
      await this.#transport.retrying({ method: "DELETE", path: `/v1/schedules/${segment(name)}` });
    } catch (error) {
      if (!(error instanceof ParleyError && error.code === "MessagingEntityNotFound")) throw error;
    }
  }

  /**
   * Starts a worker on a queue, or on a subscription named `TOPIC/Subscriptions/NAME`.
   *
   * A handler that returns completes its message, and the value is a job's result. One that throws abandons it for a retry, unless it throws
   * DeadLetter or Postpone. With a handler for each message type, a message of another type is left to other workers.
   */
  work<Q extends keyof Queues & string>(queue: Q, handler: Handlers<Queues[Q]>, concurrency: number | WorkOptions = {}): Worker {
    const handle = handlerOf(handler as Handlers);
    noteBuild(Client.prototype.work);
    const options = typeof concurrency === "object" ? concurrency : { concurrency };
    return new Worker(this.#transport, queue, handle, options);
  }

  /** Starts a worker that runs the jobs of a queue as durable workflows. */
  workflow<Q extends keyof Queues & string>(queue: Q, workflows: Workflows<Queues[Q]>, options: number | WorkflowOptions = {}): Worker {
    noteBuild(Client.prototype.workflow);
    const given: WorkflowOptions = typeof options === "object" ? options : { concurrency: options };
    const { concurrency = 10, parallelSteps = 10, mismatchGrace = 15 * 60_000, ...rest } = given;
    if (!Number.isInteger(parallelSteps) || parallelSteps < 1 || parallelSteps > 100) {
      throw new TypeError(`parallelSteps must be an integer from 1 to 100, got ${parallelSteps}`);
    }
    if (checkMilliseconds("mismatchGrace", mismatchGrace) > 86_400_000) throw new TypeError("mismatchGrace must be at most 24 hours");
    const code = { clock: new BrokerClock(), functions: new Functions(workflows), parallelSteps, mismatchGrace: Math.ceil(mismatchGrace) };
    return new Worker(this.#transport, queue, code, { concurrency, ...rest });
  }

  /** Checks that this code can continue the queue's unfinished workflows, as before a deploy. It runs no step and changes nothing. */
  async replayWorkflows<Q extends keyof Queues & string>(queue: Q, workflows: Workflows<Queues[Q]>): Promise<ReplayReport> {
    noteBuild(Client.prototype.replayWorkflows);
    return replayAll(this.#transport, queue, new Functions(workflows));
  }

  #store<T>(call: Call, { idempotencyKey, signal, ...rest }: CallOptions): Promise<T> {
    rejectUnknown(rest);
    const key = idempotencyKey ?? crypto.randomUUID();
    const headers: Record<string, string> = { ...traceHeaders(), ...call.headers, "idempotency-key": headerValue("idempotencyKey", key) };
    if (idempotencyKey === undefined) {
      headers["parley-idempotency-window"] = duration("timeout", Math.max(generatedKeyWindow, 2 * this.#transport.timeout));
    }
    return this.#transport.keyed({ ...call, headers, signal }, key);
  }
}
