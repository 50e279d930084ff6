// Blob, File and FormData. The polyfills on npm reorder the entries of a form and drop options.
import { concat } from "../runtime/concat";
import { CHUNK_BYTES, CHUNKS, LENGTH, PIECES, type Piece } from "../runtime/pieces";
import { asIO, bridge } from "./bridge";

function piecesOf(part: unknown, endings: EndingType): Piece[] {
  if (part instanceof ArrayBuffer) return [new Uint8Array(part).slice()];
  if (ArrayBuffer.isView(part)) return [new Uint8Array(part.buffer, part.byteOffset, part.byteLength).slice()];
  return Object(part)[PIECES] ?? [new TextEncoder().encode(endings === "native" ? `${part}`.replaceAll("\r\n", "\n") : `${part}`)];
}

export class Blob {
  readonly #pieces: Piece[];
  readonly #type: string;

  constructor(parts: Iterable<unknown> = [], options?: BlobPropertyBag) {
    const { type = "", endings = "transparent" } = options ?? {};
    if (typeof parts !== "object") throw new TypeError("the parts of a Blob must be a list");
    if (endings !== "transparent" && endings !== "native") throw new TypeError('endings must be "transparent" or "native"');
    this.#pieces = [...parts].flatMap((part) => piecesOf(part, endings));
    this.#type = /[^ -~]/.test(type) ? "" : `${type}`.toLowerCase();
  }

  get [PIECES]() {
    return this.#pieces;
  }

  async *[CHUNKS](): AsyncGenerator<Uint8Array> {
    for (const piece of this.#pieces) {
      for (let at = 0; at < piece.length; at += CHUNK_BYTES) yield asIO(() => piece.subarray(at, at + CHUNK_BYTES).slice());
    }
  }

  get size() {
    return this.#pieces.reduce((size, piece) => size + piece.length, 0);
  }

  get type() {
    return this.#type;
  }

  get [Symbol.toStringTag](): string {
    return "Blob";
  }

  slice(start = 0, end = this.size, type?: string) {
    let [from, to] = [start, end].map((given) => Math.trunc(given) || 0).map((at) => (at < 0 ? this.size + at : at));
    const pieces: Piece[] = [];
    for (const piece of this[PIECES]) {
      const first = Math.max(from, 0);
      if (first < Math.min(to, piece.length)) pieces.push(piece.subarray(first, to));
      from -= piece.length;
      to -= piece.length;
    }
    return new Blob([{ [PIECES]: pieces }], { type });
  }

  bytes() {
    return asIO(() => {
      const pieces = this[PIECES];
      return pieces.length === 1 ? pieces[0].slice() : concat(pieces.map((piece) => (piece instanceof Uint8Array ? piece : piece.slice())));
    });
  }

  async arrayBuffer() {
    return (await this.bytes()).buffer;
  }

  async text() {
    return new TextDecoder().decode(await this.bytes());
  }

  stream() {
    const chunks = this[CHUNKS]();
    return new ReadableStream({
      async pull(controller) {
        const { done, value } = await chunks.next();
        if (done) controller.close();
        else controller.enqueue(value);
      },
    });
  }
}

export class File extends Blob {
  readonly #name: string;
  readonly #lastModified: number;

  constructor(parts: Iterable<unknown>, name: string, options?: FilePropertyBag) {
    if (name === undefined) throw new TypeError("a File needs its parts and a name");
    super(parts, options);
    this.#name = `${name}`.toWellFormed();
    this.#lastModified = Number(options?.lastModified ?? Date.now()) || 0;
  }

  get name() {
    return this.#name;
  }

  get lastModified() {
    return this.#lastModified;
  }

  override get [Symbol.toStringTag]() {
    return "File";
  }
}

type NodeStream = AsyncIterable<Uint8Array> & { path?: string; [LENGTH]?: number; on(event: string, listener: () => void): void };

/** On Node, clients such as axios put a stream into a form of the package form-data. Their builds for browsers put it into this one. */
class StreamedFile extends File {
  #stream: NodeStream | undefined;

  constructor(stream: NodeStream, name: unknown, type: unknown) {
    super([], `${name ?? stream.path?.split("/").pop() ?? "blob"}`, { type: type as string });
    this.#stream = stream;
    stream.on("error", () => {}); // reading it throws the error
  }

  override get size() {
    return this.#stream?.[LENGTH] ?? Number.NaN;
  }

  override get [PIECES](): Piece[] {
    throw new TypeError(`${this.name} is a stream, which can only be sent: use fs.openAsBlob`);
  }

  override async *[CHUNKS]() {
    const stream = this.#stream;
    if (!stream) throw new TypeError(`${this.name} is a stream, which can be sent only once: use fs.openAsBlob`);
    this.#stream = undefined;
    bridge.claims.claim(stream, `the file ${this.name}`);
    yield* stream;
  }
}

/** Packages such as fetch-blob have their own. */
type BlobLike = { name?: string; size: number; type: string; stream(): AsyncIterable<Uint8Array> };

const isBlobLike = (value: unknown): value is BlobLike => typeof Object(value).stream === "function" && ["Blob", "File"].includes(Object(value)[Symbol.toStringTag]);

const streamOf = (blob: BlobLike): NodeStream => ({ [LENGTH]: blob.size, [Symbol.asyncIterator]: () => blob.stream()[Symbol.asyncIterator](), on() {} });

type Entry = [name: string, value: string | File];

function entryOf(args: unknown[]): Entry {
  if (args.length < 2) throw new TypeError("an entry of a form needs a name and a value");
  const [name, value, filename] = [`${args[0]}`.toWellFormed(), args[1], args[2]];
  if (typeof Object(value).pipe === "function") return [name, new StreamedFile(value as NodeStream, filename, args[3])];
  if (!(value instanceof Blob)) {
    if (isBlobLike(value)) return [name, new StreamedFile(streamOf(value), filename ?? value.name, value.type)];
    if (filename !== undefined) throw new TypeError("only a Blob or File can have a file name");
    return [name, `${value}`.toWellFormed()];
  }
  if (value instanceof File && filename === undefined) return [name, value];
  return [name, new File([value], `${filename ?? "blob"}`, { type: value.type, lastModified: (value as File).lastModified })];
}

export class FormData {
  #entries: Entry[] = [];

  constructor(form?: unknown) {
    if (form !== undefined) throw new TypeError("FormData takes no argument: call append for each entry");
  }

  append(...args: unknown[]) {
    this.#entries.push(entryOf(args));
  }

  set(...args: unknown[]) {
    const entry = entryOf(args);
    const first = this.#entries.findIndex(([name]) => name === entry[0]);
    this.delete(entry[0]);
    this.#entries.splice(first < 0 ? this.#entries.length : first, 0, entry);
  }

  delete(name: string) {
    this.#entries = this.#entries.filter(([key]) => key !== `${name}`);
  }

  getAll(name: string) {
    return this.#entries.filter(([key]) => key === `${name}`).map(([, value]) => value);
  }

  get(name: string) {
    return this.getAll(name)[0] ?? null;
  }

  has(name: string) {
    return this.get(name) !== null;
  }

  *entries() {
    for (let i = 0; i < this.#entries.length; i++) yield [...this.#entries[i]] as Entry;
  }

  *keys() {
    for (const [name] of this) yield name;
  }

  *values() {
    for (const [, value] of this) yield value;
  }

  forEach(visit: (value: string | File, name: string, form: FormData) => void, self?: unknown) {
    for (const [name, value] of this) visit.call(self, value, name, this);
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  get [Symbol.toStringTag]() {
    return "FormData";
  }
}
