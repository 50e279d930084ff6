// structuredClone. The small polyfills on npm turn what they do not know into {}, and drop the option transfer.

type Copies = Map<unknown, unknown>;

const ERRORS = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];
const BOXES = [Boolean, Number, String, BigInt];
const IMMUTABLE = /^(?:Blob|File|CryptoKey)$/;
const OPAQUE = /^(?:Promise|Symbol|Weak\w+|\w*Generator|.*Iterator|\w+Stream|URL|URLSearchParams|Headers|Request|Response|FormData|Abort\w+)$/;

const cannotClone = (what: string) => new DOMException(`${what} cannot be cloned`, "DataCloneError");

const define = (object: object, key: string, value: unknown, enumerable: boolean) =>
  Object.defineProperty(object, key, { value, enumerable, writable: true, configurable: true });

/** Returns the copy of an object that refers to no other value, apart from the buffer of a view. */
function copyLeaf(value: object, copies: Copies): object | undefined {
  if (value instanceof Date) return new Date(value.getTime());
  if (value instanceof RegExp) return new RegExp(value.source, value.flags);
  if (value instanceof ArrayBuffer) return value.slice(0);
  if (value instanceof SharedArrayBuffer) return value;
  if (value instanceof DOMException) return new DOMException(value.message, value.name);
  if (BOXES.some((box) => value instanceof box)) return Object(value.valueOf());
  const tag = String(Reflect.get(value, Symbol.toStringTag));
  if (ArrayBuffer.isView(value)) return new (Reflect.get(globalThis, tag))(copy(value.buffer, copies), value.byteOffset, Reflect.get(value, "length") ?? value.byteLength);
  if (OPAQUE.test(tag)) throw cannotClone(`an object of the class ${tag}`);
  return IMMUTABLE.test(tag) ? value : undefined;
}

function copy(value: unknown, copies: Copies): unknown {
  if (typeof value === "function" || typeof value === "symbol") throw cannotClone(`a ${typeof value}`);
  if (typeof value !== "object" || value === null) return value;
  if (copies.has(value)) return copies.get(value);
  const remember = <Copy>(made: Copy) => {
    copies.set(value, made);
    return made;
  };
  const isPlain = Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype;
  const leaf = isPlain ? undefined : copyLeaf(value, copies);
  if (leaf) return remember(leaf);
  if (value instanceof Map) {
    const map = remember(new Map());
    for (const [key, item] of value) map.set(copy(key, copies), copy(item, copies));
    return map;
  }
  if (value instanceof Set) {
    const set = remember(new Set());
    for (const item of value) set.add(copy(item, copies));
    return set;
  }
  if (value instanceof Error) {
    const error = remember(new (ERRORS.find((type) => type.name === value.name) ?? Error)(value.message));
    if (Object.hasOwn(value, "cause")) define(error, "cause", copy(value.cause, copies), false);
    return define(error, "stack", value.stack, false);
  }
  const object = remember(Array.isArray(value) ? new Array(value.length) : {});
  for (const [key, item] of Object.entries(value)) define(object, key, copy(item, copies), true);
  return object;
}

export function structuredClone(...args: [value: unknown, options?: StructuredSerializeOptions]): unknown {
  if (!(0 in args)) throw new TypeError("structuredClone needs a value");
  const transferred = [...(args[1]?.transfer ?? [])];
  if (!transferred.every((item) => item instanceof ArrayBuffer)) throw new DOMException("only an ArrayBuffer can be transferred", "DataCloneError");
  const result = copy(args[0], new Map());
  for (const buffer of transferred) buffer.transfer(0);
  return result;
}
