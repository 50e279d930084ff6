// CompressionStream and DecompressionStream.
import { bytesOf, compute } from "./compute";
import { Converter, Deflater } from "./converter";

class ConvertingStream {
  readonly #stream: TransformStream;

  constructor(given: unknown, converterFor: (format: string) => Converter) {
    const format = `${given}`;
    if (!["gzip", "deflate", "deflate-raw"].includes(format)) throw new TypeError("the format must be gzip, deflate or deflate-raw");
    const converter = converterFor(format);
    const pass = (output: Uint8Array, controller: TransformStreamDefaultController) => {
      if (output.length > 0) controller.enqueue(output);
    };
    this.#stream = new TransformStream(
      {
        transform: (chunk, controller) => pass(converter.write(bytesOf(chunk)), controller),
        flush: (controller) => pass(converter.end(), controller),
      },
      undefined,
      { highWaterMark: 1 }, // a write need not wait for a reader
    );
  }

  get readable() {
    return this.#stream.readable;
  }

  get writable() {
    return this.#stream.writable;
  }
}

export class CompressionStream extends ConvertingStream {
  constructor(given: unknown) {
    super(given, (format) => new Deflater(format));
  }
}

export class DecompressionStream extends ConvertingStream {
  constructor(given: unknown) {
    super(given, (format) => new Converter((input) => compute("decompress", { format }, input, (text) => new TypeError(text))));
  }
}
