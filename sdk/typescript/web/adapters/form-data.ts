// Lets a form of the package form-data take a Blob, be sent again, and be the body of the global fetch.
import { concat } from "../../runtime/concat";
import { LENGTH, PIECES, type Piece } from "../../runtime/pieces";
import { bytesOf } from "../compute";
import { toBuffer } from "../node/bytes";
import { PassThrough, Readable } from "../node/stream";
import { addEntryMethods, type Part } from "./form-data-entries";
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

const describe = (blob: Blob) => ({ filename: (blob as File).name ?? "blob", contentType: blob.type || undefined, knownLength: blob.size });

/** A server takes a part without a file name for a text field. */
function defaultsFor(content: Untyped): object {
  const isFile = content instanceof Uint8Array || content.pipe;
  const hasName = content.name || content.path || content.httpVersion;
  return { knownLength: content[LENGTH], filename: isFile && !hasName ? "blob" : undefined };
}

function withoutBlob([name, value, options]: Part): Part {
  if (!isBlob(value)) return [name, value, options];
  const pieces: Piece[] = Reflect.get(value, PIECES);
  return [name, concat(pieces.map((piece) => piece.slice())), { ...describe(value), ...options }];
}

const partsByForm = new WeakMap<object, Part[]>();
const sent = new WeakSet<object>();

const partsOf = (form: object) => partsByForm.get(form) ?? [];

const streamsOf = (form: object): NodeStream[] => partsOf(form).flatMap(([, value]) => (Object(value).pipe ? [value] : []));

/** Set on the package's prototype, because a subclass may have another constructor. */
const CLASS = Symbol();

function copyOf(form: Untyped, parts: Part[]): Untyped {
  const copy = Object.assign(new form[CLASS](), { getBoundary: () => form.getBoundary() });
  for (const part of parts) copy.append(...part);
  return copy;
}

/** The package would send nothing, which servers reject. */
function withOnlyLastBoundary(form: Untyped): Untyped {
  const { append: appendRaw } = Object.getPrototypeOf(form[CLASS].prototype);
  return appendRaw.call(copyOf(form, []), `--${form.getBoundary()}--\r\n`);
}

/** Returns a copy of a form that is empty, or whose second pipe would never end. It returns any other body as it is. */
export function unsent(form: Untyped): Untyped {
  if (form?.[CLASS] && partsOf(form).length === 0) return withOnlyLastBoundary(form);
  if (!sent.has(form)) return form;
  if (streamsOf(form).length > 0) throw new TypeError("this form has already been sent, and its stream can be read only once; make a new one for each try");
  return copyOf(form, partsOf(form));
}

function replaceParts(form: Untyped, parts: Part[]): void {
  for (const stream of streamsOf(form)) delete stream.emit; // that of the earlier append would keep each chunk
  form[CLASS].call(form, { maxDataSize: form.maxDataSize, pauseStreams: form.pauseStreams });
  partsByForm.delete(form);
  for (const part of parts) form.append(...part);
}

function allowResending(prototype: Untyped): void {
  const { pipe } = prototype;
  prototype.pipe = function (...args: unknown[]) {
    const form = unsent(this);
    sent.add(this);
    if (form !== this) form.on("end", () => this.emit("end")).on("error", (error: unknown) => this.emit("error", error));
    return pipe.apply(form, args);
  };
  for (const name of ["getLength", "getLengthSync"]) {
    const measure = prototype[name];
    prototype[name] = function (...args: unknown[]) {
      return measure.apply(streamsOf(this).length > 0 ? this : unsent(this), args);
    };
  }
}

export function adapt(NodeFormData: Untyped): void {
  const { prototype } = NodeFormData;
  if (!prototype?.getBoundary || prototype[CLASS]) return;
  prototype[CLASS] = NodeFormData;
  const { append, getBuffer } = prototype;

  prototype.append = function (name: string, value: unknown, given?: string | object) {
    if (value instanceof Readable) {
      checkUnread(value, `the field ${name}`);
      emitAnyFailure(value);
    }
    const options = typeof given === "string" ? { filename: given } : given;
    const content = contentOf(value);
    if (!partsByForm.has(this)) partsByForm.set(this, []);
    partsOf(this).push([`${name}`, content, options]);
    if (isBlob(value)) return append.call(this, name, toNodeStream(value), { ...describe(value), ...options });
    const described: Part[2] = { ...defaultsFor(content), ...options };
    append.call(this, name, content, described);
    // Version 2 would count such a stream as empty.
    const hasUnknownLength = value instanceof Readable && !described.knownLength;
    if (hasUnknownLength && !this._valuesToMeasure?.includes(value)) this._valuesToMeasure?.push(value);
  };

  prototype[Symbol.asyncIterator] = function () {
    const stream = new PassThrough();
    const form = unsent(this).on("error", (error: unknown) => stream.destroy(error));
    return form.pipe(stream)[Symbol.asyncIterator]();
  };

  prototype.getBuffer &&= function (this: object) {
    return getBuffer.call(streamsOf(this).length > 0 ? this : copyOf(this, partsOf(this).map(withoutBlob)));
  };

  Object.defineProperty(prototype, LENGTH, {
    get() {
      return this.hasKnownLength() ? this.getLengthSync() : undefined;
    },
  });
  allowResending(prototype);
  addEntryMethods(prototype, partsOf, replaceParts);
}
