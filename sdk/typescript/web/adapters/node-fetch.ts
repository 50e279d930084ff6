// Lets node-fetch take the global Request and the web's bodies.
import { LENGTH } from "../../runtime/pieces";
import { acceptsGzip, type Decompression, withReader } from "../http/reader";
import { unsent } from "./form-data";
import { fetch, Request } from "./globals";
import { bodyOf, checkedClasses, correctReaders, isWebBody } from "./node-fetch-bodies";
import { adaptDownload, checkUnread, failTogether, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

/** A spread would lose the getters of a Request that serves as the options. */
function withOptions(init: Untyped, changed: object): Untyped {
  const holderOf = (name: PropertyKey) => (name in changed ? changed : Object(init));
  return new Proxy(changed, { get: (_, name) => holderOf(name)[name], has: (_, name) => name in holderOf(name) });
}

const toGlobalRequest = ({ url, method, headers, body, redirect, signal }: Untyped) => new Request(url, { method, headers, body, redirect, signal });

/** `usesFetch` is set if the plugin chose the build for browsers. */
export function adapt(nodeFetch: Untyped, classes: Untyped, { usesFetch }: Record<string, boolean>): Untyped {
  const { Headers: NodeHeaders, Request: NodeRequest, Response: NodeResponse } = classes;

  async function viaGlobalFetch(input: Untyped, init?: RequestInit) {
    const { body, status, statusText, headers, url, redirected } = await fetch(input instanceof NodeRequest ? toGlobalRequest(input) : input, init);
    return new NodeResponse(body && toNodeStream(body), { status, statusText, headers: [...headers], url, counter: Number(redirected) });
  }

  async function viaHttp(input: Untyped, init?: Untyped) {
    const headers = new NodeHeaders(init?.headers ?? input?.headers);
    const decompresses = (init?.compress ?? input?.compress) !== false && acceptsGzip(headers.get("Accept-Encoding"));
    const decompression: Decompression | undefined = decompresses ? {} : undefined;
    const given = init?.agent || input?.agent;
    const agent = typeof given === "function" ? (url: URL) => withReader(given(url), { decompression }) : withReader(given, { decompression });
    const body = unsent(bodyOf(input, init));
    if (typeof body?.pipe === "function") {
      checkUnread(body, "the request");
      failTogether(body);
      const length = headers.has("Content-Length") || body.getBoundary ? undefined : body[LENGTH];
      if (length !== undefined) headers.set("Content-Length", `${length}`);
    }
    const response = await nodeFetch(input, withOptions(init, { agent, body, headers }));
    if (decompression?.encoding) response.headers.set("Content-Encoding", decompression.encoding); // only now, or it would decompress the body again
    return response;
  }

  async function adapted(input: Untyped, init?: RequestInit) {
    const isOfWeb = input instanceof Request || isWebBody(init?.body) || `${input}`.startsWith("data:");
    const response = await (usesFetch || isOfWeb ? viaGlobalFetch : viaHttp)(input, init);
    adaptDownload(response.body);
    return response;
  }

  correctReaders(classes);
  return Object.assign(adapted, nodeFetch, checkedClasses(classes), { default: adapted });
}
