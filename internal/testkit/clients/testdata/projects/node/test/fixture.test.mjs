import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { startDev } from "parley-client/testing";

const DAY = 86_400_000;

test("a jump waits for a step in flight, and keeps the result of its job", async (t) => {
  const [dev, other] = await Promise.all([startDev(), startDev()]);
  t.after(() => Promise.all([dev.close(), other.close()]));
  assert.notEqual(dev.url, other.url);
  let attempts = 0;
  const job = await dev.startJob("shop", null);
  dev.workflow("shop", (w) => w.step("slow", () => sleep(300, ++attempts)));
  await dev.advance(30 * DAY);
  assert.deepEqual([(await job.state()).result, attempts], [1, 1]);
});

test("a webhook's delivery can be peeked at", async (t) => {
  writeFileSync("hook.yaml", "queues: [{name: q}]\nwebhooks: [{name: gh, provider: github, secret: 'env:KEY', queue: q}]");
  const dev = await startDev({ config: "hook.yaml", env: { KEY: "a secret" } });
  t.after(() => dev.close());
  await dev.deliverWebhook("gh", { pad: "x".repeat(100_000) }, { id: "d1", event: "push" });
  const [message] = await dev.peek("q");
  assert.deepEqual([message.message_id, message.properties.event, await dev.peek("q/$DeadLetterQueue")], ["d1", "push", []]);
  await dev.deliverWebhook("gh", Buffer.from('{"b":2}'), { event: "push" });
  assert.equal((await dev.peek("q"))[1].body, '{"b":2}');
  await assert.rejects(dev.deliverWebhook("typo", ""), /no webhook "typo"/);
  await assert.rejects(dev.peek("typo"), /typo/);
});

test("mistakes are named", async (t) => {
  writeFileSync("bad.yaml", "queus: []");
  await assert.rejects(startDev({ config: "bad.yaml" }), /unknown key "queus"/);
  const dev = await createRequire(import.meta.url)("parley-client/testing").startDev();
  t.after(() => dev.close());
  await dev.work("typo", () => {}, { onError() {} }).done.catch(() => {});
  await assert.rejects(dev.advance(0), /typo/);
  process.env.PARLEY_BINARY = "./missing";
  await assert.rejects(startDev(), /put it on PATH/).finally(() => delete process.env.PARLEY_BINARY);
});

test("the broker ends with a killed test", async () => {
  const program = 'import("parley-client/testing").then((m) => m.startDev()).then((dev) => console.log(dev.url))';
  const child = spawn(process.execPath, ["-e", program]);
  const url = String(await once(child.stdout, "data")).trim();
  await fetch(url);
  child.kill("SIGKILL");
  while (await fetch(url).catch(() => false)) await sleep(20);
});
