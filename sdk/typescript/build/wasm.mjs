// Reads and writes as much of the WebAssembly binary format as linking needs.

export const SECTION = { type: 1, import: 2, function: 3, table: 4, memory: 5, global: 6, export: 7, element: 9, code: 10, data: 11, dataCount: 12 };

const HEADER_BYTES = 8;

/**
 * @param {number[]} bytes
 * @param {number} n
 */
export function appendLeb128(bytes, n) {
  for (; n > 127; n >>>= 7) bytes.push((n & 127) | 128);
  bytes.push(n);
  return bytes;
}

/** @param {number} n */
export const leb128 = (n) => Buffer.from(appendLeb128([], n));

/** @param {Buffer} content */
export const sized = (content) => Buffer.concat([leb128(content.length), content]);

/**
 * Returns an i32.const. It takes a signed LEB128, so one more byte keeps the number positive.
 * @param {number} n
 */
function constant(n) {
  const digits = leb128(n);
  digits[digits.length - 1] |= 128;
  return [0x41, ...digits, 0];
}

/**
 * Returns a data segment that is placed at an address.
 * @param {number} at
 * @param {Buffer} content
 */
export function activeSegment(at, content) {
  return Buffer.concat([Buffer.from([0, ...constant(at), 0x0b]), sized(content)]);
}

export class Reader {
  at = 0;

  /** @param {Buffer} bytes */
  constructor(bytes) {
    this.bytes = bytes;
  }

  get done() {
    return this.at >= this.bytes.length;
  }

  byte() {
    return this.bytes[this.at++];
  }

  /** Reads an unsigned LEB128. It also skips a signed one. */
  number() {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.byte();
      value += (byte & 127) * scale;
      if (!(byte > 127)) return value;
    }
  }

  sized() {
    const length = this.number();
    this.at += length;
    return this.bytes.subarray(this.at - length, this.at);
  }

  /**
   * @template Item
   * @param {(reader: Reader) => Item} read
   */
  vector(read) {
    return Array.from({ length: this.number() }, () => read(this));
  }

  rest() {
    return this.bytes.subarray(this.at);
  }
}

export class Module {
  /** @param {Buffer} bytes */
  constructor(bytes) {
    this.header = bytes.subarray(0, HEADER_BYTES);
    /** @type {Map<number, Buffer>} */
    this.sections = new Map();
    for (const reader = new Reader(bytes.subarray(HEADER_BYTES)); !reader.done; ) this.sections.set(reader.byte(), reader.sized());
  }

  /** @param {number} id */
  section(id) {
    const content = this.sections.get(id);
    if (!content) throw new Error(`the module has no section ${id}`);
    return new Reader(content);
  }

  toBuffer() {
    return Buffer.concat([this.header, ...[...this.sections].flatMap(([id, content]) => [Buffer.from([id]), leb128(content.length), content])]);
  }
}

const CALL = 0x10;
const MEMORY_GROW = 0x40;
const WITH_FUNCTION_INDEX = [CALL, 0x12, 0xd2];

/** How many LEB128 immediates follow each opcode, as [first, last, count]. */
const IMMEDIATES = new Map(
  [
    [0x00, 0x01, 0], [0x02, 0x04, 1], [0x05, 0x05, 0], [0x0b, 0x0b, 0], [0x0c, 0x0d, 1], [0x0f, 0x0f, 0], [0x11, 0x11, 2], [0x13, 0x13, 2],
    [0x1a, 0x1b, 0], [0x20, 0x26, 1], [0x28, 0x3e, 2], [0x3f, 0x3f, 1], [0x41, 0x42, 1], [0x45, 0xc4, 0],
  ].flatMap(([first, last, count]) => Array.from({ length: last - first + 1 }, (_, i) => [first + i, count])),
);

/** The same for the instructions with the prefix 0xfc: saturating conversions and bulk memory. */
const PREFIXED_IMMEDIATES = [0, 0, 0, 0, 0, 0, 0, 0, 2, 1, 2, 1];

/**
 * @param {Reader} reader
 * @param {number} opcode
 */
function skipImmediates(reader, opcode) {
  if (opcode === 0x43 || opcode === 0x44) { // float constants
    reader.at += opcode === 0x43 ? 4 : 8;
    return;
  }
  let count = IMMEDIATES.get(opcode);
  if (opcode === 0x0e) count = reader.number() + 1; // br_table
  if (opcode === 0xfc) count = PREFIXED_IMMEDIATES[reader.number()];
  if (count === undefined) throw new Error(`the engine has an instruction that the linker does not know: 0x${opcode.toString(16)}`);
  for (; count > 0; count--) reader.number();
}

/**
 * Returns a function body with other function indexes, and with a call in place of each memory.grow.
 * @param {Buffer} body
 * @param {(index: number) => number} renumber
 * @param {number} grow
 */
export function relocate(body, renumber, grow) {
  const reader = new Reader(body);
  reader.vector(() => [reader.number(), reader.byte()]); // locals
  const pieces = [];
  let copied = 0;
  while (!reader.done) {
    const start = reader.at;
    const opcode = reader.byte();
    if (opcode === MEMORY_GROW || WITH_FUNCTION_INDEX.includes(opcode)) {
      const index = reader.number();
      const grows = opcode === MEMORY_GROW;
      pieces.push(body.subarray(copied, start), Buffer.from([grows ? CALL : opcode]), leb128(grows ? grow : renumber(index)));
      copied = reader.at;
    } else {
      skipImmediates(reader, opcode);
    }
  }
  return Buffer.concat([...pieces, body.subarray(copied)]);
}

/**
 * Returns a function body that leaves its work to another function if the stack pointer, which is global 0, is below an address.
 * @param {Buffer} body
 * @param {number} params how many both take
 * @param {number} lowest
 * @param {number} other
 */
export function withStackCheck(body, params, lowest, other) {
  const [IF, NO_RESULT, END, RETURN, LOCAL_GET, GLOBAL_GET, LESS_UNSIGNED] = [0x04, 0x40, 0x0b, 0x0f, 0x20, 0x23, 0x49];
  const reader = new Reader(body);
  reader.vector(() => [reader.number(), reader.byte()]); // locals
  const args = Array.from({ length: params }, (_, i) => [LOCAL_GET, i]).flat();
  const check = [GLOBAL_GET, 0, ...constant(lowest), LESS_UNSIGNED, IF, NO_RESULT, ...args, CALL, ...leb128(other), RETURN, END];
  return Buffer.concat([body.subarray(0, reader.at), Buffer.from(check), reader.rest()]);
}
