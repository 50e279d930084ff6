import { Fatal, type Step, type Workflow, workflow } from "parley";

let kept: Step;

/** By the job's id. */
const scenarios: Record<string, (w: Workflow) => Promise<unknown>> = {
  async replay(w) {
    const drawn = `${Math.random()} ${Date.now()} ${new Date().toISOString()} ${performance.now()} ${performance.timeOrigin}`;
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
  fetch: () => fetch("http://127.0.0.1:1/"),
  timer: () => new Promise((done) => setTimeout(done, 1)),
  stuck: () => new Promise(() => {}),
  uuid: async () => crypto.randomUUID(),
  nested: (w) => w.step("outer", () => w.step("inner", () => 1)),
  duration: (w) => w.sleep("a while", "5s" as never),
  async bug(w) {
    w.undo("never", (s) => s.send("out", "", { id: "never" }));
    return (await w.step<{ a: { b: 1 } }>("empty", () => ({}) as never)).a.b;
  },
};

export default workflow(async (w, input: unknown) => {
  if (input === "throw") throw new Error("thrown");
  if (typeof input === "number") return input > 3 ? input : w.restart(2 * input);
  return scenarios[w.id](w);
});
