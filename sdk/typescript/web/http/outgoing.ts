// The headers and the body of a request, up to where the host takes them.
import Stream from "readable-stream/lib/stream.js";
import { concat } from "../../runtime/concat";
import { nextTick } from "../bridge";
import { Buffer } from "../node/buffer";
import { coded } from "./errors";
import { type HeaderTable, type HeaderValue, validateHeaderName, validateHeaderValue } from "./headers";

type Done = (error?: unknown) => void;

const HIGH_WATER_MARK = 16384;

function bytesOf(chunk: unknown, encoding: unknown): Uint8Array {
  if (typeof chunk === "string") return Buffer.from(chunk, typeof encoding === "string" ? encoding : undefined);
  if (chunk instanceof Uint8Array) return chunk;
  if (chunk === null) throw coded(new TypeError("May not write null values to stream"), "ERR_STREAM_NULL_VALUES");
  throw coded(new TypeError('The "chunk" argument must be of type string or an instance of Buffer or Uint8Array'), "ERR_INVALID_ARG_TYPE");
}

/** As on Node, it is no Writable, and only has the members of one. */
export abstract class OutgoingMessage extends Stream {
  writable = true;
  destroyed = false;
  finished = false;
  headersSent = false;
  writableFinished = false;
  writableNeedDrain = false;
  writableLength = 0;
  protected readonly fields: HeaderTable = Object.create(null);
  #unsent: { bytes: Uint8Array; done: Done | undefined }[] = [];
  #sentBytes = 0;
  protected wakeReader: (() => void) | undefined;

  /** Called when the headers are final. */
  protected abstract begin(): void;

  get writableEnded() {
    return this.finished;
  }

  get writableHighWaterMark() {
    return HIGH_WATER_MARK;
  }

  #checkUnsent(action: string): void {
    if (this.headersSent) throw coded(new Error(`Cannot ${action} headers after they are sent to the client`), "ERR_HTTP_HEADERS_SENT");
  }

  setHeader(name: string, value: HeaderValue): this {
    this.#checkUnsent("set");
    validateHeaderName(name);
    validateHeaderValue(name, value);
    this.fields[name.toLowerCase()] = [name, value];
    return this;
  }

  setHeaders(headers: Iterable<[string, HeaderValue]>): this {
    for (const [name, value] of headers) this.setHeader(name, value);
    return this;
  }

  appendHeader(name: string, value: HeaderValue): this {
    const earlier = this.fields[name.toLowerCase()];
    return earlier ? this.setHeader(earlier[0], [earlier[1], value].flat() as string[]) : this.setHeader(name, value);
  }

  removeHeader(name: string): void {
    this.#checkUnsent("remove");
    delete this.fields[name.toLowerCase()];
  }

  getHeader(name: string): HeaderValue | undefined {
    return this.fields[name.toLowerCase()]?.[1];
  }

  hasHeader(name: string): boolean {
    return name.toLowerCase() in this.fields;
  }

  getHeaderNames(): string[] {
    return Object.keys(this.fields);
  }

  getRawHeaderNames(): string[] {
    return Object.values(this.fields).map(([name]) => name);
  }

  getHeaders(): Record<string, HeaderValue> {
    const headers = Object.create(null);
    for (const name in this.fields) headers[name] = this.fields[name][1];
    return headers;
  }

  protected freezeHeaders(): void {
    if (!this.headersSent) this._implicitHeader();
  }

  /** Private on Node. Agents such as http-cookie-agent wrap it to add a header, and clear _header to call it again. */
  _implicitHeader(): void {
    this.headersSent = true;
    this.begin();
  }

  /** The host writes the text. */
  get _header() {
    return this.headersSent ? "" : null;
  }

  set _header(text: string | null) {
    this.headersSent = text !== null;
  }

  write(chunk: unknown, encoding?: string | Done, callback?: Done): boolean {
    const done = typeof encoding === "function" ? encoding : callback;
    const bytes = bytesOf(chunk, encoding);
    if (this.finished || this.destroyed) {
      const error = this.finished ? coded(new Error("write after end"), "ERR_STREAM_WRITE_AFTER_END") : coded(new Error("Cannot call write after a stream was destroyed"), "ERR_STREAM_DESTROYED");
      const isEmitted = !this.destroyed;
      nextTick(() => {
        done?.(error);
        if (isEmitted) this.emit("error", error);
      });
      return false;
    }
    this.#unsent.push({ bytes, done });
    this.writableLength += bytes.length;
    this.writableNeedDrain = this.writableLength >= HIGH_WATER_MARK;
    this.freezeHeaders();
    this.wakeReader?.();
    return !this.writableNeedDrain;
  }

  end(...args: unknown[]): this {
    const done = typeof args.at(-1) === "function" ? (args.pop() as Done) : undefined;
    if (args[0]) this.write(args[0], args[1] as string);
    if (done && this.writableFinished) done(coded(new Error("Cannot call end after a stream was finished"), "ERR_STREAM_ALREADY_FINISHED"));
    else if (done) this.once("finish", done);
    this.finished = true;
    this.freezeHeaders();
    this.wakeReader?.();
    return this;
  }

  cork(): void {}

  uncork(): void {}

  /** A server needs no more once it has as many bytes as were stated. */
  protected isWrittenWhole(stated: number | undefined): boolean {
    return this.finished || this.#sentBytes + this.writableLength === stated;
  }

  /** Returns what has been written since the last call. */
  protected takeUnsent(): Uint8Array {
    const taken = this.#unsent.splice(0);
    // Joining copies them, which a callback relies on if it reuses its buffer.
    const bytes = taken.length === 1 && !taken[0].done ? taken[0].bytes : concat(taken.map((each) => each.bytes));
    this.#sentBytes += bytes.length;
    this.writableLength = 0;
    for (const { done } of taken) if (done) nextTick(() => done(null));
    if (this.writableNeedDrain && !this.finished) nextTick(() => this.emit("drain"));
    this.writableNeedDrain = false;
    return bytes;
  }

  /** Resolves to the next bytes, of which there are none after flushHeaders, or to undefined at the end. */
  protected async readUnsent(stated: number | undefined): Promise<Uint8Array | undefined> {
    if (this.#unsent.length === 0 && !this.destroyed && !this.isWrittenWhole(stated)) {
      await new Promise<void>((resolve) => {
        this.wakeReader = resolve;
      });
    }
    if (this.destroyed) throw new Error("the request was destroyed");
    return this.#unsent.length === 0 && this.isWrittenWhole(stated) ? undefined : this.takeUnsent();
  }

  protected dropUnsent(error: unknown): void {
    for (const { done } of this.#unsent.splice(0)) if (done) nextTick(() => done(error));
    this.wakeReader?.();
  }
}
