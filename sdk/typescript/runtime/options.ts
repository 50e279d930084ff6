// The options of fetch and Request, other than the headers and the body.
import type { Content } from "./body";
import { isToken } from "./fields";
import { unsupported } from "./unsupported";

export function methodOf(given: unknown, content: Content): string {
  const method = given === undefined ? "GET" : `${given}`.toUpperCase();
  if (method === "GET" || method === "HEAD") {
    if (content !== null) throw new TypeError(`a ${method} request cannot have a body`);
  } else if (method !== "POST" && (!isToken(method) || method === "CONNECT" || method === "TRACE" || method === "TRACK")) {
    throw new TypeError(`fetch cannot use the method ${JSON.stringify(method)}`);
  }
  return method;
}

function checkChoice(name: string, value: string, choices: string): void {
  if (!choices.split(", ").includes(value)) throw new TypeError(`the option ${name} must be one of ${choices}`);
}

/** Throws for an invalid option, and for one that Node would act on and a plugin cannot. */
export function checkOptions({ redirect, cache, credentials, mode, signal, integrity, referrer, dispatcher }: RequestInit & { dispatcher?: unknown }): void {
  if (redirect !== undefined) checkChoice("redirect", redirect, "follow, manual, error");
  if (cache !== undefined) checkChoice("cache", cache, "default, no-store, reload, no-cache, force-cache, only-if-cached");
  if (credentials !== undefined) checkChoice("credentials", credentials, "omit, same-origin, include");
  if (mode !== undefined) checkChoice("mode", mode, "cors, no-cors, same-origin");
  if (signal != null && typeof signal.aborted !== "boolean") throw new TypeError("the option signal must be an AbortSignal");
  if (cache === "only-if-cached") throw unsupported('The cache mode "only-if-cached"', "there is no HTTP cache, so remove the option");
  if (integrity) throw unsupported("The fetch option integrity", "check the body with crypto.subtle.digest");
  if (referrer && referrer !== "about:client") throw unsupported("The fetch option referrer", "set the header Referer");
  if (dispatcher) throw unsupported("The fetch option dispatcher", "the host's config file sets proxies and certificates");
}
