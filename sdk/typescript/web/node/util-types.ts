import { bridge } from "../bridge";

const isA = (type: abstract new (...args: never[]) => unknown) => (value: unknown) => value instanceof type;

const TypedArray = Object.getPrototypeOf(Uint8Array);

export const [isArrayBuffer, isDataView, isTypedArray, isUint8Array] = [ArrayBuffer, DataView, TypedArray, Uint8Array].map(isA);
export const [isDate, isMap, isPromise, isRegExp, isSet] = [Date, Map, Promise, RegExp, Set].map(isA);
export const isAnyArrayBuffer = (value: unknown) => value instanceof ArrayBuffer || value instanceof SharedArrayBuffer;
export const isArrayBufferView = ArrayBuffer.isView;
export const isNativeError = Error.isError;
export const [isSharedArrayBuffer, isWeakMap, isWeakSet] = [SharedArrayBuffer, WeakMap, WeakSet].map(isA);
export const [isInt8Array, isInt16Array, isInt32Array, isUint8ClampedArray, isUint16Array, isUint32Array] = [Int8Array, Int16Array, Int32Array, Uint8ClampedArray, Uint16Array, Uint32Array].map(isA);
export const [isFloat32Array, isFloat64Array, isBigInt64Array, isBigUint64Array] = [Float32Array, Float64Array, BigInt64Array, BigUint64Array].map(isA);

const hasTag = (pattern: string) => (value: unknown) => Object(value) === value && new RegExp(` (?:${pattern})]$`).test(Object.prototype.toString.call(value));

export const [isBigIntObject, isBooleanObject, isNumberObject, isStringObject, isSymbolObject] = ["BigInt", "Boolean", "Number", "String", "Symbol"].map(hasTag);
export const isBoxedPrimitive = hasTag("BigInt|Boolean|Number|String|Symbol");
export const [isAsyncFunction, isGeneratorFunction, isGeneratorObject] = ["Async(?:Generator)?Function", "(?:Async)?GeneratorFunction", "(?:Async)?Generator"].map(hasTag);
export const [isArgumentsObject, isMapIterator, isSetIterator] = ["Arguments", "Map Iterator", "Set Iterator"].map(hasTag);
export const isModuleNamespaceObject = hasTag("Module");
export const isExternal = () => false;

export const isProxy = (value: unknown) => bridge.host.isProxy(value);

export default {
  ...{ isExternal, isModuleNamespaceObject, isProxy },
  ...{ isAnyArrayBuffer, isArrayBuffer, isArrayBufferView, isDataView, isDate, isMap, isNativeError, isPromise, isRegExp, isSet, isTypedArray, isUint8Array },
  ...{ isSharedArrayBuffer, isWeakMap, isWeakSet, isInt8Array, isInt16Array, isInt32Array, isUint8ClampedArray, isUint16Array, isUint32Array },
  ...{ isFloat32Array, isFloat64Array, isBigInt64Array, isBigUint64Array, isBigIntObject, isBooleanObject, isNumberObject, isStringObject, isSymbolObject },
  ...{ isBoxedPrimitive, isAsyncFunction, isGeneratorFunction, isGeneratorObject, isArgumentsObject, isMapIterator, isSetIterator },
};
