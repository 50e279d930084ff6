// Starts what the browser tests run against: a real Redis, and `parley serve` with the console on its API listener.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

/** Tries to leave every HTML context. If it ever does, the page gets an <xss> element. */
export const MARKUP = `"'></textarea><xss a=1>`;

export const API_KEY = "sk-test-4242424242";

/** The Go tests' cache, which already has the native code of the TypeScript engine. */
const SHARED_CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), ".cache"), "parley-tests");

const CONFIG = `
host:
  api: {listen: "127.0.0.1:0"}
  console: {trace_url: "https://traces.example/trace/{trace_id}"}
  cache: cache
queues:
  - {name: orders}
  - {name: payments}
  - {name: refunds}
  - {name: audit}
  - {name: inventory, retention: on}
  - {name: workstations}
  - {name: reports, jobs: {}}
services:
  - {name: //shop/Inventory, queue: inventory, contracts: [DEFAULT]}
  - {name: //shop/Workstation, queue: workstations}
topics:
  - name: sales
    subscriptions:
      - {name: large, forward_to: orders, rules: [{name: amount, sql: "amount > 100"}]}
schedules:
  - {name: nightly, cron: "0 2 * * *", queue: orders}
plugins:
  - {name: shop, source: commits.wasm, queue: orders}
  - {name: auditor, source: commits.wasm, queue: audit}
  - {name: stock, source: fails.wasm, queue: inventory}
`;

/** Returns the smallest plugin: its handler returns `status`. `label` only changes its digest. */
function plugin(status, label) {
  const text = (s) => [s.length, ...Buffer.from(s)];
  const section = (id, ...body) => [id, body.length, ...body];
  return Buffer.from([
    ...Buffer.from("\0asm\x01\0\0\0"),
    ...section(1, 1, 0x60, 0, 1, 0x7f), // one type: () -> i32
    ...section(3, 1, 0), // one function
    ...section(5, 1, 0, 1), // one page of memory
    ...section(7, 2, ...text("memory"), 2, 0, ...text("parley_handle"), 0, 0),
    ...section(10, 1, 4, 0, 0x41, status, 0x0b), // i32.const status
    ...section(0, ...text(label)),
  ]);
}

export async function eventually(what, check, timeout = 60_000) {
  for (const deadline = Date.now() + timeout; Date.now() < deadline; await sleep(100)) {
    const result = await check();
    if (result) return result;
  }
  throw new Error(`timed out waiting for ${what}`);
}

/** A port below the range from which the kernel chooses, so that no other program is given it while its server starts or restarts. */
export async function freePort() {
  const port = 11_000 + Math.floor(Math.random() * 21_000); // browsers and fetch refuse 10080
  const server = createServer().listen(port, "127.0.0.1");
  try {
    await once(server, "listening");
  } catch (error) {
    if (error.code === "EADDRINUSE") return freePort();
    throw error;
  }
  await once(server.close(), "close");
  return port;
}

export class Stack {
  #dir = mkdtempSync(join(tmpdir(), "parley-console-"));
  #children = new Set();
  #binary = process.env.PARLEY_BINARY;
  #env;
  #redisPort;
  #redis;
  #stopPostgres;

  async start() {
    if (!this.#binary) throw new Error("PARLEY_BINARY must name the parley command: run make test-console");
    this.#redisPort = await freePort();
    this.#env = { PATH: process.env.PATH, HOME: this.#dir, PARLEY_REDIS: `redis://127.0.0.1:${this.#redisPort}`, OTEL_TRACES_SAMPLER: "always_on" };
    await this.startRedis();
    const files = { "parley.yaml": CONFIG, "commits.wasm": plugin(0, "v1"), "canary.wasm": plugin(0, "v2"), "fails.wasm": plugin(1, "v1") };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(this.#dir, name), content);
    [, this.url] = await this.#spawn(this.#binary, ["serve", "-f", "parley.yaml", "--log-format", "json"], /"api":"([^"]+)"/).match;
  }

  /** Starts a second host with the TypeScript plugin in the folder billing, whose currency service is at `ratesURL`. */
  async serveBilling(ratesURL) {
    writeFileSync(join(this.#dir, "key"), API_KEY);
    const queue = { name: "invoices", max_delivery_count: 2, retry: { initial: "10ms" } };
    await this.#servePlugin("billing", queue, { config: { rates: ratesURL }, capabilities: [`http:${ratesURL}`], secrets: { API_KEY: "file:key" } });
  }

  /** Starts a host with the workflow in the folder checkout, whose ledger is at `ledgerURL`. */
  async serveCheckout(ledgerURL) {
    const queue = { name: "checkouts", jobs: {}, max_delivery_count: 1 };
    await this.#servePlugin("checkout", queue, { config: { ledger: ledgerURL }, capabilities: [`http:${ledgerURL}`] });
  }

  /** Starts a host without plugins whose console has these settings, and returns its URL. The file client-secret has `secret`. */
  async serveConsole(port, settings, secret) {
    writeFileSync(join(this.#dir, "client-secret"), `${secret}\n`);
    writeFileSync(join(this.#dir, "console.yaml"), JSON.stringify({ name: "console", host: { api: { listen: `127.0.0.1:${port}` }, console: settings } }));
    const [, url] = await this.#spawn(this.#binary, ["serve", "-f", "console.yaml", "--log-format", "json"], /"api":"([^"]+)"/).match;
    return url;
  }

  /** Starts PostgreSQL, and a host whose queue purchases keeps its finished jobs there. Returns that host's URL. */
  async serveHistory() {
    writeFileSync(join(this.#dir, "database-url"), await this.#startPostgres());
    const config = {
      name: "history",
      host: { api: { listen: "127.0.0.1:0" }, lease: "2s" },
      databases: [{ name: "shop", url: "file:database-url", horizon: "4s" }],
      queues: [
        { name: "purchases", jobs: { retention: "1s", history: { database: "shop" } } },
        { name: "claims", retention: true, archive: true, archive_database: "shop", on_dead_letter: "end" },
      ],
      services: [{ name: "//shop/Claims", queue: "claims", contracts: ["DEFAULT"] }],
    };
    writeFileSync(join(this.#dir, "history.yaml"), JSON.stringify(config));
    this.parley("database", "migrate", "-f", "history.yaml");
    const [, url] = await this.#spawn(this.#binary, ["serve", "-f", "history.yaml", "--log-format", "json"], /"api":"([^"]+)"/).match;
    this.historyUrl = url;
    return url;
  }

  /** Starts a host with the plugin in the folder ledger, on the database of serveHistory. */
  async serveLedger() {
    const databases = [{ name: "shop", url: "file:database-url" }];
    await this.#servePlugin("ledger", { name: "entries", jobs: {} }, { capabilities: ["database:shop"] }, { databases });
  }

  /** Starts a host with default sampling, whose plugin in the folder quotes serves the service Quotes and the job queue tenders. */
  async serveQuotes() {
    const queues = [{ name: "quotes" }, { name: "tenders", jobs: {} }];
    const services = [
      { name: "Quotes", queue: "quotes", contracts: ["DEFAULT"] },
      { name: "Buyers", queue: "quotes" },
    ];
    const plugins = queues.map(({ name }) => ({ name, source: "quotes.wasm", queue: name, capabilities: ["service:Quotes"] }));
    delete this.#env.OTEL_TRACES_SAMPLER;
    await this.#servePlugin("quotes", queues[0], {}, { queues, services, plugins });
  }

  async #startPostgres() {
    const initdb = execFileSync("sh", ["-c", "command -v initdb || ls /usr/lib/postgresql/*/bin/initdb | tail -1"], { encoding: "utf8" }).trim();
    const dir = mkdtempSync(join(tmpdir(), "parley-postgres-"));
    chmodSync(dir, 0o777);
    const user = process.getuid() === 0 ? { uid: 65534, gid: 65534 } : {}; // PostgreSQL does not run as root
    const run = (program, ...args) => execFileSync(join(dirname(initdb), program), ["-D", "data", ...args], { cwd: dir, stdio: "ignore", ...user });
    const port = await freePort();
    run("initdb", "--username=postgres", "--auth=trust", "--no-sync", "--encoding=UTF8", "--locale=C");
    run("pg_ctl", "start", "-o", `-p ${port} -h 127.0.0.1 -k '' -F`);
    this.#stopPostgres = () => {
      run("pg_ctl", "stop", "-m", "immediate");
      rmSync(dir, { recursive: true, force: true });
    };
    return `postgres://postgres@127.0.0.1:${port}/postgres`;
  }

  async #servePlugin(name, queue, settings, more = {}) {
    // The build keeps this process's environment, to find its engine in the user's cache.
    execFileSync(this.#binary, ["plugin", "build", join(import.meta.dirname, name), "--out", join(this.#dir, `${name}.wasm`)], { stdio: "pipe" });
    const config = { name, host: { cache: SHARED_CACHE }, queues: [queue], plugins: [{ name, source: `${name}.wasm`, queue: queue.name, ...settings }] };
    writeFileSync(join(this.#dir, `${name}.yaml`), JSON.stringify({ ...config, ...more }));
    await this.#spawn(this.#binary, ["serve", "-f", `${name}.yaml`, "-o", "json"], /"status":"ready"/).match;
  }

  /** Starts a process, and resolves `match` once its output matches `ready`. */
  #spawn(command, args, ready) {
    const child = spawn(command, args, { cwd: this.#dir, env: this.#env, stdio: ["ignore", "pipe", "pipe"] });
    this.#children.add(child);
    child.on("close", () => this.#children.delete(child));
    let output = "";
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
    const match = eventually(`${command} to start`, () => {
      if (!this.#children.has(child)) throw new Error(`it exited with ${child.exitCode ?? child.signalCode}`);
      return output.match(ready);
    }).catch((cause) => {
      throw new Error(`${command} did not start: ${output}`, { cause });
    });
    return { child, match };
  }

  async startRedis() {
    const args = ["--port", this.#redisPort, "--bind", "127.0.0.1", "--appendonly", "yes", "--save", ""];
    const { child, match } = this.#spawn("redis-server", args, /Ready to accept connections/);
    this.#redis = child;
    await match;
  }

  async stopRedis() {
    this.#redis.kill();
    await once(this.#redis, "close");
  }

  /** Starts `parley console`, and returns its login link. */
  async localConsole() {
    const [link] = await this.#spawn(this.#binary, ["console", "--port", "0"], /http:\S+(?=\n)/).match;
    return link;
  }

  /** Runs a parley command, and returns its JSON lines. */
  parley(...args) {
    const output = execFileSync(this.#binary, [...args, "-o", "json"], { cwd: this.#dir, env: this.#env, encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
    return output.split("\n").filter(Boolean).map(JSON.parse);
  }

  queue(name) {
    return this.parley("queue", "show", name)[0];
  }

  deadLetter(queue, count, reason, description, ...sendFlags) {
    this.parley("send", queue, "--count", String(count), ...sendFlags);
    this.parley("receive", queue, "--max", String(count), "--settle", "dead-letter", "--reason", reason, "--description", description);
  }

  async stop() {
    await Promise.all([...this.#children].map((child) => child.kill("SIGKILL") && once(child, "close")));
    this.#stopPostgres?.();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
