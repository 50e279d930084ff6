// The recipe of docs/reference/clients.md, in the Next.js app in shop.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "parley-client";

const next = "node_modules/next/dist/bin/next";
const env = { ...process.env, NEXT_TELEMETRY_DISABLED: "1" };

function start(t, variables) {
  const server = spawn(process.execPath, [next, "start", "shop", "-H", "127.0.0.1", "-p", "0"], { env: { ...env, ...variables } });
  t.after(() => server.kill("SIGKILL"));
  let printed = "";
  for (const stream of [server.stdout, server.stderr]) stream.on("data", (text) => (printed += text));
  return {
    async prints(pattern) {
      while (!pattern.test(printed)) {
        assert.equal(server.exitCode, null, printed);
        await delay(20, undefined, { signal: t.signal });
      }
      return pattern.exec(printed)[0];
    },
    stop: () => server.kill() && once(server, "exit"),
  };
}

test("it builds without the client's settings, and drains on SIGTERM", { timeout: 300_000 }, async (t) => {
  execFileSync(process.execPath, [next, "build", "shop"], { env: { ...env, PARLEY_URL: undefined, PARLEY_TOKEN: undefined } });
  const server = start(t, { NEXT_MANUAL_SIG_HANDLE: "true" });
  const url = await server.prints(/http:\/\/127\.0\.0\.1:\d+/);
  const id = await (await fetch(`${url}/orders`, { method: "POST" })).text();
  await server.prints(/charging/);
  await server.stop();

  // The next server only replays the step, if the first has reported it.
  await start(t, {}).prints(/start it with NEXT_MANUAL_SIG_HANDLE=true/);
  assert.deepEqual(await new Client().job("next", id).result({ timeout: 20_000 }), [true, true]);
});
