import type { Worker as Thread } from "node:worker_threads";
import { workerHeaders } from "./identity.js";
import type { Lock } from "./locks.js";
import type { Transport } from "./transport.js";

// The thread's program is a string, so that a bundler neither rewrites it nor has a second file to find. It renews each lock that the main thread
// has not renewed for half of its duration. Its first renewal comes sooner, because the first fetch of a thread takes long to load.
const program = `
const { parentPort, workerData: { url, authorization, worker, lastRenewal } } = process.getBuiltinModule("node:worker_threads");
const now = () => performance.timeOrigin + performance.now();
const locks = new Map();
let timer;
let dueAt = 0.2;
parentPort.on("message", ({ renewed, renewedAt, duration, forgotten }) => {
  for (const token of renewed.split(" ")) if (token) locks.set(token, { token, renewedAt, duration });
  for (const token of forgotten.split(" ")) locks.delete(token);
  timer ??= setTimeout(check, 100);
});
async function renew(batch) {
  const sentAt = now();
  const response = await fetch(url, {
    method: "POST",
    headers: { authorization, "x-parley-worker": worker.replace(/running=0/, "running=" + locks.size) },
    body: JSON.stringify({ items: batch.map(({ token }) => ({ lock_token: token, action: "renew" })) }),
    signal: AbortSignal.timeout(Math.ceil(Math.max(batch[0].duration / 4, 1000))),
  });
  const { items } = await response.json();
  dueAt = 0.5;
  for (const [i, { error }] of items.entries()) {
    if (!error || error.code === "JobCancelled") lastRenewal[0] = batch[i].renewedAt = sentAt;
    else if (error.status < 500) locks.delete(batch[i].token);
  }
}
async function check() {
  const due = [...locks.values()].filter((lock) => now() - lock.renewedAt > dueAt * lock.duration);
  let pause = 100;
  try {
    while (due.length > 0) await renew(due.splice(0, 100));
  } catch {
    pause = 250; // the main thread reports an outage
  }
  timer = locks.size > 0 ? setTimeout(check, pause) : undefined;
}
`;

/** A thread that keeps locks while a handler blocks the event loop. It is off where there are no threads, and with a custom fetch, which it cannot call. */
export class Watchdog {
  #thread: Thread | undefined;
  #forgotten = "";
  #lastRenewal: Float64Array<ArrayBufferLike> | undefined;

  constructor(transport: Transport, path: string, report: (error: unknown) => void) {
    const failed = (cause: unknown) => {
      this.#thread = undefined;
      report(new Error("the thread that renews locks while the event loop is blocked is not running", { cause }));
    };
    const threads = globalThis.process?.getBuiltinModule?.("node:worker_threads");
    if (!threads || transport.customFetch) return;
    try {
      this.#lastRenewal = new Float64Array(new SharedArrayBuffer(8));
      const worker = workerHeaders(0)["x-parley-worker"];
      const workerData = { url: transport.url + path, authorization: transport.authorization, worker, lastRenewal: this.#lastRenewal };
      this.#thread = new threads.Worker(program, { eval: true, workerData, execArgv: [] }).on("error", failed);
      this.#thread.unref();
    } catch (cause) {
      failed(cause);
    }
  }

  get isRunning(): boolean {
    return this.#thread !== undefined;
  }

  /** When the thread last renewed a lock. */
  get lastRenewal(): number {
    return this.#lastRenewal?.[0] ?? 0;
  }

  /** Takes the locks of one request, which have the same times. Waking the thread is expensive, so this also passes on what was forgotten. */
  renewed(locks: Lock[]): void {
    const renewed = locks.map((lock) => lock.token).join(" ");
    this.#thread?.postMessage({ renewed, renewedAt: locks[0]?.renewedAt, duration: locks[0]?.duration, forgotten: this.#forgotten });
    this.#forgotten = "";
  }

  forget(lock: Lock): void {
    this.#forgotten += ` ${lock.token}`;
  }

  flush(): void {
    if (this.#forgotten) this.renewed([]);
  }

  close(): void {
    void this.#thread?.terminate();
    this.#thread = undefined;
  }
}
