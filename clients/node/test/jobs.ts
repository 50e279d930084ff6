// Starts the jobs of the workflow tests.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Client, type Workflow, type WorkflowOptions } from "parley-client";

export const parley = new Client();
export const quiet = { onError() {}, handleSignals: false };
let queues = 0;

export async function api(method: string, path: string, body: string | null = null) {
  const headers = { authorization: `Bearer ${process.env.PARLEY_TOKEN}` };
  for (;;) {
    const response = await fetch(`${process.env.PARLEY_URL}/v1/${path}`, { method, headers, body });
    const text = await response.text();
    // A host applies one document at a time, and turns away those that wait too long on a busy machine.
    if (response.status !== 503 || JSON.parse(text).code !== "Overloaded") {
      assert.ok(response.ok, text);
      return JSON.parse(text);
    }
    await delay(Number(response.headers.get("retry-after")) * 1000);
  }
}

export async function until(condition: () => unknown): Promise<void> {
  while (!(await condition())) await delay(20);
}

export type Definition = (w: Workflow, out: string) => unknown;

/** Starts one job on a new queue. Its input is the name of a plain queue. Without a definition, no worker runs yet. */
export async function start(
  t: TestContext,
  definition: Definition | undefined,
  options: WorkflowOptions & { client?: Client; settings?: string } = {},
) {
  const { client = parley, settings = "", ...rest } = options;
  const queue = `flows${process.pid}-${++queues}`;
  const out = `${queue}-out`;
  await api(
    "POST",
    "apply",
    `queues: [{name: ${queue}, jobs: {}, max_delivery_count: 3, retry: {initial: 1ms, max: 2ms}, ${settings}}, {name: ${out}}]`,
  );
  const serve = (code: Definition, own: WorkflowOptions = rest) => {
    const worker = client.workflow(queue, code, { ...quiet, ...own });
    t.after(() => worker.close());
    return worker;
  };
  const job = await parley.startJob(queue, out, { id: "j" });
  const show = () => api("GET", `queues/${queue}/jobs/j`);
  return {
    queue,
    job,
    serve,
    show,
    worker: definition ? serve(definition) : { close: async () => {} },
    becomes: (status: string) => until(async () => (await show()).status === status),
    retry: () => api("POST", `queues/${queue}/jobs/j/retry`),
    sent: async () => (await api("GET", `queues/${out}/messages`)).items.map((m: { body: string }) => m.body),
  };
}

/** A client whose replies to tasks go through intercept. */
export function intercepting(intercept: (send: () => Promise<Response>, body: string) => Promise<Response>): Client {
  return new Client({
    fetch: (url, init) => (`${url}`.includes("/tasks/") ? intercept(() => fetch(url, init), `${init?.body}`) : fetch(url, init)),
  });
}
