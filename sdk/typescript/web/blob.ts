// Blob, File and FormData, in memory. The polyfills on npm reorder the entries of a form and drop options.

const contents = new WeakMap<object, Uint8Array<ArrayBuffer>>();
const contentOf = (blob: Blob) => contents.get(blob) as Uint8Array<ArrayBuffer>;

function bytesOf(part: unknown, endings: EndingType): Uint8Array {
  if (part instanceof Blob) return contentOf(part);
  if (part instanceof ArrayBuffer) return new Uint8Array(part);
  if (ArrayBuffer.isView(part)) return new Uint8Array(part.buffer, part.byteOffset, part.byteLength);
  return new TextEncoder().encode(endings === "native" ? `${part}`.replaceAll("\r\n", "\n") : `${part}`);
}

export class Blob {
  readonly #type: string;

  constructor(parts: Iterable<unknown> = [], options?: BlobPropertyBag) {
    const { type = "", endings = "transparent" } = options ?? {};
    if (typeof parts !== "object") throw new TypeError("the parts of a Blob must be a list");
    if (endings !== "transparent" && endings !== "native") throw new TypeError('endings must be "transparent" or "native"');
    const chunks = [...parts].map((part) => bytesOf(part, endings));
    const all = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
    let at = 0;
    for (const chunk of chunks) {
      all.set(chunk, at);
      at += chunk.length;
    }
    contents.set(this, all);
    this.#type = /[^ -~]/.test(type) ? "" : `${type}`.toLowerCase();
  }

  get size() {
    return contentOf(this).length;
  }

  get type() {
    return this.#type;
  }

  get [Symbol.toStringTag](): string {
    return "Blob";
  }

  slice(start?: number, end?: number, type?: string) {
    return new Blob([contentOf(this).subarray(start, end)], { type });
  }

  async bytes() {
    return contentOf(this).slice();
  }

  async arrayBuffer() {
    return contentOf(this).slice().buffer;
  }

  async text() {
    return new TextDecoder().decode(contentOf(this));
  }

  stream() {
    const bytes = contentOf(this).slice();
    return new ReadableStream({
      start(controller) {
        if (bytes.length > 0) controller.enqueue(bytes);
        controller.close();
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

type Entry = [name: string, value: string | File];

function entryOf(args: unknown[]): Entry {
  if (args.length < 2) throw new TypeError("an entry of a form needs a name and a value");
  const [name, value, filename] = [`${args[0]}`.toWellFormed(), args[1], args[2]];
  if (!(value instanceof Blob)) {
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
