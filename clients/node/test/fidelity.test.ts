// Values, errors and context arrive as they were, or are rejected. TestNodeWorkflows runs it against a host, on the oldest and newest Node.
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { describe, type TestContext, test } from "node:test";
import { inspect } from "node:util";
import { context, createContextKey, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { isTracingSuppressed, W3CTraceContextPropagator } from "@opentelemetry/core";
import { transformSync } from "esbuild";
import { Client, type Workflow } from "parley-client";
import { generated } from "./generated.js";
import { api, intercepting, parley, quiet, start, until } from "./jobs.js";

/** Writes a program into a folder of its own, as a build does. */
function deploy(t: TestContext, source: string): string {
  const folder = mkdtempSync("build-");
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/main.js`, source);
  return `${folder}/main.js`;
}

function launch(t: TestContext, file: string, env: object) {
  const child = spawn(process.execPath, [file], { env: { ...process.env, ...env } });
  const running = { printed: "", exited: once(child, "close"), stop: () => child.kill() && running.exited };
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (running.printed += text));
  t.after(() => child.kill("SIGKILL"));
  return running;
}

/** The order of the classes decides which letters they get. */
function minifiedShop(order: string[], hasNames: boolean): string {
  const declare = (name: string, base: string) => `class ${name} extends ${base} { ${hasNames ? `name = "${name}"` : ""} }`;
  const source = `import { Client } from "parley-client";
    ${declare("PaymentError", "Error")} ${order.map((name) => declare(name, "PaymentError")).join(" ")}
    new Client().workflow(process.env.QUEUE, async (w) => {
      const error = await w.step("charge", () => { throw new Declined(Fraud.length); }, { attempts: 1 }).catch((e) => e);
      await w.signal("go");
      return [error instanceof Fraud, error instanceof Declined, error instanceof PaymentError, error instanceof SyntaxError];
    }, { mismatchGrace: 0 });`;
  return transformSync(source, { minify: true, format: "esm" }).code;
}

/** One process records the declined card, and another decides what it was. */
async function declineAcross(t: TestContext, first: string, second: string) {
  const x = await start(t, undefined);
  const earlier = launch(t, deploy(t, first), { QUEUE: x.queue });
  await x.becomes("waiting");
  await earlier.stop();
  launch(t, deploy(t, second), { QUEUE: x.queue });
  await x.job.signal("go");
  return x.job.result();
}

const failureOf = (w: Workflow, thrown: unknown) => w.step("s", () => Promise.reject(thrown), { attempts: 1 }).catch((error) => error);

class Private extends Error {
  #status = 402;
  get status() {
    return this.#status;
  }
  isFinal() {
    return this.#status < 500;
  }
}

describe("fidelity", { concurrency: 4, timeout: 120_000 }, () => {
  test("an error keeps its non-enumerable data and the errors in its arrays", async (t) => {
    const invalid = Object.defineProperty(new Private("invalid"), "issues", { value: [{ path: "a" }] });
    const x = await start(t, async (w) => {
      const first = await failureOf(w, new AggregateError([invalid, "text"]));
      const error = await failureOf(w, first); // passed on, as to a parent
      const [member, text] = error.errors;
      return [error instanceof AggregateError, member instanceof Private, member.issues, text, Object.keys(error)];
    });
    assert.deepEqual(await x.job.result(), [true, true, [{ path: "a" }], "text", ["name"]]);
  });

  test("an AggregateError keeps members that have headers, are large or are many", async (t) => {
    const headers = { authorization: "hunter2", "retry-after": "7" };
    const apiError = (status: number, body = "") => Object.assign(new Error(body), { status, headers, body });
    const thrown = [
      [apiError(429), apiError(500)],
      [apiError(429, "x".repeat(3000)), apiError(500, "x".repeat(3000))],
      Array.from({ length: 500 }, () => apiError(429)),
    ];
    const x = await start(t, async (w) => {
      const [two, large, many] = await Promise.all(thrown.map(async (errors) => (await failureOf(w, new AggregateError(errors))).errors));
      const rest = many.pop().message;
      assert.equal(rest, `${500 - many.length} more errors were not kept`);
      return [two[0].headers, ...[...two, ...large, many.at(-1)].map((error) => error.status)];
    });
    assert.deepEqual(await x.job.result(), [{ "retry-after": "7" }, 429, 500, 429, 500, 429]);
  });

  test("what a library keeps beside its data is left out, with one warning if a program could read it", async (t) => {
    const file = deploy(
      t,
      `import { Client } from "parley-client"; import { Page, Result } from "./node_modules/vendor.mjs";
      class Own extends Result { #cents = 1; get cents() { return this.#cents; } }
      new Client().workflow(process.env.QUEUE, async (w) => {
        const results = [];
        for (const i of [1, 2]) results.push(await w.step("page " + i, () => ({ pages: [new Page(), new Page()] })));
        results.push(await w.step("rows", () => Object.defineProperty([1], "count", { value: 1 })));
        results.push(await w.step("match", () => /a/.exec("a")), await w.step("query", () => new Result()));
        return [...results.slice(1), await w.step("own", () => new Own(), { attempts: 1 }).catch((error) => /getter cents/.test(error))];
      }, { onError() {} });`,
    );
    const library = `export class Result { rowCount = 1; _parsers = [String]; }
      export class Page { id = 1; #next = 2; get next() { return this.#next; } }`;
    mkdirSync(file.replace("main.js", "node_modules"));
    writeFileSync(file.replace("main.js", "node_modules/vendor.mjs"), library);
    const x = await start(t, undefined);
    const program = launch(t, file, { QUEUE: x.queue });
    assert.deepEqual(await x.job.result(), [{ pages: [{ id: 1 }, { id: 1 }] }, [1], ["a"], { rowCount: 1 }, true]);
    await program.stop();
    const warnings = ['"page 1": the getter next.*at value.pages.0.', '"rows": .*count', '"match": .*index, input'];
    assert.match(program.printed, new RegExp(`^${warnings.map((each) => `parley: step ${each}.*\n`).join("")}$`));
  });

  test("an instanceof or a member that needs lost state fails with the remedy", async (t) => {
    const brand = Symbol("brand");
    class Branded extends Error {
      [brand] = true;
      static override [Symbol.hasInstance](value: object) {
        return Reflect.get(value, brand) === true;
      }
    }
    const Traits = Object.defineProperty(class {}, Symbol.hasInstance, { value: (e: { _own?: Set<string> }) => e._own?.has("a") });
    const withTraits = Object.defineProperty(new Error(), "_own", { value: new Set(["a"]) });
    const x = await start(t, async (w) => {
      const thrown = [new Branded(), withTraits, new Private(), new Error("", { cause: withTraits })];
      const [branded, traits, hidden, wrapper] = await Promise.all(thrown.map((each) => failureOf(w, each)));
      assert.throws(() => branded instanceof Branded, /brand.* was not kept.*inside the step/);
      assert.throws(() => traits instanceof Traits, /_own.* was not kept.*inside the step/);
      assert.ok(hidden instanceof Private);
      assert.throws(() => hidden.status, /status.* was not kept.*inside the step/);
      assert.throws(() => hidden.isFinal(), /isFinal.* was not kept.*inside the step/);
      assert.match(inspect(traits, { showHidden: true }) + JSON.stringify(traits, Object.getOwnPropertyNames(traits)), /StepFailed/);
      return [wrapper instanceof Traits, hidden instanceof Branded];
    });
    assert.deepEqual(await x.job.result(), [false, false]);
  });

  test("an instanceof that its class would wrongly deny fails with the remedy", async (t) => {
    class ByName extends Error {
      override name = "ByName";
      static override [Symbol.hasInstance](value: Error) {
        return Object.prototype.isPrototypeOf.call(ByName.prototype, value) || value.name === "ByName";
      }
    }
    class ByField extends Error {
      isByField = true;
      static override [Symbol.hasInstance](value: object) {
        return value instanceof Error && "isByField" in value;
      }
    }
    class ByPrivateField extends Error {
      #brand = true;
      static override [Symbol.hasInstance](value: object) {
        return #brand in value && value.#brand;
      }
    }
    const warn = t.mock.method(console, "warn", () => {});
    const x = await start(t, async (w) => {
      const [byName, byField] = await Promise.all([new ByName(), new ByField(), new ByPrivateField()].map((each) => failureOf(w, each)));
      assert.throws(() => byName instanceof ByName, /prototype of "ByName" was not kept.*test the name/);
      return [byName.cause instanceof ByName, byName instanceof Error, byName instanceof Private, byField instanceof ByField];
    });
    assert.deepEqual(await x.job.result(), [true, true, false, true]);
    const warnings = warn.mock.calls.map((call) => String(call.arguments)).filter((text) => text.includes("instanceof"));
    assert.match(warnings.join("\n"), /^parley: in a workflow, instanceof ByPrivateField is false.*$/);
  });

  test("reading a property that was not kept warns with the line, and logging does not", async (t) => {
    const source = `import { Client } from "parley-client"; import { inspect } from "node:util";
      const cause = Object.assign(new Error(), { cutByHost: "x".repeat(3000) });
      const own = { response: new Set(), options: [1], large: "x".repeat(5000), fits: "x".repeat(3000), none: undefined, status: 1 };
      new Client().workflow(process.env.QUEUE, async (w) => {
        const first = await w.step("a", () => { throw Object.assign(new Error("e", { cause }), own); }, { attempts: 1 }).catch((e) => e);
        const e = await w.step("b", () => { throw first; }, { attempts: 1 }).catch((e) => e);
        inspect(e); JSON.stringify({ ...e }); JSON.stringify(e, Object.getOwnPropertyNames(e)); e.none; e.other; e.fits;
        e.cause.options; e.large; e.cutByHost;
        return [e.response?.status ?? 0, "response" in e, Object.keys(e)];
      }, { onError() {} });`;
    const x = await start(t, undefined);
    const program = launch(t, deploy(t, source), { QUEUE: x.queue });
    assert.deepEqual(await x.job.result(), [0, false, ["name", "fits", "status"]]);
    await program.stop();
    const lines = ["8: .*options", "8: .*large", "8: .*cutByHost", "9: .*response"];
    assert.match(
      program.printed,
      new RegExp(`^${lines.map((each) => `parley: .*js:${each}.* was not kept.*inside the step.*\n`).join("")}$`),
    );
  });

  test("generated values and errors arrive the same or are rejected, also in another process", async (t) => {
    const x = await start(t, generated);
    await Promise.race([x.becomes("waiting"), x.job.result()]);
    await x.worker.close();
    const source = `import { Client } from "parley-client"; import { generated } from "../generated.js";
      new Client().workflow(process.env.QUEUE, generated, { mismatchGrace: 0 });`;
    launch(t, deploy(t, source), { QUEUE: x.queue });
    await x.job.signal("checked");
    await assert.doesNotReject(x.job.result());
  });

  const [order, shifted] = [
    ["Declined", "Fraud"],
    ["Fraud", "Declined"],
  ] as [string[], string[]];

  test("minified classes with a name match across builds", async (t) => {
    assert.deepEqual(await declineAcross(t, minifiedShop(order, true), minifiedShop(shifted, true)), [false, true, true, false]);
  });

  test("minified classes without a name match within a build", async (t) => {
    assert.deepEqual(await declineAcross(t, minifiedShop(order, false), minifiedShop(order, false)), [false, true, true, false]);
  });

  for (const hasNames of [false, true]) {
    test(`a made-up name is an error in the next build, ${hasNames ? "also with" : "without"} names there`, async (t) => {
      await assert.rejects(declineAcross(t, minifiedShop(order, false), minifiedShop(shifted, hasNames)), /JournalMismatch.*set name/);
    });
  }

  test("a result or an input that would arrive changed is rejected with its path", async (t) => {
    let reads = 0;
    const changing = {
      get count() {
        return ++reads;
      },
    };
    const x = await start(t, (w) => w.step("s", () => [changing]));
    await assert.rejects(x.job.result(), /InvalidResult.*at value\[0\]\.count/);
    await assert.rejects(
      parley.startJob(x.queue, { error: Object.create({ a: 1 }, { b: { value: 1, enumerable: true } }) }),
      /inherited.*at value\.error/,
    );
    await assert.rejects(x.job.signal("x", changing), /at value\.count/);
  });

  test("a store that a handler enters does not reach the next message", async (t) => {
    const queue = `tenants${process.pid}`;
    await api("POST", "apply", `queues: [{name: ${queue}}]`);
    await parley.sendBatch(queue, [{ body: "a" }, { body: "b" }, { body: "c" }]);
    const tenant = new AsyncLocalStorage();
    const seen: unknown[] = [];
    const handle = ({ body }: { body: unknown }) => {
      seen.push(tenant.getStore());
      tenant.enterWith(body);
    };
    const worker = tenant.run("none", () => parley.work(queue, handle, { ...quiet, concurrency: 2 }));
    t.after(() => worker.close());
    await until(() => seen.length === 3);
    assert.deepEqual(seen, ["none", "none", "none"]);
  });

  test("each attempt at a step has its caller's store, and keeps its own to itself", async (t) => {
    const tenant = new AsyncLocalStorage();
    const seen: unknown[] = [];
    const body = ({ attempt }: { attempt: number }) => {
      seen.push(tenant.getStore());
      tenant.enterWith("leaked");
      assert.equal(attempt, 2);
    };
    const x = await start(t, async (w) => {
      await tenant.run("a", () => w.step("a", body));
      await w.step("none", body);
    });
    await x.job.result();
    assert.deepEqual(seen, ["a", "a", undefined, undefined]);
  });

  test("a step is in the trace context of its own delivery, unless its caller has set one", async (t) => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager());
    propagation.setGlobalPropagator(new W3CTraceContextPropagator());
    let deliveries = 0;
    const client = new Client({
      async fetch(url, init) {
        const response = await fetch(url, init);
        if (!`${url}`.includes("/tasks?")) return response;
        const tasks = (await response.json()) as { items: { traceparent: string }[] };
        for (const task of tasks.items) task.traceparent = `00-${"a".repeat(32)}-${String(++deliveries).padStart(16, "0")}-01`;
        return Response.json(tasks);
      },
    });
    const key = createContextKey("own");
    const definition = async (w: Workflow) => {
      await w.signal("go");
      const own = await context.with(context.active().setValue(key, "own"), () => w.step("own", () => context.active().getValue(key)));
      return [own, await w.step("span", () => Number(trace.getSpanContext(context.active())?.spanId))];
    };
    const x = await start(t, definition, { client });
    await x.becomes("waiting");
    await x.job.signal("go");
    assert.deepEqual(await x.job.result(), ["own", 2]);
  });

  test("tracing is suppressed for a worker's polls and settlements, and not for its handler", async (t) => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager());
    const suppressed: Record<string, boolean> = {};
    const client = new Client({
      fetch(url, init) {
        suppressed[new URL(`${url}`).pathname.replace(/.*\//, "")] = isTracingSuppressed(context.active());
        return fetch(url, init);
      },
    });
    const x = await start(t, undefined);
    const worker = client.work(x.queue, () => isTracingSuppressed(context.active()), quiet);
    assert.equal(await x.job.result(), false);
    await worker.close();
    assert.deepEqual(suppressed, { receive: true, settle: true, worker: true });
  });

  test("parallel steps are each in the span that the host names", async (t) => {
    context.setGlobalContextManager(new AsyncLocalStorageContextManager());
    propagation.setGlobalPropagator(new W3CTraceContextPropagator());
    const client = intercepting(async (send) => {
      const task = (await (await send()).json()) as { steps?: { call: number; traceparent: string }[] };
      for (const step of task.steps ?? []) step.traceparent = `00-${"a".repeat(32)}-${String(step.call).padStart(16, "0")}-01`;
      return Response.json(task);
    });
    const span = () => Number(trace.getSpanContext(context.active())?.spanId);
    const x = await start(t, (w: Workflow) => Promise.all([w.step("a", span), w.step("b", span)]), { client });
    assert.deepEqual(await x.job.result(), [1, 2]);
  });

  test("a step whose reply is forbidden is reported as CapabilityDenied", async (t) => {
    const failures: { kind: string; reason: string }[] = [];
    const client = intercepting(async (send, body) => {
      const { result } = JSON.parse(body);
      if (result?.failure) failures.push(result.failure);
      if (!result?.effects?.length) return send();
      return Response.json({ type: "urn:parley:error:Forbidden", code: "Forbidden", status: 403, detail: "no scope" }, { status: 403 });
    });
    await start(t, (w, out) => w.step("s", (s) => s.send(out, 1), { attempts: 1 }), { client });
    await until(() => failures.length > 0);
    assert.deepEqual([failures[0]?.kind, failures[0]?.reason], ["error", "CapabilityDenied"]);
  });

  test("a client without its settings fails at its first call", async (t) => {
    const source = `import { Client } from "parley-client";
      const client = new Client();
      await client.send("q", 1).catch((error) => console.log("send:", error.message));`;
    const program = launch(t, deploy(t, source), { PARLEY_URL: undefined, PARLEY_TOKEN: undefined });
    await program.exited;
    assert.match(program.printed, /^send: pass url or set PARLEY_URL/);
  });

  test("with PARLEY_DEV=1, a small bigint in the result of a job or a workflow gets a warning", async (t) => {
    for (const method of ["work", "workflow"]) {
      const x = await start(t, undefined);
      const source = `import { Client } from "parley-client"; new Client().${method}(process.env.QUEUE, async () => ({ gas: 1n }));`;
      const program = launch(t, deploy(t, source), { QUEUE: x.queue, PARLEY_DEV: "1" });
      assert.deepEqual(await x.job.result(), { gas: 1 });
      await program.stop();
      assert.match(program.printed, /result: the bigint at value\.gas arrives as a number/);
    }
  });

  const careless = `import { randomUUID } from "node:crypto"; import { Client } from "parley-client"; const real = Date; class Paid { cents = 1 }
    const worker = new Client().workflow(process.env.QUEUE, async (w) => {
      randomUUID();
      crypto.randomUUID();
      Date.now();
      new Date();
      Math.random();
      try {
        await w.step("fine", () => [randomUUID(), Date.now(), "} finally {", 2n ** 60n]); w.uuid(); new Date(w.now());
      } finally {
        await w.step("unlock", () => {});
      }
      await w.step("pay", () => new Paid());
      await w.step("gas", () => ({ fees: [{ gas: 21000n }, { gas: 1n }] }));
      return (await w.step("real", () => Date === real)) && Date.now() === w.now();
    });`;
  const warnings = ["js:3: .*w.uuid", "js:11: .*w.undo", 'step "pay": its Paid', 'step "gas": .*value.fees.0..gas.*string.*BigInt'];
  for (const PARLEY_DEV of ["1", ""]) {
    test(`with PARLEY_DEV=${PARLEY_DEV}, careless code ${PARLEY_DEV ? "gets warnings" : "gets none"}`, async (t) => {
      const x = await start(t, undefined);
      const program = launch(t, deploy(t, careless), { QUEUE: x.queue, PARLEY_DEV });
      assert.equal(await x.job.result(), true);
      await program.stop();
      assert.match(program.printed, new RegExp(`^${PARLEY_DEV && warnings.map((each) => `parley: .*${each}.*\n`).join("")}$`));
    });
  }
});
