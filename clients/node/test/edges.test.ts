// What only Node can get wrong. TestClients in internal/testkit/clients runs it against a host with the queues edges, edge-jobs and short-locks.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { getEventListeners, once } from "node:events";
import { test } from "node:test";
import { inspect } from "node:util";
import { build } from "esbuild";
import { Client, enqueue, ParleyError } from "parley-client";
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
  const logged = new Promise((resolve) => t.mock.method(console, "error", (_: string, error: unknown) => resolve(error)));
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
