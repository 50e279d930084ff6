// Gives the AWS SDK's clients the middleware of aws-bodies.ts, and keeps them off node:http2.
import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";
import { aroundRetries, convertBodies, type Encoding, type Handler, type Members, paceEncoder, receiveBody, sendBody, withReasonOf } from "./aws-bodies";
import { followRedirects } from "./aws-redirects";
import { isBlob, isWebStream, toNodeStream } from "./streams";

interface Transport {
  metadata?: { handlerProtocol?: string };
  configProvider?: Promise<Members>;
  config?: Members;
}

interface TransportClass {
  new (options: unknown): Transport;
  create?(instanceOrOptions?: Members): Transport;
}

interface Client {
  config: Encoding & { requestHandler?: Transport };
  middlewareStack: { add(middleware: unknown, options: object): void };
  /** With a callback, it returns nothing. */
  send(...args: unknown[]): Promise<Members> | undefined;
}

/**
 * For a transport such as FetchHttpHandler. With fetch, the key a/../b would name the object b, and an object that is stored with a
 * Content-Encoding would arrive decompressed and fail its checksum.
 */
const aroundFetch = (next: Handler): Handler => async (args) => {
  const { request } = args;
  if (/\/\.\.?(?:\/|$)/.test(request.path)) throw unsupported("A key with the segment . or .., which fetch would remove,", "remove the client's requestHandler");
  request.headers["accept-encoding"] ??= "identity, *;q=0";
  const result = await next(args);
  const { body } = result.response;
  if (isBlob(body) || isWebStream(body)) result.response.body = toNodeStream(body);
  return result;
};

const usesFetch = (transport: object | null): boolean => transport !== null && (transport.constructor?.name === "FetchHttpHandler" || usesFetch(Object.getPrototypeOf(transport)));

function prepare({ config, middlewareStack }: Client): void {
  const { requestHandler: transport = {} } = config;
  const isForFetch = usesFetch(transport);
  const isForNode = !isForFetch && transport.configProvider !== undefined;
  paceEncoder(config);
  middlewareStack.add(convertBodies, { step: "initialize", priority: "high" });
  middlewareStack.add(aroundRetries, { step: "build", priority: "low" });
  if (isForNode) middlewareStack.add(followRedirects, { step: "deserialize", priority: "low" });
  middlewareStack.add((next: Handler) => sendBody(receiveBody(next)), { step: "deserialize", priority: "low" });
  if (isForFetch) middlewareStack.add(aroundFetch, { step: "deserialize", priority: "low" });
  // The build for browsers throws after requestTimeout, where that for Node only logs a warning.
  else if (!transport.config) transport.configProvider &&= transport.configProvider.then((given) => ({ ...given, throwOnRequestTimeout: given?.throwOnRequestTimeout ?? true }));
}

// The SDK would tell each instance to upgrade a Node that it does not run on.
bridge.helper("environment").env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= "true";

const adapted = new WeakSet<object>();

/** A client makes its transport with create, and those for Node would ignore the options for fetch. */
function honorOptionsOfFetch(NodeHandler: TransportClass, FetchHttpHandler: TransportClass): void {
  const { create } = NodeHandler;
  if (!create || adapted.has(NodeHandler)) return;
  adapted.add(NodeHandler);
  NodeHandler.create = (given) => {
    const isForFetch = !given?.handle && (given?.requestInit || given?.customFetch || given?.cache);
    return isForFetch ? new FetchHttpHandler(given) : create.call(NodeHandler, given);
  };
}

export function adapt(__Client: { prototype: Client } | undefined, { NodeHttpHandler, NodeHttp2Handler }: Record<string, TransportClass>, FetchHttpHandler: TransportClass): void {
  for (const NodeHandler of [NodeHttpHandler, NodeHttp2Handler]) honorOptionsOfFetch(NodeHandler, FetchHttpHandler);
  if (!__Client || adapted.has(__Client)) return;
  adapted.add(__Client);
  const { send } = __Client.prototype;
  __Client.prototype.send = function (...args) {
    if (!adapted.has(this)) prepare(this);
    adapted.add(this);
    // Clients such as those of Kinesis and Bedrock default to HTTP/2. Which protocol is spoken is up to the host.
    const transport = this.config.requestHandler;
    if (transport?.metadata?.handlerProtocol === "h2") this.config.requestHandler = new NodeHttpHandler(async () => transport.configProvider);
    const answer = send.apply(this, args);
    const { abortSignal } = Object(args[1]);
    return answer && abortSignal?.addEventListener ? withReasonOf(abortSignal, answer) : answer;
  };
}
