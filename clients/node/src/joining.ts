import { toBase64 } from "./bytes.js";
import { isTransient, ParleyError, problemError } from "./errors.js";
import { nextTurn } from "./time.js";
import { activeTrace, inTrace, untraced } from "./trace.js";
import type { Call } from "./transport.js";
import type * as wire from "./wire.js";

const maxCalls = 100;
const maxLength = 256 << 10;
/** A larger body gains little from sharing a request. */
const maxBodyLength = 64 << 10;

interface Waiting {
  call: Call;
  trace: unknown;
  settle: (answer: Promise<unknown> | unknown) => void;
}

/** Puts concurrent sends and job starts for one queue into one request. Each keeps its own key, trace context and answer, and is retried by itself. */
export class Joining {
  readonly #open = new Map<string, { calls: Waiting[]; length: number }>();
  #inFlight = 0;

  constructor(private readonly send: <T>(call: Call) => Promise<T>) {}

  /** Makes one attempt. */
  once<T>(call: Call): Promise<T> {
    const [, queuePath, route] = /^(\/v1\/queues\/[^/]+)\/(batch|jobs)$/.exec(call.path) ?? [];
    const length = call.body?.length ?? 0;
    // A header's bytes beyond ASCII stand for UTF-8, which JSON would encode again.
    const isAscii = Object.values(call.headers ?? {}).every((value) => /^[ -~]*$/.test(value));
    if (!queuePath || !route || call.signal || length > maxBodyLength || !isAscii) return this.send(call);
    const group = this.#groupFor(queuePath);
    group.length += length;
    return new Promise((settle) => group.calls.push({ call, trace: activeTrace(), settle: settle as Waiting["settle"] }));
  }

  #groupFor(queuePath: string) {
    const open = this.#open.get(queuePath);
    if (open && open.calls.length < maxCalls && open.length < maxLength) return open;
    const group = { calls: [] as Waiting[], length: 0 };
    this.#open.set(queuePath, group);
    // A lone send does not wait for the event loop, which a test's fake timers may have stopped.
    void (this.#inFlight > 0 ? nextTurn() : Promise.resolve()).then(async () => {
      if (this.#open.get(queuePath) === group) this.#open.delete(queuePath);
      this.#inFlight++;
      await this.#sendAll(queuePath, group.calls);
      this.#inFlight--;
    });
    return group;
  }

  async #sendAll(queuePath: string, calls: Waiting[]): Promise<void> {
    const sendSingly = () => Promise.allSettled(calls.map((waiting) => this.#sendAlone(waiting)));
    if (calls.length === 1) return void (await sendSingly());
    try {
      const body = JSON.stringify({ items: calls.map(({ call }) => itemOf(call)) });
      const timeout = Math.min(...calls.map(({ call }) => call.timeout ?? Number.POSITIVE_INFINITY));
      const { items } = await untraced(() => this.send<wire.JoinedAnswers>({ method: "POST", path: `${queuePath}/joined`, body, timeout }));
      for (const [i, { sent, job, error }] of items.entries())
        calls[i]?.settle(error ? Promise.reject(problemError(error)) : (sent ?? job));
    } catch (error) {
      // One call, or a proxy, may be the cause of a rejection. Each call gets an error of its own, which it marks with its key.
      if (!(error instanceof ParleyError && isTransient(error))) return void (await sendSingly());
      for (const { settle } of calls) settle(Promise.reject(copyOf(error)));
    }
  }

  #sendAlone({ call, trace, settle }: Waiting): Promise<unknown> {
    const answer = inTrace(trace, () => this.send(call));
    settle(answer);
    return answer;
  }
}

function copyOf(error: ParleyError): ParleyError {
  const copy = new ParleyError(error.code, "", error.status, { cause: error.cause });
  return Object.defineProperties(copy, { message: { value: error.message }, retryAfter: { value: error.retryAfter } });
}

function itemOf({ path, headers = {}, body = "" }: Call): wire.JoinedCall {
  const route = path.endsWith("/batch") ? "batch" : "jobs";
  return typeof body === "string" ? { route, headers, body: body.toWellFormed() } : { route, headers, body_base64: toBase64(body) };
}
