// The file calls of WASI, with Node's errors. A module imports them only if it has this file.
import { bridge } from "../bridge";
import { type WasiFunction, wasi } from "../wasi";
import { codeOf, integerUpTo, systemError } from "./errors";
import { absolute } from "./paths";

type Argument = number | ArrayBufferView;

/** The descriptor of /. */
export const ROOT = 3;

/** The files are the running attempt's, which may be another customer's job. */
export function rejectStray(syscall: string, ...paths: string[]): void {
  if (!bridge.isStray()) return;
  const error = systemError("EACCES", syscall, ...paths);
  error.message += "; a timer of an earlier attempt cannot use this attempt's files: if the handler needs them, create its rate limiter or queue inside the handler";
  throw error;
}

/** The descriptors that such a timer has opened for reading. Any other number that it has may now mean another file. */
export const strayDescriptors = new Set<number>();

/** Each string among the arguments is a path. */
export function pathCall(syscall: string, name: WasiFunction, ...args: (Argument | string)[]): void {
  const paths = args.filter((value) => typeof value === "string");
  if (paths.includes("")) throw systemError("ENOENT", syscall, ...paths);
  const onlyLooks = name === "path_open" || name === "path_filestat_get"; // openFor checks its flags
  if (!onlyLooks || `${absolute(paths[0])}/`.startsWith("/tmp/")) rejectStray(syscall, ...paths);
  const encoded = args.flatMap((value): Argument[] => {
    if (typeof value !== "string") return [value];
    const bytes = new TextEncoder().encode(absolute(value).slice(1) || ".");
    return [bytes, bytes.length];
  });
  const errno = wasi(name, ROOT, ...encoded);
  if (errno === 0) return;
  throw systemError(codeOf(errno), syscall, ...paths);
}

export function descriptorCall(syscall: string, name: WasiFunction, fd: number, ...args: Argument[]): void {
  if (integerUpTo(2 ** 31 - 1, "fd", fd) === ROOT) throw systemError("EBADF", syscall);
  if (fd > ROOT && !strayDescriptors.has(fd)) rejectStray(syscall);
  const errno = wasi(name, fd, ...args);
  if (errno !== 0) throw systemError(codeOf(errno), syscall);
}
