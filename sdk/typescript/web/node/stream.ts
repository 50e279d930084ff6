import stream from "readable-stream/lib/stream.js";
import "./conversions";

export const { Stream, Readable, Writable, Duplex, Transform, PassThrough, addAbortSignal, compose, finished, isErrored, isReadable, pipeline, promises } = stream;

export default stream;
