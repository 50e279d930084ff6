// Lets the AWS SDK take a Blob or a web stream as a body, gives downloads the methods of a web stream, and keeps it off node:http2.
import { LENGTH } from "../../runtime/pieces";
import { bridge } from "../bridge";
import { addWebMethods, isBlob, isWebStream, toNodeStream } from "./streams";

type Members = Record<string, unknown>;
type Handler = (args: { input: Members }) => Promise<{ output?: Members }>;
type Transport = { metadata?: { handlerProtocol?: string }; configProvider?: unknown };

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

// The SDK would tell each instance to upgrade a Node that it does not run on.
bridge.helper("environment").env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED ??= "true";

const adapted = new WeakSet<object>();

export function adapt(__Client: { prototype: Client } | undefined, NodeHttpHandler: new (options: unknown) => Transport): void {
  if (!__Client || adapted.has(__Client)) return;
  adapted.add(__Client);
  const { send } = __Client.prototype;
  __Client.prototype.send = function (...args) {
    if (!adapted.has(this)) this.middlewareStack.add(middleware, { step: "initialize", priority: "high" });
    adapted.add(this);
    // Clients such as those of Kinesis and Bedrock default to HTTP/2. Which protocol is spoken is up to the host.
    const transport = this.config.requestHandler;
    if (transport?.metadata?.handlerProtocol === "h2") this.config.requestHandler = new NodeHttpHandler(async () => transport.configProvider);
    return send.apply(this, args);
  };
}
