import stream from "readable-stream/lib/stream.js";
import "./conversions";

export const { Stream, Readable, Writable, Duplex, Transform, PassThrough, addAbortSignal, compose, destroy, finished, isDisturbed, isErrored, isReadable, pipeline, promises } = stream;
export const { getDefaultHighWaterMark, isDestroyed, isWritable, setDefaultHighWaterMark } = stream;

export default stream;
