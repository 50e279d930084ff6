// Node's deep equality, for assert and util.

// biome-ignore lint/suspicious/noExplicitAny: it compares values of every type
type Value = any;
type Compare = (a: Value, b: Value) => boolean;

const isObject = (value: unknown): boolean => typeof value === "object" && value !== null;
const tagOf = (value: unknown) => Object.prototype.toString.call(value);
const bytesOf = (value: Value) => (ArrayBuffer.isView(value) ? new Uint8Array(value.buffer, value.byteOffset, value.byteLength) : new Uint8Array(value));

// biome-ignore lint/suspicious/noDoubleEquals: this is what assert.equal means
export const isLooselyEqual = (a: unknown, b: unknown) => a == b || Object.is(a, b);

function haveSameItems(a: Iterable<unknown>, b: Iterable<unknown>, isEqual: Compare): boolean {
  const unmatched = [...b];
  for (const item of a) {
    const at = unmatched.findIndex((other) => isEqual(item, other));
    if (at < 0) return false;
    unmatched.splice(at, 1);
  }
  return unmatched.length === 0;
}

/** Compares what an object has besides its enumerable properties. */
function haveSameContent(a: Value, b: Value, isEqual: Compare): boolean {
  if (Array.isArray(a)) return a.length === b.length;
  if (a instanceof Map || a instanceof Set) return haveSameItems(a, b, isEqual);
  if (a instanceof Error) return a.name === b.name && a.message === b.message;
  if (a instanceof RegExp || tagOf(a) === "[object URL]") return `${a}` === `${b}`;
  if (a instanceof ArrayBuffer || a instanceof DataView) return bytesOf(a).toHex() === bytesOf(b).toHex();
  const isBoxed = [Date, Number, String, Boolean, BigInt, Symbol].some((type) => a instanceof type);
  return !isBoxed || Object.is(a.valueOf(), b.valueOf());
}

export function isDeepEqual(first: unknown, second: unknown, isStrict: boolean): boolean {
  const parents: [Value, Value][] = [];
  const isEnumerable = (object: object, key: PropertyKey) => Object.prototype.propertyIsEnumerable.call(object, key);
  const keysOf = (object: object) => (isStrict ? Reflect.ownKeys(object).filter((key) => isEnumerable(object, key)) : Object.keys(object));
  const isEqual: Compare = (a, b) => {
    if (!isObject(a) || !isObject(b)) return isStrict ? Object.is(a, b) : !isObject(a) && !isObject(b) && isLooselyEqual(a, b);
    if (a === b || parents.some((pair) => pair[0] === a && pair[1] === b)) return true;
    if (tagOf(a) !== tagOf(b) || (isStrict && Object.getPrototypeOf(a) !== Object.getPrototypeOf(b))) return false;
    parents.push([a, b]);
    const keys = tagOf(a) === "[object URL]" ? undefined : keysOf(a); // a URL keeps its state under a symbol
    const haveSameProperties = () => !keys || (keys.length === keysOf(b).length && keys.every((key) => isEnumerable(b, key) && isEqual(a[key], b[key])));
    const result = haveSameContent(a, b, isEqual) && haveSameProperties();
    parents.pop();
    return result;
  };
  return isEqual(first, second);
}
