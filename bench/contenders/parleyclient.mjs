// Drains a Parley queue with the Node client, in the steps of bullmq.mjs. The queue is already filled.
import { createInterface } from 'node:readline';
import { Client } from 'parley-client';

const [host, port, count, , , token, queue] = process.argv.slice(2);
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const parley = new Client({ url: `http://${host}:${port}`, token });
console.log('ready');
await lines.next();

let handled = 0;
const onError = (error) => {
  console.error(String(error));
  process.exit(1);
};
const worker = parley.work(queue, async () => { if (++handled === Number(count)) void worker.close(); }, { onError });
await worker.done; // which waits for the last settlement
console.log('done');
await lines.next();
if (handled !== Number(count)) onError(`${handled} messages were handled`);
console.log('verified');
process.exit(0);
