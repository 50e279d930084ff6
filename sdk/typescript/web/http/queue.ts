// Makes requests wait for their turn, as an agent's maxSockets and maxTotalSockets ask.
import { bridge } from "../bridge";
import type { ClientRequest } from "./request";

interface Limits {
  maxSockets: number;
  maxTotalSockets: number;
}

interface Entry {
  request: ClientRequest;
  origin: string;
  connect(): void;
}

interface Queue {
  attempt: number;
  open: Entry[];
  waiting: Entry[];
}

const queues = new WeakMap<Limits, Queue>();

/** The host closes the calls of an attempt when that ends, and their requests are not told. */
function queueOf(agent: Limits): Queue {
  const attempt = bridge.telemetry.currentAttempt();
  if (queues.get(agent)?.attempt !== attempt) queues.set(agent, { attempt, open: [], waiting: [] });
  return queues.get(agent) as Queue;
}

function connectIfRoom(agent: Limits, { open }: Queue, entry: Entry): boolean {
  const isFull = open.length >= agent.maxTotalSockets || open.filter(({ origin }) => origin === entry.origin).length >= agent.maxSockets;
  if (isFull) return false;
  open.push(entry);
  try {
    entry.connect();
  } catch (error) {
    entry.request.close(error);
  }
  return true;
}

export function inTurn(agent: Limits, request: ClientRequest, origin: string, connect: () => void): void {
  if (request.destroyed) return;
  const queue = queueOf(agent);
  const { currentScope, within } = bridge.telemetry;
  const scope = currentScope();
  const entry = { request, origin, connect: () => within(scope, connect) };
  const leave = () => {
    queue.open = queue.open.filter((other) => other !== entry);
    queue.waiting = queue.waiting.filter((other) => other !== entry);
    const next = queue.waiting.findIndex((other) => connectIfRoom(agent, queue, other));
    if (next >= 0) queue.waiting.splice(next, 1);
  };
  request.onFree = () => queueMicrotask(leave);
  if (!connectIfRoom(agent, queue, entry)) queue.waiting.push(entry);
}
