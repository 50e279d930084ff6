// Makes the swarm test's calls with the Node client. Arguments: the port for orders, the URL that runs attempts, and queues to work on.
import { createServer } from "node:http";
import { Client, DeadLetter, ParleyError } from "parley-client";

const [port, attemptURL, ...queues] = process.argv.slice(2);
const client = new Client({ timeout: 6000 });

const bodyOf = (m) => Buffer.from(m.Body, "base64");

function optionsOf(m) {
  const options = { id: m.MessageID, sessionId: m.SessionID, type: m.Type, properties: m.Properties, delay: m.Delay / 1e6, priority: m.Priority };
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value));
}

function call(order) {
  const key = { idempotencyKey: order.Key };
  if (order.Call === "cancel") return client.job(order.Queue, order.Job).cancel();
  if (order.Call === "signal") return client.job(order.Queue, order.Job).signal(order.Signal, order.Value, key);
  if (order.Call === "send") return client.sendBatch(order.Queue, order.Messages.map((m) => ({ body: bodyOf(m), ...optionsOf(m) })), key);
  const [m] = order.Messages;
  if (order.Signal) return client.startAndSignalJob(order.Queue, JSON.parse(bodyOf(m)), order.Signal, order.Value, { ...optionsOf(m), ...key });
  return client.startJob(order.Queue, bodyOf(m), { ...optionsOf(m), ...key });
}

async function handle(message) {
  const response = await fetch(attemptURL, { method: "POST", body: message.bytes });
  const text = await response.text();
  if (response.status === 410) throw new DeadLetter("Rejected", "on purpose");
  if (!response.ok) throw new Error(text);
  return JSON.parse(text);
}

for (const queue of queues) client.work(queue, handle, 2);

createServer(async (request, response) => {
  let answer = {};
  try {
    await call(JSON.parse(Buffer.concat(await request.toArray()).toString()));
  } catch (error) {
    const isParleys = error instanceof ParleyError;
    response.statusCode = isParleys ? error.status || 504 : 400;
    answer = { code: isParleys ? error.code : error.name, detail: error.message };
  }
  response.end(JSON.stringify(answer));
}).listen(Number(port), "127.0.0.1", () => console.log("ready"));
