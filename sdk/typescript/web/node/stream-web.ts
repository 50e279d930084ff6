export const { ByteLengthQueuingStrategy, CountQueuingStrategy, ReadableStream, TextDecoderStream, TextEncoderStream, TransformStream, WritableStream } = globalThis;
export const { ReadableByteStreamController, ReadableStreamBYOBReader, ReadableStreamBYOBRequest, ReadableStreamDefaultController, ReadableStreamDefaultReader } = globalThis;
export const { TransformStreamDefaultController, WritableStreamDefaultController, WritableStreamDefaultWriter } = globalThis;

export default {
  ...{ ByteLengthQueuingStrategy, CountQueuingStrategy, ReadableStream, TextDecoderStream, TextEncoderStream, TransformStream, WritableStream },
  ...{ ReadableByteStreamController, ReadableStreamBYOBReader, ReadableStreamBYOBRequest, ReadableStreamDefaultController, ReadableStreamDefaultReader },
  ...{ TransformStreamDefaultController, WritableStreamDefaultController, WritableStreamDefaultWriter },
};
