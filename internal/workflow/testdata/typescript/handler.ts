import { Fatal, type Step, type Workflow, workflow } from "parley";

let kept: Step;

// As lodash does.
const { random } = Math;
const { now } = await Promise.resolve(Date);

/** A slot of a limiter that all jobs of an instance share. */
const heldByAnother = new Promise(() => {});

const pause = (ms: number) => new Promise((done) => setTimeout(done, ms, "step"));
const down = () => Promise.reject(new Error("down"));

/** By the job's id. */
const scenarios: Record<string, (w: Workflow) => Promise<unknown>> = {
  async replay(w) {
    const drawn = `${new URL("a:b")} ${random()} ${now()} ${new Date().toISOString()} ${performance.now()} ${performance.timeOrigin}`;
    const first = await w.step("first", () => ({ drawn, at: new Date(0) }));
    const [one, two] = await Promise.all([w.step("a", async () => 1), w.step("a", () => new Promise((done) => setTimeout(done, 1, 2)))]);
    const winner = await Promise.race([w.sleep("long", 1e9).then(() => "long"), w.sleep("short", 1).then(() => "short")]);
    const signals = [await w.signal("go"), await w.signal("never", { timeout: 0 })];
    return [first.drawn === drawn, first.at, one, two, winner, signals];
  },
  async undo(w) {
    for (const name of ["first", "second"]) w.undo(name, (s) => s.send("out", "", { id: name }));
    const caught = await w.step("flaky", (s) => Promise.reject(new Error(`attempt ${s.attempt}`)), { attempts: 2 }).catch((error) => `${error.name}: ${error.message}`);
    await w.step("charge", () => {
      throw new Fatal(String(caught).replace(/ at [^:]*:\d+/, ""));
    });
  },
  async children(w) {
    const all = [1, 2].map(async (n) => await w.child("double", "in", n));
    const failing = w.child("throw", "in", "throw");
    await w.sleep("meanwhile", 50);
    return [await Promise.all(all), await failing.catch((error) => error.name)];
  },
  async outside(w) {
    await w.step("keep", (s) => {
      kept = s;
    });
    try {
      kept.send("out", "");
    } catch {}
  },
  async elapsed(w) {
    const start = performance.now();
    await w.sleep("a while", 30);
    const elapsed = performance.now() - start;
    return Number.isInteger(elapsed) && elapsed >= 30;
  },
  async unawaited(w) {
    await w.step("first", () => 1);
    w.step("mail", () => 2);
  },
  async ignored(w) {
    [1].forEach(async () => Promise.reject(new Error(await w.step("a", () => "in a branch"))));
    await w.step("b", () => 1);
    await w.step("c", () => 1);
  },
  async caughtLate(w) {
    const failing = w.step("a", () => Promise.reject(new Error("no")), { attempts: 1 });
    await w.step("b", () => 1);
    await w.step("c", () => 1);
    return failing.catch(() => "caught");
  },
  async review(w) {
    const next = async (name: string) => `${name} ${await w.signal(name)}`;
    const heard: string[] = [];
    while (heard.length < 2) {
      const approval = next("approve");
      approval.catch(() => {});
      heard.push(await Promise.race([approval, w.signal("comment").then((text) => `comment ${text}`)]));
      await w.signal("go on");
    }
    return heard;
  },
  slowStep: (w) => Promise.race([w.step("slow", () => pause(100)), w.sleep("short", 20).then(() => "the sleep")]),
  twoSteps: (w) => Promise.race([w.step("slow", () => pause(20)), w.step("instant", () => 1)]),
  fallback: (w) => Promise.any([w.step("first", down, { attempts: 1 }), w.step("second", () => "the second")]),
  async inBackoff(w) {
    await Promise.race([w.step("down", down, { backoff: 3_600_000 }), w.sleep("patience", 100)]);
    return w.step("fallback", (s) => `fallback ${s.attempt}`);
  },
  async queuesBackoff(w) {
    const start = now();
    await w.step("alone", (s) => (s.attempt < 3 ? down() : "the step"));
    const flaky = w.step("racing", (s) => (s.attempt < 3 ? down() : "the step"));
    return [await Promise.race([flaky, w.sleep("patience", 2000).then(() => "the sleep")]), now() - start];
  },
  async overtaken(w) {
    const start = now();
    const flaky = w.step("flaky", (s) => (s.attempt < 3 ? down() : s.attempt), { backoff: { initial: 150 } });
    await Promise.race([flaky, w.sleep("patience", 30)]);
    return [await w.step("warn", (s) => s.attempt), await flaky, now() - start >= 300];
  },
  async lostStep(w) {
    let end = "";
    const loser = w.step("down", (s) => pause(5).then(() => Promise.reject(new Error(`attempt ${s.attempt}`))));
    loser.catch((error) => {
      end = error.cause.message;
    });
    await Promise.race([loser, w.sleep("patience", 0)]);
    while (!end) await w.sleep("meanwhile", 100);
    return `went on after ${end}`;
  },
  async classes(w) {
    class PaymentError extends Fatal {}
    class Declined extends PaymentError {
      get isFinal() {
        return true;
      }
    }
    class Outage extends Error {}
    const error = await w.step("s", () => Promise.reject(new Declined("no"))).catch((thrown) => thrown);
    return [error.cause.name, error.cause instanceof PaymentError, error instanceof Declined && error.isFinal, error instanceof Outage];
  },
  headers(w) {
    const error = Object.assign(new Error("slow down"), { headers: new Headers({ "Retry-After": "3", Authorization: "hidden" }) });
    return w.step("s", () => Promise.reject(error), { attempts: 1 }).catch((failure) => failure.headers);
  },
  allFail: (w) => Promise.any(["a", "b"].map((name) => w.child(name, "in", "throw"))),
  date: async (w) => ((await w.step("s", () => new Date().toISOString())) as unknown as Date).getTime(),
  timeout: (w) => w.step("slow", () => pause(20_000), { timeout: 30, attempts: 2 }),
  async until(w) {
    const date = new Date(now() + 30);
    await w.sleepUntil("soon", date.toISOString());
    return new Date() >= date;
  },
  typed: (w) => w.child("typed", "in", "describe", { type: "ship", properties: { rank: 2, tenant: "ada" } }),
  retries: (w) => w.step("s", () => 1, { retries: 0 } as never),
  positional: (w) => w.signal("e", 500 as never),
  noDay: (w) => w.sleepUntil("d", "2031-02-30"),
  seconds: (w) => w.sleepUntil("d", now() / 1000),
  shared: (w) => heldByAnother.then(() => w.step("s", () => 1)),
  fetch: () => fetch("http://127.0.0.1:1/"),
  async leftTimer(w) {
    await w.step("leave", (s) => void setInterval(() => s.send("out", "", { id: "late" }), 5));
    return w.step("outlast", () => pause(20).then(() => "unharmed"));
  },
  async leftFetch(w) {
    await w.step("leave", () => void setTimeout(() => fetch("http://ungranted.invalid/"), 5));
    await w.step("outlast", () => pause(20));
    return w.step("on a new instance", () => "unharmed");
  },
  timer: () => new Promise((done) => setTimeout(done, 1)),
  stuck: () => new Promise(() => {}),
  uuid: async () => crypto.randomUUID(),
  nested: (w) => w.step("outer", () => w.step("inner", () => 1)),
  duration: (w) => w.sleep("a while", "5s" as never),
  async noSupport(w) {
    w.undo("never", (s) => s.send("out", "", { id: "never" }));
    await fetch("http://127.0.0.1/", { integrity: "sha256-" } as never);
  },
  async bug(w) {
    w.undo("never", (s) => s.send("out", "", { id: "never" }));
    return (await w.step<{ a: { b: 1 } }>("empty", () => ({}) as never)).a.b;
  },
};

export default workflow(async (w, input: unknown) => {
  if (input === "throw") throw new Error("thrown");
  if (input === "describe") return w.step("s", ({ messages: [m] }) => [m.type, m.properties.rank, m.properties.tenant]);
  if (input === "url") return new URL("a:b").href;
  if (typeof input === "number") return input > 3 ? input : w.restart(2 * input);
  return scenarios[w.id](w);
});
