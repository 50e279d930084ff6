// Lets a form of the package form-data take a Blob, and be the body of the global fetch.
import { LENGTH } from "../../runtime/pieces";
import { toBuffer } from "../node/bytes";
import { PassThrough } from "../node/stream";
import { isBlob, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

export function adapt({ prototype }: Untyped): void {
  if (!prototype?.getBoundary || Symbol.asyncIterator in prototype) return;
  const { append } = prototype;

  prototype.append = function (name: string, value: unknown, given?: string | object) {
    const options = typeof given === "string" ? { filename: given } : given;
    if (isBlob(value)) {
      const described = { filename: (value as File).name ?? "blob", contentType: value.type || undefined, knownLength: value.size };
      return append.call(this, name, toNodeStream(value), { ...described, ...options });
    }
    const knownLength = Object(value)[LENGTH];
    return append.call(this, name, value instanceof Uint8Array ? toBuffer(value) : value, knownLength ? { knownLength, ...options } : options);
  };

  const sent = new WeakSet<object>();

  prototype[Symbol.asyncIterator] = function () {
    // A second pipe would never end, so a retry would hang.
    if (sent.has(this)) throw new TypeError("this form has already been sent, and can be read only once; make a new one for each try");
    sent.add(this);
    const stream = new PassThrough();
    this.on("error", (error: unknown) => stream.destroy(error));
    return this.pipe(stream)[Symbol.asyncIterator]();
  };

  Object.defineProperty(prototype, LENGTH, {
    get() {
      return this.hasKnownLength() ? this.getLengthSync() : undefined;
    },
  });
}
