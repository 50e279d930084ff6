// Lets a form of the package form-data take a Blob, and be the body of the global fetch.
import { LENGTH } from "../../runtime/pieces";
import { bytesOf } from "../compute";
import { toBuffer } from "../node/bytes";
import { PassThrough, Readable } from "../node/stream";
import { checkUnread, isBlob, type NodeStream, onFailure, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

/** A form waits for the event end or error. A stream has neither if it has failed already, or is destroyed without an error. */
function emitAnyFailure(stream: NodeStream): void {
  let hasEmitted = false;
  stream.once("error", () => {
    hasEmitted = true;
  });
  onFailure(stream, (error) => hasEmitted || stream.emit("error", error));
}

/** The global FormData sends these as text, where the package throws. */
const hasText = (value: unknown): boolean => Object(value) !== value || value instanceof Date || value instanceof URL || (Array.isArray(value) && value.every(hasText));

function contentOf(value: unknown): unknown {
  if (ArrayBuffer.isView(value)) return toBuffer(bytesOf(value));
  return hasText(value) ? `${value}` : value;
}

export function adapt({ prototype }: Untyped): void {
  if (!prototype?.getBoundary || Symbol.asyncIterator in prototype) return;
  const { append } = prototype;

  /** The arguments of each append. */
  const partsOf = new WeakMap<object, Untyped[][]>();

  prototype.append = function (name: string, value: unknown, given?: string | object) {
    if (value instanceof Readable) {
      checkUnread(value, `the field ${name}`);
      emitAnyFailure(value);
    }
    if (!partsOf.has(this)) partsOf.set(this, []);
    partsOf.get(this)?.push([name, value, given]);
    const options = typeof given === "string" ? { filename: given } : given;
    if (isBlob(value)) {
      const described = { filename: (value as File).name ?? "blob", contentType: value.type || undefined, knownLength: value.size };
      return append.call(this, name, toNodeStream(value), { ...described, ...options });
    }
    const knownLength = Object(value)[LENGTH];
    return append.call(this, name, contentOf(value), knownLength ? { knownLength, ...options } : options);
  };

  const sent = new WeakSet<object>();
  const lengths = new WeakMap<object, number | undefined>();

  /** A second pipe of a form would never end, so a retry would hang. */
  function copyOf(form: Untyped): Untyped {
    const parts = partsOf.get(form) ?? [];
    if (parts.some(([, value]) => value?.pipe)) throw new TypeError("this form has already been sent, and its stream can be read only once; make a new one for each try");
    const copy = Object.assign(new prototype.constructor(), { getBoundary: () => form.getBoundary() });
    for (const part of parts) copy.append(...part);
    return copy;
  }

  prototype[Symbol.asyncIterator] = function () {
    const form = sent.has(this) ? copyOf(this) : this;
    sent.add(this);
    const stream = new PassThrough();
    form.on("error", (error: unknown) => stream.destroy(error));
    return form.pipe(stream)[Symbol.asyncIterator]();
  };

  Object.defineProperty(prototype, LENGTH, {
    get() {
      // A form that has been read no longer counts its last boundary.
      if (!sent.has(this)) lengths.set(this, this.hasKnownLength() ? this.getLengthSync() : undefined);
      return lengths.get(this);
    },
  });
}
