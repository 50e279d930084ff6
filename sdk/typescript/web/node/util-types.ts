const isA = (type: abstract new (...args: never[]) => unknown) => (value: unknown) => value instanceof type;

const TypedArray = Object.getPrototypeOf(Uint8Array);

export const [isArrayBuffer, isDataView, isTypedArray, isUint8Array] = [ArrayBuffer, DataView, TypedArray, Uint8Array].map(isA);
export const [isDate, isMap, isPromise, isRegExp, isSet] = [Date, Map, Promise, RegExp, Set].map(isA);
export const isAnyArrayBuffer = (value: unknown) => value instanceof ArrayBuffer || value instanceof SharedArrayBuffer;
export const isArrayBufferView = ArrayBuffer.isView;
export const isNativeError = Error.isError;

export default { isAnyArrayBuffer, isArrayBuffer, isArrayBufferView, isDataView, isDate, isMap, isNativeError, isPromise, isRegExp, isSet, isTypedArray, isUint8Array };
