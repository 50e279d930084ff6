// Works out where a request goes, and rejects what the host would send otherwise than it was written.
import { unsupported } from "../../runtime/unsupported";
import { urlToHttpOptions } from "../node/url-options";
import { Agent, type AnyAgent } from "./agent";
import { coded } from "./errors";
import type { HeaderTable } from "./headers";
import type { Options, Socket } from "./socket";

const USE_THE_PROXY = "for a proxy, set host.outbound.proxy";

export const globalAgent: AnyAgent = Reflect.construct(Agent, [{ keepAlive: true }]);

const isUrl = (value: Options | undefined) => Boolean(value?.href && value.protocol && value.auth === undefined && value.path === undefined);

/** Merges the arguments of request: a URL, options, or both. */
export function optionsOf([first, second]: unknown[]): Options {
  const url = typeof first === "string" ? new URL(first) : (first as Options);
  const options = { _defaultAgent: globalAgent, ...(isUrl(url) ? urlToHttpOptions(url as URL) : url), ...(typeof second === "object" && second) } as Options;
  for (const name of ["hostname", "host", "method"]) {
    if (typeof (options[name] ?? "") !== "string") throw coded(new TypeError(`The "options.${name}" property must be of type string`), "ERR_INVALID_ARG_TYPE");
  }
  return options;
}

export function agentOf({ agent, protocol, _defaultAgent }: Options): AnyAgent {
  const chosen = agent || _defaultAgent;
  if (typeof chosen.addRequest !== "function") throw coded(new TypeError('The "options.agent" property must be an Agent, undefined or false'), "ERR_INVALID_ARG_TYPE");
  const [given, expected] = [protocol || _defaultAgent.protocol, chosen.protocol || _defaultAgent.protocol];
  // A proxy's agent guesses its protocol from Node's stack frames. It fails later, with a better error.
  const isPlain = chosen.createSocket === Agent.prototype.createSocket;
  if (isPlain && given !== expected) throw coded(new TypeError(`Protocol "${given}" not supported. Expected "${expected}"`), "ERR_INVALID_PROTOCOL");
  return chosen;
}

export function authorityOf(host: string, port: number | string, defaultPort: number): string {
  const name = host.indexOf(":") !== host.lastIndexOf(":") && host[0] !== "[" ? `[${host}]` : host;
  return Number(port) === defaultPort ? name : `${name}:${port}`;
}

/** Returns the URL for the host. */
export function checkTarget({ host, remotePort, encrypted }: Socket, method: string, target: string, fields: HeaderTable): string {
  // These would make the host read another name from the URL.
  if (/[\s/?#@\\]/.test(host)) throw coded(new Error(`getaddrinfo ENOTFOUND ${host}`), "ENOTFOUND");
  if (method === "CONNECT" || fields.upgrade) throw unsupported(fields.upgrade ? "The header Upgrade" : "The method CONNECT", "a plugin cannot open a socket, so run that work in a Node worker");
  const authority = authorityOf(host, remotePort, encrypted ? 443 : 80);
  const origin = `${encrypted ? "https" : "http"}://${authority}`;
  const path = target.startsWith(`${origin}/`) ? target.slice(origin.length) : target; // only a URL of another origin asks for a proxy
  if (path[0] !== "/" && path[0] !== "?") throw unsupported("A request path that does not begin with /", USE_THE_PROXY);
  const named = fields.host ? `${fields.host[1]}` : authority;
  // Some clients leave the port out, and others name the default one.
  if (named !== authority && named.replace(/:\d+$/, "").toLowerCase() !== authority.replace(/:\d+$/, "").toLowerCase()) {
    throw unsupported("A Host header that names another host than the URL", `remove it; ${USE_THE_PROXY}`);
  }
  return `${origin}${path.replaceAll("#", "%23")}`;
}
