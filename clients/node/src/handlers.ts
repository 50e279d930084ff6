import { Postpone } from "./errors.js";
import type { Message } from "./message.js";

/** As a method, it also accepts a function that declares a narrower body, which each type of a queue may have. */
type TypedHandler<Body> = { handle(message: Message<Body>): unknown }["handle"];

/** One function for all messages of a queue, or one for each message type. "DEFAULT" gets those without a type, and "*" all others. */
export type Handlers<Body = unknown> = ((message: Message<Body>) => unknown) | Record<string, TypedHandler<Body>>;

const minDelay = 200;
const firstSpread = 1000;
const maxSpread = 60_000;
const spreadGrowth = 1.05;

/** It grows slowly, since a message may meet the wrong worker many times by chance. */
function handoverDelay(message: Message): number {
  const postponements = Number(message.properties["parley.postponements"]) || 0;
  const spread = Math.min(firstSpread * spreadGrowth ** postponements, maxSpread);
  return minDelay + Math.round(Math.random() * spread);
}

/** Returns one handler for all types. It leaves a message that has no handler here to other workers. */
export function handlerOf(handlers: Handlers): (message: Message) => unknown {
  if (typeof handlers === "function") return handlers;
  const byType = new Map(Object.entries(handlers ?? {}));
  if (byType.size === 0 || Array.isArray(handlers) || [...byType.values()].some((each) => typeof each !== "function")) {
    throw new TypeError("the handler must be a function, or an object with one for each message type, such as { resize, email }");
  }
  const remedy = `start a worker for it, or send one of these types: ${[...byType.keys()].sort().join(", ")}`;
  return (message) => {
    const handler = byType.get(message.type) ?? byType.get("*");
    if (handler) return handler(message);
    throw new Postpone(handoverDelay(message), `UnknownMessageType: no handler for the message type "${message.type}"; ${remedy}`);
  };
}
