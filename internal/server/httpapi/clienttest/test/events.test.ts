import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { EventSource } from "eventsource";
import { authorization, env, ok, parley, url } from "./parley.js";

/** A port below the range from which the kernel chooses, so that no other program is given it while its server starts or restarts. */
async function freePort(): Promise<number> {
  const port = 11_000 + Math.floor(Math.random() * 21_000); // browsers and fetch refuse 10080
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "EADDRINUSE") return freePort();
    throw error;
  }
  await once(server.close(), "close");
  return port;
}

/** Starts nginx as a proxy with its default buffering. It is one process, so killing it cuts every connection. */
function startNginx(dir: string, port: number, upstream: string): ChildProcess {
  const temp = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${dir};`).join(" ");
  writeFileSync(
    join(dir, "nginx.conf"),
    `daemon off; master_process off; pid nginx.pid; events {}
     http { access_log off; ${temp} server { listen 127.0.0.1:${port}; location / { proxy_pass ${upstream}; } } }`,
  );
  return spawn("nginx", ["-p", dir, "-c", "nginx.conf", "-e", "stderr"], { stdio: "inherit" });
}

test("an EventSource behind nginx misses and repeats no event across reconnects and hosts", { timeout: 120_000 }, async (t) => {
  const dir = mkdtempSync(join(tmpdir(), "nginx-"));
  const port = await freePort();
  let nginx = startNginx(dir, port, url);
  const source = new EventSource(`http://127.0.0.1:${port}/v1/events/stream?type=message_deleted`, {
    fetch: (input, init) => fetch(input, { ...init, headers: { ...init.headers, authorization } }),
  });
  t.after(() => {
    source.close();
    nginx.kill("SIGKILL");
    rmSync(dir, { recursive: true });
  });
  const next = (type: string) => new Promise((resolve) => source.addEventListener(type, resolve, { once: true }));
  const seen: number[] = [];
  source.addEventListener("message", (e) => seen.push(JSON.parse(e.data).sequence_number));

  const caused: number[] = [];
  const cause = async (n: number) => {
    const queue = "stream";
    for (let i = 0; i < n; i++) {
      const { sequence_number } = await ok(parley.POST("/v1/queues/{queue}/messages", { params: { path: { queue } }, body: "" }));
      await ok(parley.DELETE("/v1/queues/{queue}/messages/{sequence_number}", { params: { path: { queue, sequence_number } } }));
      caused.push(sequence_number);
    }
  };

  // The first cut comes before any event, when the client has only the id of the ready event.
  await next("ready");
  for (const upstream of [env("API_OTHER_URL"), url, env("API_OTHER_URL"), url]) {
    nginx.kill("SIGKILL");
    await once(nginx, "exit");
    await cause(20); // while the client is cut off
    const reconnected = next("ready");
    nginx = startNginx(dir, port, upstream);
    await reconnected;
    await cause(20); // while it catches up
  }
  while (seen.at(-1) !== caused.at(-1)) {
    await next("message");
  }
  assert.deepEqual(seen, caused);
});
