// The agents. The host pools connections, so they only pass options on and limit how many calls are open.
// A request takes Node's path through their methods: a subclass that tunnels through a proxy then fails where it opens its socket, and is not bypassed.
import { EventEmitter } from "../node/events";
import { inTurn } from "./queue";
import type { ClientRequest } from "./request";
import { type Options, Socket } from "./socket";

export type AnyAgent = InstanceType<typeof EventEmitter>;
type Created = (error: unknown, socket?: unknown) => void;

/** A function, as on Node, so that it can be called without new. */
export function Agent(this: AnyAgent, given?: Options): AnyAgent {
  if (!(this instanceof Agent)) return Reflect.construct(Agent, [given]);
  const options = { ...given };
  const { keepAlive = false, keepAliveMsecs = 1000, maxFreeSockets = 256, maxTotalSockets = Number.POSITIVE_INFINITY, scheduling = "lifo" } = options;
  const pool = { keepAlive, keepAliveMsecs, maxSockets: options.maxSockets || Number.POSITIVE_INFINITY, maxFreeSockets, maxTotalSockets, scheduling };
  EventEmitter.call(this);
  return Object.assign(this, pool, { defaultPort: 80, protocol: "http:", options, requests: {}, sockets: {}, freeSockets: {}, totalSocketCount: 0 });
}

Agent.defaultMaxSockets = Number.POSITIVE_INFINITY;

Object.assign(Object.setPrototypeOf(Agent.prototype, EventEmitter.prototype), {
  addRequest(this: AnyAgent, request: ClientRequest, options: Options) {
    const timeout = options.timeout ?? this.options.timeout;
    const connect = () => this.createSocket(request, { ...options, ...this.options, timeout }, (error: unknown, socket: unknown) => request.onSocket(socket, error));
    if (Math.min(this.maxSockets, this.maxTotalSockets) < Number.POSITIVE_INFINITY) inTurn(this, request, `${options.host}:${options.port}`, connect);
    else connect();
  },

  createSocket(this: AnyAgent, _: ClientRequest, options: Options, created: Created) {
    const socket = this.createConnection(options, created);
    if (socket) created(null, socket);
  },

  createConnection: (options: Options) => new Socket(options, false),
  getName: ({ host = "localhost", port = "", localAddress = "" }: Options = {}) => `${host}:${port}:${localAddress}`,
  keepSocketAlive: () => true,
  reuseSocket() {},
  removeSocket() {},
  destroy() {},
});

export function SecureAgent(this: AnyAgent, options?: Options): AnyAgent {
  if (!(this instanceof SecureAgent)) return Reflect.construct(SecureAgent, [options]);
  return Object.assign(Agent.call(this, options), { defaultPort: 443, protocol: "https:" });
}

Object.setPrototypeOf(SecureAgent.prototype, Agent.prototype).createConnection = (options: Options) => new Socket(options, true);
Object.setPrototypeOf(SecureAgent, Agent);
