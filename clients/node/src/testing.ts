// Runs workers in any test runner, against a private `parley dev` with a clock that the test advances.
import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { Client } from "./client.js";
import { rejectUnknown } from "./outgoing.js";
import { duration } from "./time.js";
import type { Message } from "./wire.js";
import type { Worker } from "./worker.js";

export interface DevOptions {
  /** The config file; default parley.yaml. */
  config?: string | undefined;
  /** For the plugins of the config file. It wins over the environment and .env. */
  env?: Record<string, string> | undefined;
  /** For those plugins: from an origin in the config file to that of its mock. */
  mocks?: Record<string, string> | undefined;
  /** False pauses all schedules. */
  schedules?: boolean | undefined;
  /** An empty temporary database, with Parley's schema, in place of each one in the config file. */
  freshDatabases?: boolean | undefined;
}

/** A client of a broker of its own. */
export interface Dev<Queues extends object = Record<string, unknown>> extends Client<Queues> {
  /** For other clients. */
  readonly url: string;
  readonly token: string;
  /** The URL of a database of the config file, or of its fresh one. Close your connections to that before close. */
  databaseUrl(name: string): string;
  /** Signs a delivery for a webhook of the config file, and posts it. A string or its UTF-8 bytes are sent as they are, and any other body as JSON. */
  deliverWebhook(name: string, body: unknown, options?: { id?: string; event?: string }): Promise<void>;
  /** Begins a dialog between two services. Nothing else may read the queue of `from`, since it would take the replies. */
  beginDialog(from: string, to: string, contract?: string): Promise<Dialog>;
  /** The messages of a queue, or of a path such as orders/$DeadLetterQueue, once nothing more happens without a jump of the clock. */
  peek(queue: string): Promise<Message[]>;
  /** Moves the clock by so many milliseconds, and resolves once everything that became due has happened. With 0 it only waits for that. */
  advance(milliseconds: number): Promise<void>;
  /** Stops this client's workers and the broker. The end of the test's process stops the broker too. */
  close(): Promise<void>;
}

/** A conversation whose initiator is the test. */
export interface Dialog {
  readonly handle: string;
  send(type: string, body?: unknown): Promise<void>;
  /** Takes all that the far side has sent, once nothing more happens without a jump of the clock. */
  receive(): Promise<Message[]>;
  end(): Promise<void>;
}

interface Reply {
  api: string;
  token: string;
  database_urls?: Record<string, string>;
  peeked?: Message[];
  outcome: string;
  text: string;
}

function textOf(body: unknown): string {
  const given = body instanceof Uint8Array ? new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(body) : body;
  return typeof given === "string" ? given : JSON.stringify(given);
}

class DevProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #replies: AsyncIterator<string>;
  /** Resolves with the reason. */
  readonly #ended: Promise<string>;

  constructor({ config = "parley.yaml", env = {}, mocks = {}, schedules = true, freshDatabases = false, ...rest }: DevOptions) {
    rejectUnknown(rest);
    const args = ["dev", "--fixture", "--api", "127.0.0.1:0", "-f", config, `--no-schedules=${!schedules}`];
    if (freshDatabases) args.push("--fresh-databases");
    for (const [origin, mock] of Object.entries(mocks)) args.push("--mock", `${origin}=${mock}`);
    const child = spawn(process.env.PARLEY_BINARY || "parley", args, { env: { ...process.env, ...env } });
    let lastLog = "";
    createInterface(child.stderr).on("line", (line) => {
      lastLog = line;
      process.stderr.write(`${line}\n`);
    });
    child.stdin.on("error", () => {}); // the end of the process says why
    this.#child = child;
    this.#replies = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.#ended = new Promise((resolve) => {
      child.on("error", (error) => resolve(`cannot start parley; put it on PATH, or its path in PARLEY_BINARY: ${error.message}`));
      child.on("close", () => resolve(`parley dev has ended: ${lastLog}`));
    });
  }

  async advance(milliseconds: number, workedQueues: string[] = []): Promise<Reply> {
    return this.request(`${duration("the time to advance by", milliseconds)} ${JSON.stringify(workedQueues)}`);
  }

  async request(text: string): Promise<Reply> {
    this.#child.stdin.write(`${text}\n`);
    const line = await Promise.race([this.#replies.next(), this.#ended]);
    if (typeof line === "string" || line.done) throw new Error(await this.#ended);
    const reply: Reply = JSON.parse(line.value);
    if (reply.outcome === "failed") throw new Error(reply.text);
    return reply;
  }

  async close(): Promise<void> {
    this.#child.stdin.end();
    await this.#ended;
  }
}

/** Resolves once the broker runs. It needs the parley command on PATH, or its path in PARLEY_BINARY. */
export async function startDev<Queues extends object = Record<string, unknown>>(options: DevOptions = {}): Promise<Dev<Queues>> {
  const dev = new DevProcess(options);
  const ready = await dev.advance(0).catch((error) => dev.close().then(() => Promise.reject(error)));
  const { api: url, token, database_urls: databaseUrls = {} } = ready;
  const client = new Client<Queues>({ url, token });
  const workers = new Map<Worker, string>();
  let failure: unknown;

  /** A test's worker leaves the signals to the test runner, and does not delay the test's end. */
  const tracked = <Start extends (queue: never, code: never, options: object) => Worker>(start: Start) =>
    ((queue: never, code: never, given: number | object = {}) => {
      const own = typeof given === "object" ? given : { concurrency: given };
      const worker = start.call(client, queue, code, { handleSignals: false, drainTimeout: 1000, ...own });
      workers.set(worker, queue);
      worker.done.then(
        () => workers.delete(worker),
        (error) => {
          workers.delete(worker);
          failure ??= error;
        },
      );
      return worker;
    }) as unknown as Start;

  async function advance(milliseconds: number): Promise<void> {
    await dev.advance(milliseconds, [...workers.values()]);
    if (failure !== undefined) throw failure;
  }

  return Object.assign(client, {
    url,
    token,
    databaseUrl(name: string) {
      const found = databaseUrls[name];
      if (typeof found !== "string") throw new Error(`the config file has no database "${name}"`);
      return found;
    },
    work: tracked(client.work),
    workflow: tracked(client.workflow),
    advance,
    async deliverWebhook(webhook: string, body: unknown, { id, event, ...rest }: { id?: string; event?: string } = {}) {
      rejectUnknown(rest);
      await dev.request(`deliver ${JSON.stringify({ webhook, body: textOf(body), id, event })}`);
    },
    async beginDialog(from: string, to: string, contract?: string): Promise<Dialog> {
      const step = (fields: object) => dev.request(`dialog ${JSON.stringify(fields)}`);
      const handle = (await step({ do: "begin", from, to, contract })).text;
      return {
        handle,
        send: async (type, body) => void (await step({ do: "send", handle, type, body: textOf(body) })),
        receive: async () => (await advance(0).then(() => step({ do: "receive", handle }))).peeked ?? [],
        end: async () => void (await step({ do: "end", handle })),
      };
    },
    async peek(queue: string) {
      await advance(0);
      return (await dev.request(`peek ${queue}`)).peeked ?? [];
    },
    async close() {
      await Promise.all([...workers.keys()].map((worker) => worker.close()));
      await dev.close();
    },
  });
}
