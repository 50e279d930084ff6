import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

/** @import { Dev, DevOptions } from "./testing.js" */

/** @param {object} rest */
function rejectUnknown(rest) {
  for (const name of Object.keys(rest)) throw new TypeError(`unknown option ${name}`);
}

/** @param {unknown} body */
function textOf(body) {
  const given = body instanceof Uint8Array ? new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(body) : body;
  return typeof given === "string" ? given : JSON.stringify(given);
}

/** @param {DevOptions} options */
function startProcess({ config = "parley.yaml", env = {}, mocks = {}, schedules = true, freshDatabases = false, ...rest }) {
  rejectUnknown(rest);
  const args = ["dev", "--fixture", "--api", "127.0.0.1:0", "-f", config, `--no-schedules=${!schedules}`];
  if (freshDatabases) args.push("--fresh-databases");
  for (const [origin, mock] of Object.entries(mocks)) args.push("--mock", `${origin}=${mock}`);
  const child = spawn(process.env.PARLEY_BINARY || "parley", args, { env: { ...process.env, ...env } });
  let lastLog = "";
  createInterface(child.stderr).on("line", (line) => {
    lastLog = line;
    process.stderr.write(`${line}\n`);
  });
  child.stdin.on("error", () => {}); // the end of the process says why
  /** @type {Promise<string>} */
  const ended = new Promise((resolve) => {
    child.on("error", (error) => resolve(`cannot start parley; put it on PATH, or its path in PARLEY_BINARY: ${error.message}`));
    child.on("close", () => resolve(`parley dev has ended: ${lastLog}`));
  });
  const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
  /** @param {string} text */
  async function request(text) {
    child.stdin.write(`${text}\n`);
    const line = await Promise.race([replies.next(), ended]);
    if (typeof line === "string" || line.done) throw new Error(await ended);
    const reply = JSON.parse(line.value);
    if (reply.outcome === "failed") throw new Error(reply.text);
    return reply;
  }
  return {
    request,
    /** @param {number} milliseconds */
    async advance(milliseconds) {
      if (!Number.isFinite(milliseconds)) throw new TypeError(`advance takes a number of milliseconds; got ${milliseconds}`);
      return request(`${Math.ceil(milliseconds)}ms`);
    },
    async close() {
      child.stdin.end();
      await ended;
    },
  };
}

/**
 * @param {DevOptions} options
 * @returns {Promise<Dev>}
 */
export async function startDev(options = {}) {
  const { request, advance, close } = startProcess(options);
  const { api: url, token, database_urls: databaseUrls = {} } = await advance(0).catch((error) => close().then(() => Promise.reject(error)));

  /**
   * @param {string} method
   * @param {string} path
   * @param {unknown} [value]
   * @param {Record<string, string>} [headers]
   */
  async function call(method, path, value, headers) {
    const body = JSON.stringify(value);
    const all = { authorization: `Bearer ${token}`, ...(body && { "content-type": "application/json" }), ...headers };
    const response = await fetch(url + path, { method, body, headers: all });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${text}`);
    return JSON.parse(text);
  }

  /** @type {Dev["startJob"]} */
  async function startJob(queue, input, { type, id, ...rest } = {}) {
    rejectUnknown(rest);
    const jobs = `/v1/queues/${encodeURIComponent(queue)}/jobs`;
    const started = await call("POST", jobs, input, { ...(type && { "parley-message-type": type }), ...(id && { "parley-message-id": id }) });
    /** @param {string} suffix */
    const route = (suffix) => `${jobs}/${encodeURIComponent(started.id)}${suffix}?uid=${encodeURIComponent(started.uid)}`;
    const state = () => advance(0).then(() => call("GET", route("")));
    return {
      id: started.id,
      state,
      signal: async (name, value) => void (await call("POST", route(`/signals/${encodeURIComponent(name)}`), value)),
      cancel: async () => void (await call("POST", route("/cancel"))),
      async result() {
        const { status, result, error, waits_for } = await state();
        if (status !== "completed") throw new Error(`the job is ${status}, not completed: ${error?.message ?? waits_for ?? ""}`);
        return result;
      },
    };
  }

  /** @type {Dev["databaseUrl"]} */
  function databaseUrl(name) {
    if (typeof databaseUrls[name] !== "string") throw new Error(`the config file has no database "${name}"`);
    return databaseUrls[name];
  }

  /** @type {Dev["deliverWebhook"]} */
  async function deliverWebhook(webhook, body, { id, event, ...rest } = {}) {
    rejectUnknown(rest);
    await request(`deliver ${JSON.stringify({ webhook, body: textOf(body), id, event })}`);
  }

  /** @type {Dev["send"]} */
  async function send(queue, body, { type, id, sessionId, properties, ...rest } = {}) {
    rejectUnknown(rest);
    const message = { body: textOf(body), message_type: type, message_id: id, session_id: sessionId, properties };
    await call("POST", `/v1/queues/${encodeURIComponent(queue)}/batch`, { messages: [message] });
  }

  /** @type {Dev["beginDialog"]} */
  async function beginDialog(from, to, contract) {
    /** @param {object} fields */
    const step = (fields) => request(`dialog ${JSON.stringify(fields)}`);
    const handle = (await step({ do: "begin", from, to, contract })).text;
    return {
      handle,
      send: async (type, body) => void (await step({ do: "send", handle, type, body: textOf(body) })),
      receive: async () => (await advance(0).then(() => step({ do: "receive", handle }))).peeked ?? [],
      end: async () => void (await step({ do: "end", handle })),
    };
  }

  /** @type {Dev["peek"]} */
  async function peek(queue) {
    await advance(0);
    return (await request(`peek ${queue}`)).peeked ?? [];
  }

  /** @type {Dev["advance"]} */
  const advanceBy = async (milliseconds) => void (await advance(milliseconds));
  return { url, token, databaseUrl, startJob, deliverWebhook, send, beginDialog, peek, advance: advanceBy, close };
}
