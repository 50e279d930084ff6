// File streams. Their constructors are functions, as on Node, so that they can be called without new by a subclass.
import { CHUNK_BYTES, LENGTH } from "../../runtime/pieces";
import { unsupported } from "../../runtime/unsupported";
import { isOnTimeline, nextTick } from "../bridge";
import { Readable, Writable } from "../node/stream";
import { closeSync, openSync, transfer, writeAll } from "./descriptors";
import { bytesOf, type Options, optionsOf, toBuffer } from "./encoding";
import { integerUpTo } from "./errors";
import { FileHandle } from "./handle";
import { type PathLike, pathOf } from "./paths";
import { existsSync, statSync } from "./stats";

type StreamOptions = Options<{ fd?: number | FileHandle; flags?: string; start?: number; end?: number; autoClose?: boolean; fs?: unknown }>;
type Done = (error?: unknown) => void;
type FileStream = InstanceType<typeof Readable>;

/** Returns the options for the base class. */
function initialize(stream: FileStream, path: PathLike, given: StreamOptions, defaultFlags: string) {
  const options = optionsOf(given);
  const { fd = null, flags = defaultFlags, start, autoClose = true } = options;
  if (options.fs) throw unsupported("The option fs of a file stream", "use a stream of that file system");
  if (start !== undefined) integerUpTo(Number.MAX_SAFE_INTEGER, "start", start);
  Object.assign(stream, { fd, flags, start, pending: fd === null, path: fd === null ? pathOf(path) : undefined });
  if (fd instanceof FileHandle) Object.assign(stream, { fd: fd.fd, handle: fd });
  return { highWaterMark: CHUNK_BYTES, ...options, autoDestroy: autoClose };
}

function errorOf(work: () => void): unknown {
  try {
    work();
    return undefined;
  } catch (error) {
    return error;
  }
}

/** A workflow's function gets no further tick, so that its branches replay in the order of 0.7. */
const tickUnlessReplayable = (callback: () => void) => (isOnTimeline() ? callback() : nextTick(callback));

/** As on Node, I/O ends after the promise jobs, even if a tick began it. */
const afterJobs = (callback: () => void) => queueMicrotask(() => tickUnlessReplayable(callback));

const lifecycle = {
  _construct(this: FileStream, done: Done) {
    if (!this.pending) return done();
    const error = errorOf(() => Object.assign(this, { fd: openSync(this.path, this.flags), pending: false }));
    done(error);
    if (error) return;
    const { fd } = this;
    tickUnlessReplayable(() => {
      this.emit("open", fd);
      this.emit("ready");
    });
  },

  _destroy(this: FileStream, cause: unknown, done: Done) {
    const fd = this.fd;
    this.fd = null;
    if (this.handle) return void this.handle.close().then(() => done(cause), done);
    const error = fd === null ? undefined : errorOf(() => closeSync(fd));
    done(cause ?? error);
  },

  close(this: FileStream, done?: Done) {
    if (done && this.closed) nextTick(done);
    else if (done) this.once("close", done);
    if (this._writableState) this.end(() => this.destroy());
    else this.destroy();
  },
};

export function ReadStream(this: FileStream, path: PathLike, given?: StreamOptions): void {
  const options = initialize(this, path, given, "r");
  const { start = 0, end = Number.POSITIVE_INFINITY } = options;
  integerUpTo(end, "start", start);
  Readable.call(Object.assign(this, { end, bytesRead: 0 }), options);
}

Object.assign(Object.setPrototypeOf(ReadStream.prototype, Readable.prototype), lifecycle, {
  _read(this: FileStream, size: number) {
    const position = (this.start ?? 0) + this.bytesRead;
    const chunk = new Uint8Array(Math.min(size, this.end + 1 - position));
    const count = transfer("read", this.fd, chunk, this.start === undefined ? null : position);
    this.bytesRead += count;
    // Pushing at once would join the chunks that are read ahead.
    afterJobs(() => this.push(count === 0 ? null : toBuffer(count === chunk.length ? chunk : chunk.slice(0, count))));
  },
});

Object.defineProperty(ReadStream.prototype, LENGTH, {
  get(this: FileStream) {
    if (this.readableDidRead || this.readableEncoding || !existsSync(this.path)) return undefined;
    return Math.max(Math.min(statSync(this.path)?.size ?? 0, this.end + 1) - (this.start ?? 0), 0);
  },
});

export function WriteStream(this: FileStream, path: PathLike, given?: StreamOptions): void {
  const options = initialize(this, path, given, "w");
  Writable.call(Object.assign(this, { bytesWritten: 0 }), { ...options, defaultEncoding: options.encoding });
}

Object.assign(Object.setPrototypeOf(WriteStream.prototype, Writable.prototype), lifecycle, {
  _write(this: FileStream, chunk: unknown, encoding: string, done: Done) {
    const error = errorOf(() => {
      const bytes = bytesOf(chunk, encoding);
      writeAll(this.fd, bytes, this.start === undefined ? undefined : this.start + this.bytesWritten);
      this.bytesWritten += bytes.length;
    });
    done(error);
  },

  _final: (done: Done) => (isOnTimeline() ? done() : afterJobs(done)),
});

export const createReadStream = (path: PathLike, options?: StreamOptions): FileStream => Reflect.construct(ReadStream, [path, options]);

export const createWriteStream = (path: PathLike, options?: StreamOptions): FileStream => Reflect.construct(WriteStream, [path, options]);

for (const [name, create] of Object.entries({ createReadStream, createWriteStream })) {
  Reflect.set(FileHandle.prototype, name, function (this: FileHandle, options?: object) {
    return create("", { ...options, fd: this });
  });
}
