// CompressionStream and DecompressionStream. The host converts all input at once, so the output comes when the input has ended.
import { concat } from "../runtime/concat";
import { bytesOf, compute } from "./compute";

class Converter {
  readonly #stream: TransformStream;

  constructor(operation: string, given: unknown) {
    const format = `${given}`;
    if (!["gzip", "deflate", "deflate-raw"].includes(format)) throw new TypeError("the format must be gzip, deflate or deflate-raw");
    const chunks: Uint8Array[] = [];
    this.#stream = new TransformStream(
      {
        transform(chunk) {
          chunks.push(bytesOf(chunk).slice());
        },
        flush(controller) {
          const output = compute(operation, { format }, concat(chunks.splice(0)), (text) => new TypeError(text));
          if (output.length > 0) controller.enqueue(output);
        },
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

export class CompressionStream extends Converter {
  constructor(format: unknown) {
    super("compress", format);
  }
}

export class DecompressionStream extends Converter {
  constructor(format: unknown) {
    super("decompress", format);
  }
}
