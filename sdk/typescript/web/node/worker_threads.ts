// What the main thread sees of node:worker_threads. A plugin cannot start another.
import { withAbsent } from "./absent";

export const isMainThread = true;
export const parentPort = null;
export const threadId = 0;
export const workerData = null;

// build/globals.mjs defines them for a bundle with this file.
export const { BroadcastChannel, MessageChannel, MessagePort } = globalThis;

export default withAbsent("worker_threads", { BroadcastChannel, isMainThread, MessageChannel, MessagePort, parentPort, threadId, workerData }, "the package's synchronous API");
