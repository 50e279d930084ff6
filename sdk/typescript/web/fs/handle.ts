// The FileHandle of node:fs/promises.
import { unsupported } from "../../runtime/unsupported";
import { asIO } from "../bridge";
import { type Options, toBuffer } from "./encoding";
import { systemError } from "./errors";
import * as sync from "./sync";

const DEFAULT_READ_BYTES = 16384;
const CLOSED = -1;

/** Unlike readSync, it also takes the buffer as an option, or makes one. */
export function readInto(fd: number, ...args: unknown[]) {
  const isBufferFirst = ArrayBuffer.isView(args[0]);
  const buffer = isBufferFirst ? args.shift() : ((args[0] as { buffer?: unknown })?.buffer ?? toBuffer(new Uint8Array(DEFAULT_READ_BYTES)));
  return { bytesRead: sync.readSync(fd, buffer, ...args), buffer };
}

export const writeFrom = (fd: number, buffer: unknown, ...rest: unknown[]) => ({ bytesWritten: sync.writeSync(fd, buffer, ...rest), buffer });

export function isChunked(data: unknown): data is AsyncIterable<unknown> {
  if (typeof data !== "object" || data === null || ArrayBuffer.isView(data)) return false;
  return Symbol.asyncIterator in data || Symbol.iterator in data;
}

/** Stands in for the functions of streams.ts in a module without them. */
export function rejectStream(): never {
  throw unsupported("A file stream that the build could not see", 'add import { createReadStream } from "node:fs" to a file that calls it');
}

export class FileHandle {
  constructor(public fd: number) {}

  #open(syscall: string): number {
    if (this.fd === CLOSED) throw systemError("EBADF", syscall);
    return this.fd;
  }

  read(...args: unknown[]) {
    return asIO(() => readInto(this.#open("read"), ...args));
  }

  write(data: unknown, ...rest: unknown[]) {
    return asIO(() => writeFrom(this.#open("write"), data, ...rest));
  }

  readFile(options?: Options) {
    return asIO(() => sync.readFileSync(this.#open("readFile"), options));
  }

  async writeFile(data: unknown, options?: Options) {
    if (!isChunked(data)) await asIO(() => sync.writeFileSync(this.#open("writeFile"), data, options));
    else for await (const chunk of data) sync.writeFileSync(this.#open("writeFile"), chunk, options);
  }

  appendFile(data: unknown, options?: Options) {
    return this.writeFile(data, options);
  }

  stat(options?: { bigint?: boolean }) {
    return asIO(() => sync.fstatSync(this.#open("fstat"), options));
  }

  truncate(length?: number) {
    return asIO(() => sync.ftruncateSync(this.#open("ftruncate"), length));
  }

  sync() {
    return asIO(() => sync.fsyncSync(this.#open("fsync")));
  }

  close() {
    const fd = this.fd;
    this.fd = CLOSED;
    return asIO(() => (fd === CLOSED ? undefined : sync.closeSync(fd)));
  }

  [Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")]() {
    return this.close();
  }
}

Object.assign(FileHandle.prototype, { createReadStream: rejectStream, createWriteStream: rejectStream });
for (const name of ["chmod", "chown", "datasync", "readableWebStream", "readLines", "readv", "utimes", "writev"]) {
  Reflect.set(FileHandle.prototype, name, () => {
    throw unsupported(`${name} of a FileHandle`, "use readFile, writeFile or a stream");
  });
}
