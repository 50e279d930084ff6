// The body that a Blob or FormData makes. It is read as it is sent, and again after a redirect.
import { encode } from "./bytes";
import { type Chunks, chunksOf } from "./chunks";
import { multipartParts } from "./multipart";
import { CHUNKS, LENGTH } from "./pieces";

async function* read(parts: (Uint8Array | Blob)[]): AsyncGenerator<unknown> {
  for (const part of parts) {
    if (part instanceof Uint8Array) yield part;
    else yield* Reflect.get(part, CHUNKS)?.call(part) ?? [await part.arrayBuffer()]; // a package may have its own class
  }
}

export class Blobs {
  constructor(private readonly parts: (Uint8Array | Blob)[]) {}

  open(): Chunks {
    const length = this.parts.reduce((sum, part) => sum + (part instanceof Uint8Array ? part.length : part.size), 0);
    return chunksOf(read(this.parts), Number.isNaN(length) ? undefined : length);
  }
}

/** For a form that gives its bytes from the start each time that it is iterated. */
export function encodedByItself(form: object): Blobs {
  const part = { size: Reflect.get(form, LENGTH) ?? Number.NaN, [CHUNKS]: () => form };
  return new Blobs([part as unknown as Blob]);
}

export function encodeMultipart(form: FormData, boundary: string): Blobs {
  return new Blobs(multipartParts(form, boundary).map((part) => (typeof part === "string" ? encode(part) : part)));
}
