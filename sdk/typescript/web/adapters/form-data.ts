// Lets a form of the package form-data take a Blob, be sent again, and be the body of the global fetch.
import { concat } from "../../runtime/concat";
import { LENGTH, PIECES, type Piece } from "../../runtime/pieces";
import { bytesOf } from "../compute";
import { toBuffer } from "../node/bytes";
import { PassThrough, Readable } from "../node/stream";
import { abandon, checkUnread, isBlob, isWebStream, type NodeStream, onFailure, toNodeStream } from "./streams";

// biome-ignore lint/suspicious/noExplicitAny: the toolchain does not have the package, or its types
type Untyped = any;

/** The arguments of append. */
type Part = [name: string, value: unknown, options?: { filename?: string; contentType?: string; knownLength?: number }];

const ownBuffers = new WeakSet<object>();

/** It is a copy, so that the caller may reuse its buffer. The package names a file after these two members. */
function ownBufferOf(view: Untyped): object {
  if (ownBuffers.has(view)) return view;
  const copy = Object.assign(toBuffer(new Uint8Array(bytesOf(view))), { name: view.name, path: view.path });
  ownBuffers.add(copy);
  return copy;
}

/** A form waits for the event end or error. A stream has neither if it has failed already, or is destroyed without an error. */
function emitAnyFailure(stream: NodeStream): void {
  let hasEmitted = false;
  stream.once("error", () => {
    hasEmitted = true;
  });
  onFailure(stream, (error) => hasEmitted || stream.emit("error", error));
}

const describe = (blob: Blob) => ({ filename: (blob as File).name ?? "blob", contentType: blob.type || undefined, knownLength: blob.size });

/** A server takes a part without a file name for a text field. */
function defaultsFor(content: Untyped): object {
  const isFile = content instanceof Uint8Array || content.pipe;
  const requestedPath = content.httpVersion && content.req?.path;
  const hasName = content.name || content.path || /[^/]/.test(requestedPath ?? "");
  return { knownLength: content[LENGTH], filename: isFile && !hasName ? "blob" : undefined };
}

function withoutBlob([name, value, options]: Part): Part {
  if (!isBlob(value)) return [name, value, options];
  const pieces: Piece[] = Reflect.get(value, PIECES);
  return [name, concat(pieces.map((piece) => piece.slice())), { ...describe(value), ...options }];
}

const partsByForm = new WeakMap<object, Part[]>();
const sent = new WeakSet<object>();

/** By stream, the form or the copy that has read it. */
const senders = new WeakMap<object, object>();

const partsOf = (form: object) => partsByForm.get(form) ?? [];

const streamsOf = (form: object): NodeStream[] => partsOf(form).flatMap(([, value]) => (Object(value).pipe ? [value] : []));

const senderOf = (form: object) => streamsOf(form).map((stream) => senders.get(stream)).find(Boolean);

/** The package replaces a stream's emit, to keep its events until their turn. */
function detach(value: unknown): void {
  if (Object(value).pipe) delete Object(value).emit;
}

/** Set on the package's prototype, because a subclass may have another constructor. */
const CLASS = Symbol();

function copyOf(form: Untyped, parts: Part[]): Untyped {
  const copy = Object.assign(new form[CLASS](), { getBoundary: () => form.getBoundary() });
  for (const part of parts) {
    detach(part[1]);
    copy.append(...part);
  }
  return copy;
}

/** The package would send nothing, which servers reject. */
function withOnlyLastBoundary(form: Untyped): Untyped {
  const { append: appendRaw } = Object.getPrototypeOf(form[CLASS].prototype);
  return appendRaw.call(copyOf(form, []), `--${form.getBoundary()}--\r\n`);
}

const sentAlready = () => new TypeError("this form has already been sent, and its stream can be read only once; make a new one for each try");

/** Returns a copy of a form that is empty, or whose second pipe would never end. It returns any other body as it is. */
export function unsent(form: Untyped): Untyped {
  if (form?.[CLASS] && partsOf(form).length === 0) return withOnlyLastBoundary(form);
  if (!sent.has(form)) return form;
  if (senderOf(form)) throw sentAlready();
  return copyOf(form, partsOf(form));
}

const measurable = (form: Untyped): Untyped => (sent.has(form) && senderOf(form)) || unsent(form);

function allowResending(prototype: Untyped): void {
  const { pipe } = prototype;
  prototype.pipe = function (destination: NodeStream, options?: object) {
    const isSpent = sent.has(this) && senderOf(this);
    if (isSpent && destination.destroy) return destination.destroy(sentAlready()); // a client's retry would not catch an exception
    const form = unsent(this);
    const streams = streamsOf(form);
    sent.add(this);
    for (const stream of streams) senders.set(stream, form);
    destination.once("close", () => {
      streams.forEach(detach); // the form has no reader left for an error
      streams.forEach(abandon);
    });
    if (form !== this) form.on("end", () => this.emit("end")).on("error", (error: unknown) => this.emit("error", error));
    return pipe.call(form, destination, options);
  };
  for (const name of ["getLength", "getLengthSync", "hasKnownLength"]) {
    const measure = prototype[name];
    prototype[name] = function (...args: unknown[]) {
      return measure.apply(measurable(this), args);
    };
  }
}

export function adapt(NodeFormData: Untyped): void {
  const { prototype } = NodeFormData;
  if (!prototype?.getBoundary || prototype[CLASS]) return;
  prototype[CLASS] = NodeFormData;
  const { append, getBuffer, _lengthRetriever: measure } = prototype;

  prototype.append = function (name: string, source: unknown, given?: string | object) {
    const value = isWebStream(source) ? toNodeStream(source) : source;
    if (value instanceof Readable) {
      checkUnread(value, `the field ${name}`);
      emitAnyFailure(value);
    }
    const options = typeof given === "string" ? { filename: given } : given;
    const content = ArrayBuffer.isView(value) ? ownBufferOf(value) : value;
    const described: Part[2] = { ...(isBlob(value) ? describe(value) : defaultsFor(Object(content))), ...options };
    append.call(this, name, isBlob(value) ? toNodeStream(value) : content, described);
    if (!partsByForm.has(this)) partsByForm.set(this, []);
    partsOf(this).push([name, content, options]);
    // Version 2 would count such a stream as empty.
    const hasUnknownLength = value instanceof Readable && !described.knownLength;
    if (hasUnknownLength && !this._valuesToMeasure?.includes(value)) this._valuesToMeasure?.push(value);
  };

  prototype._lengthRetriever = function (value: Untyped, done: (error: string) => void) {
    const hasNoUsableHeader = value.httpVersion && value[LENGTH] === undefined; // a response's Content-Length may be that of its compressed bytes
    return hasNoUsableHeader ? done("Unknown stream") : measure.call(this, value, done);
  };

  prototype[Symbol.asyncIterator] = function () {
    const stream = new PassThrough();
    const form = unsent(this).on("error", (error: unknown) => stream.destroy(error));
    return form.pipe(stream)[Symbol.asyncIterator]();
  };

  prototype.getBuffer &&= function (this: object) {
    const needsCopy = streamsOf(this).length === 0 && (sent.has(this) || partsOf(this).some(([, value]) => isBlob(value)));
    return getBuffer.call(needsCopy ? copyOf(this, partsOf(this).map(withoutBlob)) : this);
  };

  Object.defineProperty(prototype, LENGTH, {
    get() {
      const form = measurable(this);
      return form.hasKnownLength() ? form.getLengthSync() : undefined;
    },
  });
  allowResending(prototype);
  Reflect.deleteProperty(prototype, Symbol.toStringTag); // console would take a form for the global class, and try to list its entries
}
