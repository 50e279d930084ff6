// Lets the AWS SDK take a Blob or a web stream as a body, gives downloads the methods of a web stream, and keeps it off node:http2.
import { LENGTH } from "../../runtime/pieces";
import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";
import { addWebMethods, isBlob, isWebStream, toNodeStream } from "./streams";

type Members = Record<string, unknown>;
type Handler = (args: { input: Members }) => Promise<{ output?: Members }>;
type Exchange = (args: { request: { path: string; headers: Members } }) => Promise<{ response: Members }>;

interface Transport {
  metadata?: { handlerProtocol?: string };
  configProvider?: Promise<Members>;
  config?: Members;
}

interface Client {
  config: { requestHandler?: Transport };
  middlewareStack: { add(middleware: unknown, options: object): void };
  send(...args: unknown[]): unknown;
}

const middleware = (next: Handler): Handler => (args) => {
  let { input } = args;
  for (const name in input) {
    const value = input[name];
    const length = isBlob(value) ? value.size : Object(value)[LENGTH];
    if (length !== undefined) input = { ...input, ContentLength: input.ContentLength ?? length };
    if (isBlob(value) || isWebStream(value)) input = { ...input, [name]: toNodeStream(value) };
  }
  return next({ ...args, input }).then((result) => {
    for (const name in result.output) addWebMethods(result.output[name]);
    return result;
  });
};

/**
 * For a transport such as FetchHttpHandler. With fetch, the key a/../b would name the object b, and an object that is stored with a
 * Content-Encoding would arrive decompressed and fail its checksum.
 */
const aroundFetch = (next: Exchange): Exchange => async (args) => {
  const { request } = args;
  if (/\/\.\.?(?:\/|$)/.test(request.path)) throw unsupported("A key with the segment . or .., which fetch would remove,", "remove the client's requestHandler");
  request.headers["accept-encoding"] ??= "identity, *;q=0";
  const result = await next(args);
  const { body } = result.response;
  if (isBlob(body) || isWebStream(body)) result.response.body = toNodeStream(body);
  return result;
};

const usesFetch = (transport: object | null): boolean => transport !== null && (transport.constructor?.name === "FetchHttpHandler" || usesFetch(Object.getPrototypeOf(transport)));

function prepare({ config: { requestHandler: transport = {} }, middlewareStack }: Client): void {
  middlewareStack.add(middleware, { step: "initialize", priority: "high" });
  if (usesFetch(transport)) middlewareStack.add(aroundFetch, { step: "deserialize", priority: "low" });
  // The build for browsers throws after requestTimeout, where that for Node only logs a warning.
  else if (!transport.config) transport.configProvider &&= transport.configProvider.then((given) => ({ ...given, throwOnRequestTimeout: given?.throwOnRequestTimeout ?? true }));
}

// The SDK would tell each instance to upgrade a Node that it does not run on.
bridge.helper("environment").env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= "true";

const adapted = new WeakSet<object>();

export function adapt(__Client: { prototype: Client } | undefined, NodeHttpHandler: new (options: unknown) => Transport): void {
  if (!__Client || adapted.has(__Client)) return;
  adapted.add(__Client);
  const { send } = __Client.prototype;
  __Client.prototype.send = function (...args) {
    if (!adapted.has(this)) prepare(this);
    adapted.add(this);
    // Clients such as those of Kinesis and Bedrock default to HTTP/2. Which protocol is spoken is up to the host.
    const transport = this.config.requestHandler;
    if (transport?.metadata?.handlerProtocol === "h2") this.config.requestHandler = new NodeHttpHandler(async () => transport.configProvider);
    return send.apply(this, args);
  };
}
