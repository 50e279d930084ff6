// Calls WASI preview 1 through what build/wasi.mjs generates.
import { bridge } from "./bridge";
import functions from "./wasi.json";

export type WasiFunction = keyof typeof functions;

const names = Object.keys(functions);

/** The engine never moves a buffer, so the address is valid for as long as the view is referenced. */
export const addressOf = (view: ArrayBufferView): number => bridge.host.addressOf(new Uint8Array(view.buffer, view.byteOffset, view.byteLength)) >>> 0;

/** Returns the error number, or 0. A view is passed as its address. */
export function wasi(name: WasiFunction, ...args: (number | ArrayBufferView)[]): number {
  const numbers = Float64Array.from(args, (value) => (typeof value === "number" ? value : addressOf(value)));
  return bridge.host.wasi(names.indexOf(name), new Uint8Array(numbers.buffer));
}
