// Sends single messages from many callers at once, with Parley's client or BullMQ, in the steps of bullmq.mjs.
import { createInterface } from 'node:readline';

const [host, port, count, callers, body, method, token, name] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();

async function openBullMQ() {
  const { Queue } = await import('bullmq');
  const queue = new Queue('measured', { connection: { host, port: Number(port) } });
  await queue.waitUntilReady();
  return { send: () => queue.add('measured', { body }), isComplete: async () => (await queue.getWaitingCount()) === Number(count) };
}

// The Go side counts Parley's messages.
async function openParley() {
  const { Client } = await import('parley-client');
  const parley = new Client({ url: `http://${host}:${port}`, token });
  return { send: () => parley[method](name, { body }) };
}

const { send, isComplete } = await (method === 'add' ? openBullMQ() : openParley());
console.log('ready');
await lines.next();

let left = Number(count);
await Promise.all(Array.from({ length: Number(callers) }, async () => { while (left-- > 0) await send(); }));
console.log('done');
await lines.next();
if (isComplete && !(await isComplete())) throw new Error('jobs are missing');
console.log('verified');
process.exit(0);
