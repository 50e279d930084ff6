// The file calls of WASI, with Node's errors. A module imports them only if it has this file.
import { unsupported } from "../../runtime/unsupported";
import { type WasiFunction, wasi } from "../wasi";
import { codeOf, integerUpTo, systemError } from "./errors";
import { absolute } from "./paths";

type Argument = number | ArrayBufferView;

/** The descriptor of /. */
export const ROOT = 3;

/** Each string among the arguments is a path. */
export function pathCall(syscall: string, name: WasiFunction, ...args: (Argument | string)[]): void {
  const paths = args.filter((value) => typeof value === "string");
  if (paths.includes("")) throw systemError("ENOENT", syscall, ...paths);
  const encoded = args.flatMap((value): Argument[] => {
    if (typeof value !== "string") return [value];
    const bytes = new TextEncoder().encode(absolute(value).slice(1) || ".");
    return [bytes, bytes.length];
  });
  const errno = wasi(name, ROOT, ...encoded);
  if (errno === 0) return;
  if (codeOf(errno) === "EBADF") throw unsupported("On this host, using files", "upgrade Parley");
  throw systemError(codeOf(errno), syscall, ...paths);
}

export function descriptorCall(syscall: string, name: WasiFunction, fd: number, ...args: Argument[]): void {
  if (integerUpTo(2 ** 31 - 1, "fd", fd) === ROOT) throw systemError("EBADF", syscall);
  const errno = wasi(name, fd, ...args);
  if (errno !== 0) throw systemError(codeOf(errno), syscall);
}
