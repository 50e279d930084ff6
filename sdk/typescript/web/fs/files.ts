// Calls on whole files.
import { constants } from "./constants";
import { closeSync, ftruncateSync, openFor, transfer, writeAll } from "./descriptors";
import { bytesOf, decoded, type Options, optionsOf } from "./encoding";
import { systemError } from "./errors";
import { type PathLike, pathOf } from "./paths";
import { fstatSync } from "./stats";
import { pathCall, ROOT } from "./system";

/** A descriptor that is given stays open. */
export function withOpen<Result>(syscall: string, file: PathLike | number, flags: string | number, use: (fd: number) => Result): Result {
  if (typeof file === "number") return use(file);
  const fd = openFor(syscall, file, flags);
  try {
    return use(fd);
  } finally {
    closeSync(fd);
  }
}

function readRest(fd: number): Uint8Array {
  const stats = fstatSync(fd);
  if (stats.isDirectory()) throw systemError("EISDIR", "read");
  const bytes = new Uint8Array(stats.size);
  let length = 0;
  for (;;) {
    const count = transfer("read", fd, bytes.subarray(length));
    length += count;
    if (count === 0 || length === bytes.length) return bytes.subarray(0, length);
  }
}

export function readFileSync(file: PathLike | number, options?: Options) {
  const { encoding, flag = "r" } = optionsOf(options);
  return decoded(withOpen("open", file, flag, readRest), encoding);
}

export function writeFileSync(file: PathLike | number, data: unknown, options?: Options): void {
  const { encoding, flag = "w" } = optionsOf(options);
  const bytes = bytesOf(data, encoding);
  withOpen("open", file, flag, (fd) => writeAll(fd, bytes));
}

export function appending(options: Options): Options {
  const { flag = "a", ...others } = optionsOf(options);
  return { ...others, flag };
}

export const appendFileSync = (file: PathLike | number, data: unknown, options?: Options): void => writeFileSync(file, data, appending(options));

export function copyFileSync(from: PathLike, to: PathLike, mode = 0): void {
  const bytes = withOpen("copyfile", pathOf(from), "r", readRest);
  withOpen("copyfile", pathOf(to), mode & constants.COPYFILE_EXCL ? "wx" : "w", (fd) => writeAll(fd, bytes));
}

export const truncateSync = (path: PathLike, length?: number): void => withOpen("open", path, "r+", (fd) => ftruncateSync(fd, length));

export const renameSync = (from: PathLike, to: PathLike): void => pathCall("rename", "path_rename", pathOf(from), ROOT, pathOf(to));

export const unlinkSync = (path: PathLike): void => pathCall("unlink", "path_unlink_file", pathOf(path));
