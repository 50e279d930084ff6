// The Node side of the scenarios in internal/testkit/clients, which describes the orders and events.
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { CompositePropagator, W3CBaggagePropagator, W3CTraceContextPropagator } from "@opentelemetry/core";
import { Client, DeadLetter, enqueue, type Message, ParleyError, Postpone, verifyPush, type Worker } from "parley-client";

// biome-ignore lint/suspicious/noExplicitAny: orders are untyped JSON
type Order = any;

context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
propagation.setGlobalPropagator(new CompositePropagator({ propagators: [new W3CTraceContextPropagator(), new W3CBaggagePropagator()] }));

function emit(line: object): void {
  const tag = function (this: Order, key: string, value: unknown) {
    if (this[key] instanceof Uint8Array) return { $bytes: Buffer.from(this[key]).toString("base64") };
    return typeof value === "bigint" ? { $int: String(value) } : value;
  };
  console.log(JSON.stringify(line, tag));
}

function untag(_: string, value: Order): unknown {
  if (value?.$bytes !== undefined) return Buffer.from(value.$bytes, "base64");
  return value?.$int !== undefined ? BigInt(value.$int) : value;
}

function camelCase(options: object = {}): Order {
  const entries = Object.entries(options).map(([name, value]) => [
    name.replace(/_(.)/g, (_, letter) => letter.toUpperCase()),
    name === "scheduled_time" ? new Date(value) : value,
  ]);
  return Object.fromEntries(entries);
}

const seen = new Set<string>();

async function handle({ queue, ms: defaultMs = 0 }: Order, message: Message): Promise<unknown> {
  const { body, id, sessionId, properties, attempt, signal, progress } = message;
  const span = trace.getSpanContext(context.active());
  const ids = { trace_id: span?.traceId ?? "", span_id: span?.spanId };
  emit({ queue, event: "started", id, session_id: sessionId, body, properties, attempt, ...ids });
  const ms = Number(properties.ms ?? defaultMs);
  const isNew = !seen.has(queue + id);
  seen.add(queue + id);
  try {
    switch (properties.do) {
      case "crash":
        return process.kill(process.pid, "SIGKILL");
      case "throw":
        throw new Error("no luck: größe \ud800");
      case "decline":
        throw Object.assign(new Error("no funds", { cause: new Error("below zero") }), { name: "CardError", code: "declined", left: 2 });
      case "dead-letter":
        throw new DeadLetter("Hopeless", "it will never work", { properties: { line: 7n, field: "größe" } });
      case "mislabel":
        throw new DeadLetter("Hopeless", "why", { properties: { "parley.mine": 1 } });
      case "postpone":
        if (Number(properties["parley.postponements"] ?? 0) < 2) throw new Postpone(ms, "busy");
        return body;
      case "block":
        await sleep(1);
        for (const end = Date.now() + ms; Date.now() < end;) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
        return body;
      case "ignore":
        await sleep(ms);
        return body;
      case "bad-result":
        return () => {};
      case "large-result":
        return "x".repeat(Number(properties.size));
      case "output":
        for (const half of String(body).split("")) message.output(half);
        if (isNew) throw new Postpone(1, "busy");
        return body;
      case "progress":
        progress({ step: 1 });
        await sleep(ms, undefined, { signal }).catch(() => {});
        progress({ step: 2 });
        return body;
      default:
        if (ms > 0 && isNew) await sleep(ms, undefined, { signal }).catch(() => {});
        return body;
    }
  } finally {
    emit({ queue, event: signal.aborted ? "interrupted" : "finished", id });
  }
}

const workers = new Map<string, Worker>();

async function perform(order: Order): Promise<unknown> {
  const { op, queue, body, name } = order;
  const client = new Client(order.client);
  const options = camelCase(order.options);
  const job = () => client.job(queue, name, order.uid);
  switch (op) {
    case "send":
      return client.send(queue, body, options);
    case "at_once": {
      const store = (each: Order) =>
        each.op === "send"
          ? client.send(queue, each.body, camelCase(each.options))
          : client.startJob(queue, each.body, camelCase(each.options));
      const settled = await Promise.allSettled(body.map(store));
      return settled.map((one) => (one.status === "fulfilled" ? "stored" : one.reason.code));
    }
    case "send_batch":
      return client.sendBatch(queue, body.map(camelCase), options);
    case "start_job":
      return client.startJob(queue, body, options);
    case "start_and_signal":
      return client.startAndSignalJob(queue, 1, order.signal, body, { id: name });
    case "result":
      return job().result(options);
    case "signal":
      return job().signal(order.signal, body, options);
    case "cancel":
      return job().cancel();
    case "output": {
      const events = [];
      for await (const event of job().output(options)) events.push(event);
      return events;
    }
    case "watch":
      for await (const { status, progress } of job().watch()) emit({ queue, event: "state", status, body: progress });
      return null;
    case "set_schedule":
      return client.setSchedule(name, queue, body, options);
    case "cancel_scheduled":
      return client.cancelScheduled(queue, body);
    case "delete_schedule":
      return client.deleteSchedule(name);
    case "verify":
      return verifyPush(name, order.headers, body);
    case "enqueue": {
      const connection = new (await import("pg")).default.Client(order.database);
      await connection.connect();
      await connection.query("BEGIN");
      await enqueue(connection, queue, body, options);
      await connection.query(name);
      return connection.end();
    }
    case "work": {
      const onError = (error: unknown) => emit({ queue, event: "error", body: String(error) });
      const worker = client.work(queue, (message) => handle(order, message), { ...options, onError });
      workers.set(queue, worker);
      return worker.done;
    }
    case "stop":
      return workers.get(queue)?.close();
  }
  throw new Error(`unknown op ${op}`);
}

createInterface({ input: process.stdin }).on("line", (line) => {
  const order = JSON.parse(line, untag);
  context
    .with(propagation.extract(context.active(), order), () => perform(order))
    .then(
      (value) => emit({ reply: order.number, body: value ?? null }),
      (error) => {
        const code = error instanceof ParleyError ? error.code : "Rejected";
        emit({ reply: order.number, code, body: String(error), idempotency_key: error.idempotencyKey });
      },
    );
});
