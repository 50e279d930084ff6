// The client of node:http. A plugin has no server.
import { Agent } from "../http/agent";
import { validateHeaderName, validateHeaderValue } from "../http/headers";
import { IncomingMessage, STATUS_CODES } from "../http/incoming";
import { OutgoingMessage } from "../http/outgoing";
import { ClientRequest } from "../http/request";
import { globalAgent, optionsOf } from "../http/target";
import { withAbsent } from "./absent";

export { Agent, ClientRequest, globalAgent, IncomingMessage, OutgoingMessage, STATUS_CODES, validateHeaderName, validateHeaderValue };

export const METHODS = `ACL BIND CHECKOUT CONNECT COPY DELETE GET HEAD LINK LOCK M-SEARCH MERGE MKACTIVITY MKCALENDAR MKCOL MOVE NOTIFY OPTIONS PATCH POST
  PROPFIND PROPPATCH PURGE PUT QUERY REBIND REPORT SEARCH SOURCE SUBSCRIBE TRACE UNBIND UNLINK UNLOCK UNSUBSCRIBE`.match(/\S+/g);

export const maxHeaderSize = 16384;

export function request(...args: unknown[]): ClientRequest {
  return new ClientRequest({ ...optionsOf(args), _defaultAgent: http.globalAgent }, args.findLast((each) => typeof each === "function"));
}

export const get = (...args: unknown[]) => request(...args).end();

const http = { Agent, ClientRequest, get, globalAgent, IncomingMessage, maxHeaderSize, METHODS, OutgoingMessage, request, STATUS_CODES, validateHeaderName, validateHeaderValue };

export default withAbsent("http", http, "a webhook to receive requests");
