// What only a worker's workflows can get wrong. TestNodeWorkflows in internal/testkit/clients runs it against a host.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { DeadLetter, Fatal, Postpone, RetryAfter, type Workflow } from "parley-client";
import { api, type Definition, intercepting, parley, quiet, start, until } from "./jobs.js";

describe("workflows", { concurrency: 4, timeout: 120_000 }, () => {
  test("a task that is slow in transit does not shorten the sleep after its step", async (t) => {
    let isSlow = false;
    const client = intercepting(async (send) => {
      const response = await send();
      if (isSlow) await delay(1500);
      isSlow = false;
      return response;
    });
    const measureSleep = async (w: Workflow) => {
      await w.step("slow down", () => {
        isSlow = true;
      });
      const before = await w.step("before", () => Date.now());
      await w.sleep("pause", 1500);
      return w.step("after", () => Date.now() - before);
    };
    const slept = Number(await (await start(t, measureSleep, { client })).job.result());
    assert.ok(slept > 750, `it slept for ${slept} ms`); // the fastest task's time in transit remains
  });

  test("a branch goes on while its sibling's step runs, and commits its sends", async (t) => {
    let isReleased = false;
    const x = await start(t, (w, out) =>
      Promise.all([
        w.step("slow", () => until(() => isReleased)),
        w
          .step("a", () => 1)
          .then(() => w.signal("go"))
          .then(() => w.step("b", (s) => s.send(out, "b"))),
      ]),
    );
    await x.job.signal("go");
    await until(async () => (await x.sent()).length === 1);
    isReleased = true;
    assert.deepEqual(await x.job.result(), [null, null]);
  });

  for (const [limit, options] of [
    [3, { parallelSteps: 3 }],
    [1, { settings: "rate_limit: {rate: 100000/s}" }],
  ] as const) {
    test(`${limit} of 210 steps run at once`, async (t) => {
      let [running, most] = [0, 0];
      const body = async () => {
        most = Math.max(most, ++running);
        await delay(1);
        running--;
      };
      const x = await start(t, async (w) => (await Promise.all(Array.from({ length: 210 }, () => w.step("s", body)))).length, options);
      assert.deepEqual([await x.job.result(), most], [210, limit]);
    });
  }

  test("a step that parks the job waits for its sibling, which a retry does not repeat", async (t) => {
    const runs = { bad: 0, good: 0 };
    const x = await start(t, (w, out) =>
      Promise.all([
        w.step("bad", (s) => {
          s.send(out, `try ${++runs.bad}`);
          assert.ok(runs.bad > 4, "broken");
        }),
        w.step("good", () => until(() => runs.bad === 3).then(() => ++runs.good)),
      ]),
    );
    await assert.rejects(x.job.result(), /MaxDeliveryCountExceeded.*step "bad".*broken/);
    await x.retry();
    assert.deepEqual([await x.job.result(), await x.sent()], [[null, 1], ["try 5"]]);
  });

  test("a backoff shows as retrying, hears signals, and ends at job retry", async (t) => {
    const x = await start(t, async (w, out) => {
      const flaky = w.step(
        "flaky",
        ({ attempt }) => {
          if (attempt === 1) throw new RetryAfter(3_600_000);
          if (attempt === 2) throw new Postpone(1);
          throw new Error("still");
        },
        { attempts: 3, backoff: 3_600_000 },
      );
      return Promise.race([flaky, w.signal("give up").then(() => w.step("tell", (s) => s.send(out, "told")))]);
    });
    await x.becomes("retrying");
    await x.retry();
    await until(async () => /still/.test(JSON.stringify(await x.show())));
    await x.job.signal("give up");
    await x.job.result();
    assert.deepEqual(await x.sent(), ["told"]);
  });

  for (const ending of ["throw", "cancel"]) {
    test(`after a ${ending}, the undo waits until the running step has stopped`, async (t) => {
      const events: string[] = [];
      const x = await start(t, async (w) => {
        w.undo("undo", () => events.push("undo"));
        const slow = w.step("slow", async ({ abortSignal }) => {
          events.push("begun");
          await once(abortSignal, "abort");
          await delay(100);
          events.push("stopped");
        });
        await Promise.all([slow, w.signal("throw").then(() => Promise.reject(new Error("no")))]);
      });
      await until(() => events.length > 0);
      await (ending === "throw" ? x.job.signal("throw") : x.job.cancel());
      await assert.rejects(x.job.result());
      assert.deepEqual(events, ["begun", "stopped", "undo"]);
    });
  }

  test("code that names another service or contract leaves a dialog's job to the old code", async (t) => {
    const [service, contract] = [`Desk${process.pid}`, `Loans${process.pid}`];
    const version = (to: string, options: { contract?: string; lifetime?: number }) => async (w: Workflow) => {
      await w.dialog("the: desk", to, options).send("lamp");
      await w.signal("go");
      throw new Error(`ended with ${to}`);
    };
    const services = `services: [{name: ${service}, queue: ${service}, contracts: [DEFAULT]}]`;
    await api("POST", "apply", `queues: [{name: ${service}}]\n${services}`);
    const x = await start(t, version(service, {}));
    await x.becomes("waiting");
    await x.worker.close();
    const mismatch = async (code: Definition) => `${(await parley.replayWorkflows(x.queue, code)).failures[0]?.error}`;
    assert.equal(await mismatch(version(service, { contract: "DEFAULT", lifetime: 60_000 })), "undefined");
    assert.match(await mismatch(version(service, { contract })), /dialog "the: desk" began with .* "DEFAULT", but .* "Loans/);
    x.serve(version("Other", {}));
    await x.job.signal("go");
    await x.becomes("retrying");
    x.serve(version(service, {}));
    await assert.rejects(x.job.result(), /ended with Desk/);
  });

  test("new code runs no step of a job that it cannot replay, and old code finishes it", async (t) => {
    const ran: string[] = [];
    const version = (name: string) => async (w: Workflow) => {
      await w.step(name, () => ran.push(name));
      await w.signal("go");
      await w.step("last", () => ran.push(`last of ${name}`));
    };
    const x = await start(t, version("old"));
    await x.becomes("waiting");
    await x.worker.close();
    assert.deepEqual(await parley.replayWorkflows(x.queue, version("old")), { replayed: 1, failures: [] });
    assert.match(
      `${(await parley.replayWorkflows(x.queue, version("new"))).failures[0]?.error}`,
      /is step "old", but the code now has step "new"/,
    );
    const impatient = x.serve(version("new"), { mismatchGrace: 50 });
    await x.job.signal("go");
    await assert.rejects(x.job.result(), /JournalMismatch/);
    await impatient.close();
    x.serve(version("new"));
    await x.retry();
    await x.becomes("retrying");
    x.serve(version("old"));
    await x.job.result();
    assert.deepEqual(ran, ["old", "last of old"]);
  });

  test("a warm step is one small request at any length", async (t) => {
    const sizes: number[] = [];
    const client = intercepting(async (send, body) => {
      const response = await send();
      sizes.push(body.length + (await response.clone().text()).length);
      return response;
    });
    const x = await start(
      t,
      async (w) => {
        for (let i = 0; i < 150; i++) await w.step("s", () => i);
      },
      { client },
    );
    await x.job.result();
    assert.ok(sizes.length < 200 && Math.max(...sizes) < 700, `${sizes.length} requests of up to ${Math.max(...sizes)} bytes`);
  });

  test("a lost answer repeats no step, and a replay has the same time and random values", async (t) => {
    const seen = new Set<string>();
    const client = intercepting(async (send, body) => {
      const response = await send();
      if (seen.has(body)) return response;
      seen.add(body);
      throw new Error("lost");
    });
    const drawn = new Set<string>();
    let runs = 0;
    const x = await start(
      t,
      async (w, out) => {
        for (let i = 0; i < 3; i++) {
          await w.step("s", (s) => s.send(out, ++runs, { id: w.uuid() }));
          drawn.add(
            `${w.now()} ${w.random()} ${w.uuid()} ${Date.now()} ${new Date().toISOString()} ${Math.random()} ${crypto.randomUUID()}`,
          );
        }
      },
      { client },
    );
    await x.job.result();
    assert.deepEqual([await x.sent(), drawn.size], [["1", "2", "3"], 3]);
  });

  test("of the output of parallel steps, only a failed attempt's is discarded", async (t) => {
    const x = await start(t, (w) =>
      Promise.all(
        ["a", "b"].map((name) =>
          w.step(name, async (s) => {
            s.output(name);
            await delay(10);
            s.output(`${s.attempt}`);
            assert.ok(name === "b" || s.attempt > 1);
          }),
        ),
      ),
    );
    await x.job.result();
    const { items } = await api("GET", `queues/${x.queue}/jobs/j/output`);
    assert.equal(items[0].step, "a");
    const marks: Record<string, string> = { attempt: " ", discard: "!", end: "" };
    assert.equal(items.map((e: { type: string; text: string }) => marks[e.type] ?? e.text).join(""), " a1! b1 a2");
  });

  test("a rejection that is awaited later ends no process, and steps see the real Promise", async (t) => {
    class Declined extends Fatal {
      override name = "Declined";
      status = 402;
      get isFinal() {
        return this.status === 402;
      }
    }
    const real = [Promise, Promise.prototype.then];
    const x = await start(t, async (w) => {
      const early = (async () => await w.step("charge", () => Promise.reject(new Declined("no"))))();
      await w.sleep("meanwhile", 200);
      await w.step("check", () => assert.deepEqual([Promise, Promise.prototype.then], real));
      return early.catch((error) => error instanceof Declined && error.isFinal);
    });
    assert.equal(await x.job.result(), true);
  });

  test("a loop takes the signals that came before its deadline, although a step outlasts that", async (t) => {
    const x = await start(t, async (w) => {
      await w.signal("begin");
      const deadline = w.sleep("deadline", 50);
      const taken: unknown[] = [];
      for (;;) {
        const value = await Promise.race([w.signal("x"), deadline]);
        if (!value) return taken;
        taken.push(await w.step("slow", () => delay(100, value)));
      }
    });
    for (const value of [1, 2, 3]) await x.job.signal("x", value);
    await x.job.signal("begin");
    assert.deepEqual(await x.job.result(), [1, 2, 3]);
  });

  const mistakes: [Definition, RegExp][] = [
    [() => delay(1), /InvalidWorkflow.*no step/],
    [(w) => w.step("outer", () => w.step("inner", () => 1)), /InvalidWorkflow.*step "inner" was called inside a step/],
    [(w) => void w.step("mail", () => 1), /InvalidWorkflow.*without awaiting step "mail"/],
    [() => void Promise.reject(new Error("at once")), /InvalidWorkflow.*nothing has handled.*at once/],
    [
      async (w) => {
        void (async () => Promise.reject(new Error(await w.step("a", () => "in a branch"))))();
        await w.step("b", () => 1);
        await w.step("c", () => 1);
      },
      /InvalidWorkflow.*nothing has handled.*in a branch/,
    ],
    [(w) => w.step("s", () => new Set([1])), /InvalidResult.*Set/],
    [(w) => w.step("s", () => "x".repeat(300_000)), /InvalidResult.*max_message_size/],
    [(w) => w.step("s", () => "x".repeat(5_000_000)), /InvalidResult.*larger/],
    [(w) => w.step("s", () => 1).then(() => "x".repeat(300_000)), /InvalidWorkflow.*max_message_size/],
    [(w) => w.step("s", (s) => s.send("nowhere", 1)), /step "s".*nowhere/],
    [(w) => w.child("c", "nowhere"), /outside a step.*nowhere/],
    [(w) => w.step("s", () => Promise.reject(new DeadLetter("Fraud", "why"))), /Fraud: step "s": why/],
    [(w) => w.step("s", () => new Promise(() => {}), { timeout: 10, attempts: 2 }), /WorkflowFailed.*DeadlineExceeded/],
    [(w) => w.step("s", () => 1).then((n) => n.toFixed(-1)), /outside a step, after step "s": RangeError/],
  ];
  for (const [definition, error] of mistakes) {
    test(`fails with ${error}`, async (t) => assert.rejects((await start(t, definition)).job.result(), error));
  }
});

test("a workflow's dead letter has the properties of its error", async (t) => {
  await api("POST", "apply", "queues: [{name: marking, jobs: {}}]");
  const fraud = new DeadLetter("Fraud", "why", { properties: { line: 7n } });
  const worker = parley.workflow("marking", (w: Workflow) => w.step("s", () => Promise.reject(fraud)), quiet);
  t.after(() => worker.close());
  await assert.rejects((await parley.startJob("marking", null)).result(), /Fraud/);
  assert.match(JSON.stringify(await api("GET", "queues/marking/deadletters")), /"line":7/);
});

test("a step that outlasts its process uses no attempt", async (t) => {
  await api("POST", "apply", "queues: [{name: outlasting, jobs: {}}]");
  const job = await parley.startJob("outlasting", null);
  const program = `import { Client } from "parley-client";
    const block = () => new Promise((resolve) => { process.kill(process.pid); setTimeout(resolve, 60_000); });
    new Client().workflow("outlasting", (w) => w.step("block", block), { drainTimeout: 1 });`;
  assert.deepEqual(await once(spawn(process.execPath, ["--input-type=module", "-e", program]), "exit"), [143, null]);
  const worker = parley.workflow("outlasting", (w: Workflow) => w.step("block", (s) => s.attempt), quiet);
  t.after(() => worker.close());
  assert.equal(await job.result({ timeout: 20_000 }), 1);
});
