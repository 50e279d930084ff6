// What only Node can get wrong. TestClients in internal/testkit/clients runs it against a host that has its queues.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { inspect } from "node:util";
import { build } from "esbuild";
import { Client, enqueue, type Message, ParleyError, Postpone } from "parley-client";
import pg from "pg";

const parley = new Client();

function nextBody(client: Client): Promise<unknown> {
  return new Promise((resolve) => {
    const worker = client.work("edges", ({ body }) => void worker.close().then(() => resolve(body)));
  });
}

test("bodies are typed by queue", async () => {
  const typed = new Client<{ edges: { to: string }; "edge-jobs": number }>();
  const _neverCalled = async () => {
    // @ts-expect-error: a number is no address
    await typed.send("edges", { to: 1 });
    // @ts-expect-error: there is no such queue
    await typed.send("edgy", { to: "a" });
    // @ts-expect-error: a job has no session
    await typed.startJob("edge-jobs", 1, { sessionId: "s" });
  };
  const job = await typed.startJob<string>("edge-jobs", 1.5);
  const worker = typed.work("edge-jobs", ({ body }) => body.toFixed(2));
  assert.equal((await job.result()).length, 4);
  await worker.close();
});

test("workers share a queue, each for its own types", async (t) => {
  const types = Array.from({ length: 40 }, (_, i) => (i % 2 ? "double" : "constructor"));
  const jobs = await Promise.all(types.map((type, i) => parley.startJob("one-try", i, { type })));
  const workers = [parley.work("one-try", { double: ({ body }: Message<number>) => 2 * body })];
  t.after(() => Promise.all(workers.map((worker) => worker.close())));
  let error: string | undefined;
  while (!error) error = (await jobs[0]?.state())?.error?.message;
  assert.match(error, /no handler for the message type "constructor".*: double/);
  assert.equal((await jobs[0]?.state())?.error?.code, "UnknownMessageType");
  workers.push(parley.work("one-try", { constructor: ({ body }: Message) => body }));
  assert.deepEqual(
    await Promise.all(jobs.map((job) => job.result())),
    types.map((type, i) => (type === "double" ? 2 * i : i)),
  );
});

test("JobCancelled has the job's warnings", async () => {
  const resultWith = (warnings?: string[]) => {
    const client = new Client({ fetch: async () => Response.json({ id: "a", uid: "1-a", status: "cancelled", warnings }) });
    return client.job("edge-jobs", "a").result();
  };
  await assert.rejects(resultWith(["before its start"]), { code: "JobCancelled", message: /was cancelled: before its start$/ });
  await assert.rejects(resultWith(), { code: "JobCancelled", message: /was cancelled$/ });
});

test("a table has entries for no type and for the rest", async () => {
  const jobs = [await parley.startJob("one-try", null), await parley.startJob("one-try", null, { type: "other" })];
  const worker = parley.work("one-try", { DEFAULT: () => "none", "*": ({ type }) => type });
  assert.deepEqual(await Promise.all(jobs.map((job) => job.result())).finally(() => worker.close()), ["none", "other"]);
  for (const table of [{}, [() => {}], { a: 1 }, null]) assert.throws(() => parley.work("one-try", table as never), /each message type/);
});

test("large integers are told from text and from fractions", async () => {
  const body = [
    "9007199254740993",
    'a\\": 9007199254740993',
    2n ** 63n,
    -(2n ** 53n),
    2 ** 53 - 1,
    1.2345678901234567,
    1e21,
    { n: [2n ** 80n] },
  ];
  await parley.send("edges", body);
  assert.deepEqual(await nextBody(parley), body);
});

test("a large number stays a number", async () => {
  const numbers = { f: 1e20, negative: -(2 ** 53), exact: 2 ** 63 + 2048, big: 2n ** 62n };
  const job = await parley.startJob("one-try", numbers, { properties: numbers });
  const worker = parley.work("one-try", ({ body, properties: { f, negative, exact, big } }) => [body, { f, negative, exact, big }]);
  assert.deepEqual(await job.result().finally(() => worker.close()), [numbers, numbers]);
});

async function failureOf(handler: Parameters<Client["work"]>[1]): Promise<string> {
  const job = await parley.startJob("one-try", null);
  const worker = parley.work("one-try", handler, { onError: () => {} });
  const text = await job.result().then(() => "no failure", String);
  await worker.close();
  return text;
}

test("a value that JSON would lose is rejected", async () => {
  for (const [value, want] of [
    [{ a: [new Error("lost")] }, /an Error .*a\[0\]/],
    [{ a: new Uint8Array(1) }, /base64/],
    [{ a: Promise.resolve() }, /await it/],
    [new Map([[1, 2]]), /a Map .*Object.fromEntries/],
    [new Set([1]), /a Set .*array/],
    [Number.NaN, /NaN .*null or a string/],
    [-1 / 0, /-Infinity .*null or a string/],
    [new Date("never"), /Invalid Date .*null or a string/],
  ] as const) {
    await assert.rejects(parley.send("edges", { nested: [value] }), want);
    await assert.rejects(parley.job("edge-jobs", "any").signal("go", value), want);
    assert.match(await failureOf(() => value), want);
    assert.match(await failureOf(({ progress }) => progress(value)), want);
  }
});

test("a job's error has a message that is an object", async () => {
  const declined = Object.assign(new Error(), { message: { code: "E42" } });
  assert.match(await failureOf(() => Promise.reject(declined)), /Error: \{"code":"E42"\}/);
});

test("a job's error has the inner errors of an AggregateError", async () => {
  const all = new AggregateError([new RangeError("first"), new Error("second", { cause: new AggregateError(["third"]) })], "all failed");
  all.errors.push(all);
  assert.match(await failureOf(() => Promise.reject(all)), /all failed \(RangeError: first; Error: second \(AggregateError \(third\)\)/);
});

test("errors name the limit, and their code once", async () => {
  assert.match(await failureOf(() => "x".repeat(2000)), /has failed: JobDataSizeExceeded: (?!.*(ParleyError|JobDataSizeExceeded))\w/);
  assert.throws(() => new Postpone(1e15), /delay must be at most 292 years/);
  await assert.rejects(parley.send("edges", 1, { timeToLive: 1e21 }), /timeToLive must be at most 292 years/);
});

test("a stopping worker does not receive the message that it releases", async () => {
  const job = await parley.startJob("released", null);
  const worker = parley.work(
    "released",
    async ({ signal }) => {
      setTimeout(() => worker.close(), 100); // while the next poll is open
      await once(signal, "abort");
    },
    { concurrency: 2, drainTimeout: 0 },
  );
  await worker.done;
  assert.equal((await job.state()).attempts, 1);
});

test("mistakes are rejected before any request", async () => {
  assert.throws(() => new Client({ url: "localhost:8080" }), /PARLEY_URL/);
  assert.throws(() => new Client({ token: "" }), /PARLEY_TOKEN/);
  assert.throws(() => parley.work("edges", () => {}, 0), /concurrency/);
  await assert.rejects(parley.send("edges", undefined), /use null/);
  await assert.rejects(parley.send("edges", Promise.resolve(1)), /await it/);
  await assert.rejects(enqueue(new pg.Pool(), "edges", 1), /pool\.connect/);
  assert.doesNotMatch(inspect(parley, { depth: 9, showHidden: true }), /parley_/);
});

test("many workers and calls leave no listeners and cause no warnings", async () => {
  const warnings: Error[] = [];
  process.on("warning", (warning) => warnings.push(warning));
  const before = process.listenerCount("SIGTERM");
  let requests = 0;
  const counted = new Client({
    fetch: (url, init) => {
      requests++;
      return fetch(url, init);
    },
  });
  const workers = Array.from({ length: 12 }, () => counted.work("edge-jobs", ({ body }) => body));
  const { signal } = new AbortController();
  const results = await Promise.all(
    Array.from({ length: 20 }, async (_, i) => (await counted.startJob("edge-jobs", i, { signal })).result({ signal })),
  );
  await Promise.all(workers.map((worker) => worker.close()));
  assert.deepEqual(results, [...Array(20).keys()]);
  assert.ok(requests > 40);
  assert.deepEqual([warnings, process.listenerCount("SIGTERM"), getEventListeners(signal, "abort").length], [[], before, 1]);
});

test("neither a failed worker nor a failing onError causes an unhandled rejection", async (t) => {
  const logged = new Promise((resolve) => t.mock.method(console, "error", (...args: unknown[]) => resolve(args.at(-1))));
  const worker = parley.work("no-such-queue", () => {}, { onError: (error) => Promise.reject(error) });
  assert.ok((await logged) instanceof ParleyError);
  await new Promise((resolve) => setTimeout(resolve, 10));
  await assert.rejects(worker.done, { code: "MessagingEntityNotFound", status: 404 });
});

test("an aborted wait rejects with the signal's reason", async () => {
  const job = await parley.startJob("edge-jobs", 1, { delay: 3_600_000 });
  await assert.rejects(job.result({ signal: AbortSignal.timeout(20) }), { name: "TimeoutError" });
});

test("it bundles for a browser or an edge runtime", async () => {
  const stdin = { contents: 'export * from "parley-client"', resolveDir: "." };
  assert.deepEqual((await build({ stdin, bundle: true, platform: "browser", write: false })).warnings, []);
});

test("a minified bundle keeps its lock while blocked, and ends on SIGTERM although a server is open", async () => {
  const contents = `
    import { Client } from "parley-client";
    require("node:http").createServer().listen(0, "127.0.0.1");
    new Client().work("short-locks", ({ attempt }) => {
      process.kill(process.pid, "SIGTERM");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4000);
      return attempt;
    });`;
  await build({
    stdin: { contents, resolveDir: "." },
    bundle: true,
    minify: true,
    keepNames: true,
    platform: "node",
    outfile: "bundle.cjs",
  });
  const job = await parley.startJob("short-locks", null);
  const [exitCode] = await once(spawn(process.execPath, ["bundle.cjs"], { stdio: "inherit" }), "exit");
  assert.deepEqual([exitCode, (await job.state()).result], [143, 1]);
});

test("requests use the global dispatcher, and a replaced global fetch", async (t) => {
  const job = await parley.startJob("edge-jobs", 1, { delay: 60_000 });
  const dispatched = t.mock.method(Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.1")), "dispatch");
  await job.cancel();
  assert.equal(dispatched.mock.callCount(), 1);

  const original = fetch;
  const replacement = t.mock.fn(original);
  globalThis.fetch = replacement;
  await job.state().finally(() => {
    globalThis.fetch = original;
  });
  assert.equal(replacement.mock.callCount(), 1);
});

test("a failure has the stack traces of its causes and members, and a worker that stops leaves the list", async () => {
  const requests: string[] = [];
  const client = new Client({
    fetch: (url, init) => {
      requests.push(`${init?.method} ${url} ${init?.body}`);
      return fetch(url, init);
    },
  });
  const deepCause = () => new Error("x".repeat(9000));
  const secondMember = () => new Error("second");
  const job = await client.startJob("edge-jobs", 1);
  let attempts = 0;
  const failOnce = () => {
    if (attempts++ === 0) throw new AggregateError([new Error("first", { cause: deepCause() }), secondMember()]);
  };
  const worker = client.work("edge-jobs", failOnce, { onError: () => {} });
  await job.result();
  await worker.close();
  assert.match(requests.join(" "), /Caused by: .*at deepCause.*Error 2 of 2: .*at secondMember/);
  assert.match(requests.at(-1) ?? "", /^DELETE .*edge-jobs\/worker /);
});
