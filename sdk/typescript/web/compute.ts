// Calls the operations of compute_run, which docs/reference/abi.md lists.
import type { Bytes } from "../runtime/host";
import { bridge } from "./bridge";

const ERR_NOT_AVAILABLE = -6;
const ERR_TOO_LARGE = -14;

export type Params = Record<string, string | number | Uint8Array | undefined>;

/** Makes the error for a parameter or input that the host rejects. */
type Rejection = (text: string, isTooLarge: boolean) => Error;

export const operationError: Rejection = (text) => new DOMException(text, "OperationError");

export function compute(operation: string, params: Params, input?: string | Uint8Array, reject = operationError): Bytes {
  const { compute_run, compute_read, packList } = bridge.host;
  const list: (string | Uint8Array)[] = [];
  for (const name in params) {
    const value = params[name];
    if (value !== undefined) list.push(name, typeof value === "object" ? value : `${value}`.toWellFormed());
  }
  const code = compute_run(operation, packList(list), input);
  if (code === 0) return compute_read(true) as Bytes;
  const text = compute_read() as string;
  throw code === ERR_NOT_AVAILABLE ? new DOMException(`not supported in plugins: ${text}`, "NotSupportedError") : reject(text, code === ERR_TOO_LARGE);
}

export const crc32 = (data: Uint8Array, initial: number) => new DataView(compute("crc32", { initial }, data).buffer).getUint32(0);

/** Returns the bytes of a buffer or view without copying them. */
export function bytesOf(data: unknown): Uint8Array {
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw new TypeError("the data must be an ArrayBuffer or a view of one: encode a string with TextEncoder");
}

/** Compares every byte, so that the time does not reveal the first difference. */
export const isEqual = (a: Uint8Array, b: Uint8Array) => a.length === b.length && a.reduce((difference, byte, i) => difference | (byte ^ b[i]), 0) === 0;

export function fillRandomly(bytes: Uint8Array): void {
  const step = 65536;
  for (let at = 0; at < bytes.length; at += step) crypto.getRandomValues(bytes.subarray(at, at + step) as Uint8Array<ArrayBuffer>);
}
