// Gives the AWS SDK's clients the middleware of aws-bodies.ts, and keeps them off node:http2.
import { unsupported } from "../../runtime/unsupported";
import { bridge } from "../bridge";
import { aroundRetries, convertBodies, type Encoding, type Handler, type Members, paceEncoder, receiveBody, sendBody, withReasonOf } from "./aws-bodies";
import { followRedirects } from "./aws-redirects";
import { type ClientClass, hideUnanswered, revealUnanswered, watchRetrySettings } from "./aws-retries";
import { isBlob, isWebStream, toNodeStream } from "./streams";

interface Transport {
  metadata?: { handlerProtocol?: string };
  configProvider?: Promise<Members>;
  config?: Members;
}

interface TransportClass {
  new (options: unknown): Transport;
  create?(instanceOrOptions?: Members | (() => Promise<Members>)): Transport;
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
  request.headers["accept-encoding"] ??= "identity, *;q=0"; // meant for the server; fetch sends it, and decompresses nothing
  const result = await next(args);
  const { body } = result.response;
  if (isBlob(body) || isWebStream(body)) result.response.body = toNodeStream(body);
  return result;
};

const usesFetch = (transport: object | null): boolean => transport !== null && (transport.constructor?.name === "FetchHttpHandler" || usesFetch(Object.getPrototypeOf(transport)));

const aroundTransport = ({ requestHandler: transport = {} }: Client["config"], next: Handler): Handler => async (args) => {
  await transport.configProvider;
  if (usesFetch(transport)) return sendBody(receiveBody(aroundFetch(next)))(args);
  const send = sendBody(receiveBody(next));
  const isForNode = transport.configProvider !== undefined;
  return isForNode ? followRedirects(send)(args) : send(args);
};

/** The SDK would only log a warning, and go on waiting. */
function throwOnRequestTimeout(transport: Transport): void {
  if (!transport.config) transport.configProvider &&= transport.configProvider.then((given) => ({ ...given, throwOnRequestTimeout: given?.throwOnRequestTimeout ?? true }));
}

function prepare(client: Client): void {
  const { config, middlewareStack } = client;
  const { requestHandler: transport = {} } = config;
  paceEncoder(config);
  middlewareStack.add(convertBodies, { step: "initialize", priority: "high" });
  middlewareStack.add((next: Handler) => aroundRetries(revealUnanswered(next)), { step: "build", priority: "low" });
  middlewareStack.add((next: Handler) => hideUnanswered(client, next), { step: "finalizeRequest", priority: "low" });
  middlewareStack.add((next: Handler) => aroundTransport(config, next), { step: "deserialize", priority: "low" });
  throwOnRequestTimeout(transport);
}

// The SDK would tell each instance to upgrade a Node that it does not run on.
bridge.helper("environment").env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= "true";

const adapted = new WeakSet<object>();

/** `Client` is the package's own class, such as S3Client, and `__Client` its base. */
export function adapt({ __Client, Client }: { __Client?: ClientClass & { prototype: Client }; Client?: ClientClass }, NodeHttpHandler: TransportClass): void {
  if (Client && __Client) watchRetrySettings(Client, __Client);
  if (!__Client || adapted.has(__Client)) return;
  adapted.add(__Client);
  const { send } = __Client.prototype;
  __Client.prototype.send = function (...args) {
    if (!adapted.has(this)) prepare(this);
    adapted.add(this);
    // Clients such as those of Kinesis and Bedrock default to HTTP/2. Which protocol is spoken is up to the host.
    const transport = this.config.requestHandler;
    if (transport?.metadata?.handlerProtocol === "h2") {
      const options = async () => (await transport.configProvider) ?? {};
      this.config.requestHandler = NodeHttpHandler.create?.(options) ?? new NodeHttpHandler(options);
    }
    const answer = send.apply(this, args);
    const { abortSignal } = Object(args[1]);
    return answer && abortSignal?.addEventListener ? withReasonOf(abortSignal, answer) : answer;
  };
}
