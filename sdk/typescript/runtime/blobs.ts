// The body that a Blob or FormData makes. It is read as it is sent, and again after a redirect.
import { encode } from "./bytes";
import { type Chunks, chunksOf } from "./chunks";
import { CHUNKS } from "./pieces";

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

export function encodeMultipart(form: FormData, boundary: string): Blobs {
  const quoted = (name: string) => `"${name.replace(/["\r\n]/g, encodeURIComponent)}"`;
  const parts: (Uint8Array | Blob)[] = [];
  for (const [name, value] of form) {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(name.replace(/\r\n?|\n/g, "\r\n"))}`;
    if (typeof value === "string") {
      parts.push(encode(`${head}\r\n\r\n${value.replace(/\r\n?|\n/g, "\r\n")}\r\n`));
    } else {
      parts.push(encode(`${head}; filename=${quoted(value.name)}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`), value, encode("\r\n"));
    }
  }
  return new Blobs([...parts, encode(`--${boundary}--\r\n`)]);
}
