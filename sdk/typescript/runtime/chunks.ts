// A body that arrives in chunks, from the host or from a script's stream.
import { encode, viewOf } from "./bytes";
import { claim } from "./claims";
import { concat } from "./concat";
import type { Bytes } from "./host";
import { LENGTH } from "./pieces";

export interface Source {
  /** In bytes, if it is known in advance. */
  readonly length?: number;
  /** Resolves to undefined at the end. It is not called again before it has settled. */
  read(): Promise<Bytes | undefined>;
  cancel(reason: unknown): unknown;
}

/** Clones follow the same links, so a chunk is freed when the slowest has read it. */
interface Link {
  bytes?: Bytes;
  next?: Promise<Link>;
}

/** One reader's position in a source. */
export class Chunks {
  constructor(
    private readonly shared: { source: Source; readers: number },
    private position: Link = {},
  ) {}

  get length(): number | undefined {
    return this.shared.source.length;
  }

  async read(): Promise<Bytes | undefined> {
    this.position.next ??= this.shared.source.read().then((bytes) => ({ bytes }));
    this.position = await this.position.next;
    return this.position.bytes;
  }

  async readAll(): Promise<Bytes> {
    const all: Bytes[] = [];
    for (let bytes = await this.read(); bytes; bytes = await this.read()) all.push(bytes);
    return concat(all);
  }

  clone(): Chunks {
    this.shared.readers++;
    return new Chunks(this.shared, this.position);
  }

  async cancel(reason?: unknown): Promise<void> {
    if (--this.shared.readers === 0) await this.shared.source.cancel(reason);
  }
}

/** A stream's own iterator could not cancel it while a read is pending. */
function iterate(body: AsyncIterable<unknown>): { next(): Promise<{ done?: boolean; value?: unknown }>; return?(reason: unknown): unknown } {
  const reader = (body as Partial<ReadableStream>).getReader?.();
  return reader ? { next: () => reader.read(), return: (reason) => reader.cancel(reason) } : body[Symbol.asyncIterator]();
}

export function chunksOf(body: AsyncIterable<unknown>, length: number | undefined = Reflect.get(body, LENGTH)): Chunks {
  let iterator: ReturnType<typeof iterate> | undefined;
  const source: Source = {
    length,
    async read() {
      if (!iterator) claim(body, "the body");
      iterator ??= iterate(body);
      const { done, value } = await iterator.next();
      if (done) return undefined;
      const bytes = typeof value === "string" ? encode(value) : viewOf(value);
      if (!bytes) throw new TypeError("the chunks of a body must be bytes or strings");
      return bytes as Bytes;
    },
    cancel: (reason) => (iterator ?? iterate(body)).return?.(reason),
  };
  return new Chunks({ source, readers: 1 });
}
