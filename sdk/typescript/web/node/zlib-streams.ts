// node:zlib for a file that uses its streams. Their constructors are functions, as on Node, so that a subclass can call them without new.
import { concat } from "../../runtime/concat";
import { Buffer } from "./buffer";
import { Transform } from "./stream";
import zlib, { checkOptions, constants, type Options } from "./zlib";

export * from "./zlib";

type Convert = (input: Uint8Array, options?: Options) => Uint8Array;
type Stream = InstanceType<typeof Transform>;
type Done = (error?: unknown) => void;

const CHUNK_BYTES = 65536;

/** Node's private interface for synchronous use, on which pngjs and tar depend. */
function privateMembers(convert: (input: Uint8Array) => Uint8Array) {
  const held: Uint8Array[] = [];
  let unread: Uint8Array | undefined;
  return {
    _chunkSize: CHUNK_BYTES,
    _outOffset: 0,
    _outBuffer: Buffer.alloc(CHUNK_BYTES),
    _handle: {
      close() {},
      /** Returns how much input and how much room is left. */
      writeSync(flush: number, input: Uint8Array, start: number, length: number, output: Uint8Array, at: number, room: number) {
        held.push(new Uint8Array(input.subarray(start, start + length)));
        if (flush !== constants.Z_FINISH) return [0, room];
        unread ??= convert(concat(held.splice(0)));
        const piece = unread.subarray(0, room);
        output.set(piece, at);
        unread = unread.subarray(room);
        return [0, room - piece.length];
      },
    },
  };
}

/** The host keeps no state between calls, so the output comes when the input has ended. */
const methods = {
  _transform(this: Stream, chunk: Uint8Array, _: string, done: Done) {
    this._processChunk(chunk, constants.Z_NO_FLUSH);
    done();
  },

  _processChunk(this: Stream, chunk: Uint8Array, flush: number): Uint8Array {
    this.bytesWritten += chunk.length;
    this._held.push(new Uint8Array(chunk)); // the writer may reuse its buffer
    return flush === constants.Z_FINISH ? this._convert(concat(this._held.splice(0))) : Buffer.alloc(0);
  },

  _flush(this: Stream, done: Done) {
    let output: Uint8Array;
    try {
      output = this._processChunk(Buffer.alloc(0), constants.Z_FINISH);
    } catch (error) {
      return done(error);
    }
    let at = 0;
    // Pushing all at once would give a reader one huge chunk.
    this._read = () => {
      if (at >= output.length) return done();
      at += CHUNK_BYTES;
      this.push(output.subarray(at - CHUNK_BYTES, at));
    };
    this._read();
  },

  flush(this: Stream, ...args: unknown[]) {
    const done = args.find((value) => typeof value === "function") as Done | undefined;
    if (!this.writableEnded) this.write(Buffer.alloc(0), done);
    else if (done) queueMicrotask(done);
  },

  close(this: Stream, done?: Done) {
    if (done && this.closed) queueMicrotask(done);
    else if (done) this.once("close", done);
    this.destroy();
  },
};

function streamOf(convertWith: Convert) {
  function Zlib(this: Stream, options?: Options): Stream {
    if (!(this instanceof Zlib)) return Reflect.construct(Zlib, [options]);
    checkOptions(options);
    const convert = (input: Uint8Array) => convertWith(input, options);
    Transform.call(this, { ...options, flush: undefined, encoding: undefined, objectMode: false });
    return Object.assign(this, privateMembers(convert), { bytesWritten: 0, _held: [], _convert: convert });
  }
  Object.assign(Object.setPrototypeOf(Zlib.prototype, Transform.prototype), methods);
  return Zlib;
}

export const [Deflate, DeflateRaw, Gzip] = [zlib.deflateSync, zlib.deflateRawSync, zlib.gzipSync].map(streamOf);
export const [Inflate, InflateRaw, Gunzip, Unzip] = [zlib.inflateSync, zlib.inflateRawSync, zlib.gunzipSync, zlib.unzipSync].map(streamOf);
export const [createDeflate, createDeflateRaw, createGzip] = [Deflate, DeflateRaw, Gzip];
export const [createInflate, createInflateRaw, createGunzip, createUnzip] = [Inflate, InflateRaw, Gunzip, Unzip];

const streams = {
  ...{ Deflate, DeflateRaw, Gunzip, Gzip, Inflate, InflateRaw, Unzip },
  ...{ createDeflate, createDeflateRaw, createGunzip, createGzip, createInflate, createInflateRaw, createUnzip },
};

// They replace the stand-ins of withAbsent, which are not enumerable.
export default Object.defineProperties(zlib, Object.getOwnPropertyDescriptors(streams));
