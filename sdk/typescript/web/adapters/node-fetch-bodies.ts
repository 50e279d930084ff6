// Keeps node-fetch's Request and Response from sending or returning other bytes than they were given.
import { withoutByteOrderMark } from "../../runtime/bom";
import { checkUnread, isAsyncIterable, isBlob, isWebForm, isWebStream, markAsCollected } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

export const isWebBody = (body: unknown) => isWebStream(body) || isWebForm(body) || isBlob(body) || (isAsyncIterable(body) && !Object(body).pipe);

/** In version 3, the body of a Request is a stream even if it was given a text. */
const givenStreams = new WeakSet<object>();

/** The package would tee the stream of a Request, and stall on the half that nobody reads. */
export const bodyOf = (input: Untyped, init: Untyped) => init?.body ?? (givenStreams.has(input?.body) && !input.bodyUsed ? input.body : undefined);

/** Returns the classes that the package's users get. Its own would turn a body that they do not know into text such as [object FormData]. */
export function checkedClasses({ Request, Response }: Untyped) {
  const isVersion2 = "textConverted" in Response.prototype;
  const checked = (Class: Untyped, bodyIn: (args: Untyped[]) => Untyped) =>
    new Proxy(Class, {
      construct(_, args, Subclass) {
        const body = bodyIn(args);
        const isUnknown = isBlob(body) || isWebForm(body) ? isVersion2 : isWebBody(body);
        if (isUnknown) throw new TypeError(`node-fetch's ${Class.name} would turn this body into text: use the global ${Class.name}, or give a Node stream`);
        if (body?.pipe) givenStreams.add(body);
        return Reflect.construct(Class, args, Subclass);
      },
    });
  return { Request: checked(Request, ([, init]) => init?.body), Response: checked(Response, ([body]) => body) };
}

/** The package's Blob would become the text [object Blob] in a global Blob, File or FormData. */
async function blob(this: Response): Promise<Blob> {
  return new Blob([await this.arrayBuffer()], { type: this.headers.get("Content-Type") ?? "" });
}

/** The package's methods would wait for ever or return nothing for a stream that has ended. */
function checkReads({ prototype }: Untyped): void {
  for (const name of ["arrayBuffer", "buffer", "text"] as const) {
    const read = prototype[name];
    prototype[name] = async function () {
      if (!this.bodyUsed) checkUnread(this.body, "the body");
      if (this.body?.isPaused?.()) this.body.resume(); // version 2 would wait for ever
      markAsCollected(this.body);
      return read.call(this);
    };
  }
}

/** Version 2 would keep it in a text, and reject it in JSON. */
function skipByteOrderMark(NodeResponse: Untyped): void {
  const { prototype } = NodeResponse;
  const { json, text } = prototype;
  prototype.text = async function () {
    return withoutByteOrderMark(await text.call(this));
  };
  prototype.json = async function () {
    const decoded = await this.text();
    try {
      return JSON.parse(decoded);
    } catch {
      return json.call(new NodeResponse(decoded, { url: this.url })); // throws the package's own error
    }
  };
}

export function correctReaders({ Request, Response }: Untyped): void {
  if (Response.prototype.blob === blob) return; // one file imports the package, and another requires it
  for (const Class of [Request, Response]) {
    Class.prototype.blob = blob;
    checkReads(Class);
  }
  skipByteOrderMark(Response);
}
