import { DeadLetter, Fatal, type Handler, secret, type Workflow, workflow } from "parley";
import { Result } from "vendor";

class CardError extends TypeError {
  override name = "CardError";
  code = "declined";
  details = { left: 2 };
  large = "x".repeat(5000);
  headers = { authorization: "hidden" };
  token = secret("KEY");
}

function decline(): never {
  throw new CardError("no funds", { cause: new RangeError("below zero") });
}

class Hidden {
  #value = 1;
  get value() {
    return this.#value;
  }
}

class Private extends Error {
  #status = 402;
  get status() {
    return this.#status;
  }
}

const Traits = Object.defineProperty(class {}, Symbol.hasInstance, { value: (error: { _own?: Set<string> }) => error._own?.has("a") });

class ByName extends Error {
  name = "ByName";
  static [Symbol.hasInstance](error: Error) {
    return Object.prototype.isPrototypeOf.call(ByName.prototype, error) || error.name === "ByName";
  }
}

function isNotKept(read: () => unknown): boolean {
  try {
    read();
    return false;
  } catch (error) {
    return /was not kept.*inside the step/.test(String(error));
  }
}

const circular: Record<string, unknown> = {};
circular.self = circular;

const lossy = () => [
  ...[new Set([1]), new Map(), new WeakMap(), new CardError(), /a/, Promise.resolve(), new Response(""), new Headers(), new URLSearchParams("a=b")],
  ...[new Uint8Array(1), new ArrayBuffer(1), Buffer.from("a"), new Blob([]), new Hidden(), [1].values(), circular, Number.NaN, 1 / 0, new Date("")],
  ...[() => 1, Symbol("a"), { toJSON: () => new Set() }],
  ...[Object.assign(new Hidden(), { id: 1 }), Object.assign(Object.create({ inherited: 1 }), { id: 1 })],
];

function describe(error: CardError & { cause: CardError & { cause: Error } }): string {
  const { name, code, details, token, large, headers, cause } = error;
  return [name, code, details?.left, token, large, headers, cause.name, cause.message, cause.cause?.name].filter(Boolean).join();
}

/** Hides the error, as API clients do. */
const call = (w: Workflow, url: string, init?: RequestInit) => w.step("call", () => fetch(url, init).catch(() => Promise.reject(new Error("Connection error."))));

const apiError = (status: number) => Object.assign(new Error(), { status, headers: { authorization: "hidden", "retry-after": "7" } });

const typed = (value: unknown) => `${typeof value} ${value}`;

/** By the job's id. */
const scenarios: Record<string, (w: Workflow, input: unknown) => Promise<unknown>> = {
  input: async (_, input) => typed(input),
  strings: async (w) => (await Promise.all(["9400111899223197428490", "null", "", "[1]", 7].map((text) => w.child("plain", "kids", text)))).map(typed),
  async dates(w) {
    const text = "2020-01-01T00:00:00.000Z";
    const got = await w.step("dates", () => ({ [text]: text, due: new Date(text), quoted: `"${text}`, rows: [{ toJSON: () => ({ at: new Date(text) }) }], id: 2n ** 63n }));
    const alone = await w.step("date", () => new Date(text));
    return [got.due < new Date(), typeof got[text], typeof got.quoted, got.rows[0].at.getTime(), alone.getUTCFullYear(), typeof got.id, got.due];
  },
  integers: async (w) => (await w.step("ids", () => [2n ** 63n - 1n, 1e20, 2 ** 60])).map(typed),
  async lossy(w) {
    const passed = [];
    for (const [i, value] of lossy().entries()) {
      const outcome = await w.step("value", (s) => s.attempt > 1 || { deep: [value] }, { attempts: 2 }).catch((error) => error.message);
      if (!String(outcome).includes("cannot be written as JSON")) passed.push(i);
    }
    return passed;
  },
  async hidden(w) {
    const member = Object.defineProperties(new Private(), { issues: { value: [1] }, _own: { value: new Set(["a"]) } });
    const thrown = Object.assign(new AggregateError([member]), { response: new Set() });
    const error = await w.step("any", () => Promise.reject(thrown), { attempts: 1 }).catch((error) => error);
    const [copy] = error.errors;
    const rejected = [isNotKept(() => copy instanceof Traits), copy instanceof Private && isNotKept(() => copy.status)];
    return [copy.issues, ...rejected, error.response?.status ?? 0, "response" in error, Object.keys(error)];
  },
  async ownTest(w) {
    const error = await w.step("any", () => Promise.reject(new ByName()), { attempts: 1 }).catch((error) => error);
    return [isNotKept(() => error instanceof ByName), error.cause instanceof ByName, error instanceof Error, error instanceof Private];
  },
  harmless: (w) => w.step("value", () => ({ absent: undefined, method() {}, empty: new (class {})(), url: new URL("a:b") })),
  async library(w) {
    const warnings: string[] = [];
    const { warn } = console;
    console.warn = (_, text) => warnings.push(text);
    const result = await w.step("query", () => [new Result(), Object.defineProperty([1], "count", { value: 1 })]);
    const rows = await w.step("rows", () => Object.defineProperties([] as [] & { count: number }, { count: { value: 1 }, columns: { value: [] } }));
    await w.step("passed on", () => ({ rows }));
    warnings.push(`count ${rows.count}`);
    console.warn = warn;
    return [result, warnings.map((text) => /getter next|its count|properties count|undefined$|at value\[\d\]/g[Symbol.match](text)?.join())];
  },
  async members(w) {
    const error = await w.step("any", () => Promise.reject(new AggregateError([apiError(429), apiError(500)])), { attempts: 1 }).catch((error) => error);
    return error.errors.map(({ status, headers }: ReturnType<typeof apiError>) => [status, headers]);
  },
  set: (w) => w.step("tags", () => ({ tags: new Set([1]) })),
  result: async () => new Map(),
  async undo(w) {
    w.undo("call", () => new Response(""));
    await w.step("charge", decline, { attempts: 1 });
  },
  step: (w) => w.step("charge", decline, { attempts: 2 }).catch(describe),
  fatal: (w) => w.step("charge", () => Promise.reject(new Fatal("stop", { cause: new CardError() }))).catch(describe),
  workflow: (w) => w.child("charge", "kids").catch(describe),
  job: (w) => w.child("plain", "kids", "decline").catch(describe),
  dead: (w) => Promise.all(["dead", "set", "send"].map((input) => w.child("plain", "kids", input).catch((error) => error.code))),
  limit: (w, url) => call(w, String(url), { method: "POST", body: "x".repeat(2000) }),
  slow: (w, url) => call(w, String(url)),
  denied: (w, url) => call(w, String(url).replace("http", "https")),
};

const run = workflow((w, input) => (scenarios[w.id] ?? scenarios.undo)(w, input));

export default ((message, unit) => {
  if (!message.id.includes("plain")) return run(message, unit);
  const input = message.json<string>();
  if (input === "decline") decline();
  if (input === "dead") throw new DeadLetter("NoStock");
  if (input === "send") unit.send("out", [new Set()]);
  return input === "set" ? new Set() : input;
}) satisfies Handler;
