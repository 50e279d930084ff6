// The deprecated members of node:util, which old versions of packages such as form-data call.
import types from "./util-types";

const isOfType = (type: string) => (value: unknown) => typeof value === type;

export const _extend = Object.assign;
export const isArray = Array.isArray;
export const isBoolean = /* @__PURE__ */ isOfType("boolean");
export const isFunction = /* @__PURE__ */ isOfType("function");
export const isNumber = /* @__PURE__ */ isOfType("number");
export const isString = /* @__PURE__ */ isOfType("string");
export const isSymbol = /* @__PURE__ */ isOfType("symbol");
export const isUndefined = /* @__PURE__ */ isOfType("undefined");
export const isDate = (value: unknown) => types.isDate(value);
export const isRegExp = (value: unknown) => types.isRegExp(value);
export const isError = (value: unknown) => value instanceof Error;
export const isNull = (value: unknown) => value === null;
export const isNullOrUndefined = (value: unknown) => value === null || value === undefined;
export const isObject = (value: unknown) => typeof value === "object" && value !== null;
export const isPrimitive = (value: unknown) => Object(value) !== value;

/** To name the class would add it to each module. */
export const isBuffer = (value: unknown) => value instanceof Uint8Array && "readUInt8" in value;
