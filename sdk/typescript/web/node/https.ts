// The client of node:https.
import { SecureAgent as Agent, type AnyAgent } from "../http/agent";
import { ClientRequest } from "../http/request";
import { optionsOf } from "../http/target";
import { withAbsent } from "./absent";

export { Agent };

export const globalAgent: AnyAgent = Reflect.construct(Agent, [{ keepAlive: true }]);

export function request(...args: unknown[]): ClientRequest {
  return new ClientRequest({ ...optionsOf(args), _defaultAgent: https.globalAgent }, args.findLast((each) => typeof each === "function"));
}

export const get = (...args: unknown[]) => request(...args).end();

const https = { Agent, get, globalAgent, request };

export default withAbsent("https", https, "a webhook to receive requests");
