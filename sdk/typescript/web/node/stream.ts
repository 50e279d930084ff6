import stream from "readable-stream/lib/stream.js";
import { unsupported } from "../../runtime/unsupported";

export const { Stream, Readable, Writable, Duplex, Transform, PassThrough, addAbortSignal, compose, finished, pipeline, promises } = stream;

function rejectConversion(): never {
  throw unsupported("fromWeb or toWeb", "use Readable.from or ReadableStream.from");
}

for (const type of [Readable, Writable, Duplex]) Object.assign(type, { fromWeb: rejectConversion, toWeb: rejectConversion });

export default stream;
