// Errors with Node's codes and messages.

/** Each code's number in WASI, its number on Linux, and its text. */
const SYSTEM_ERRORS = {
  EACCES: [2, 13, "permission denied"],
  EBADF: [8, 9, "bad file descriptor"],
  EEXIST: [20, 17, "file already exists"],
  EINVAL: [28, 22, "invalid argument"],
  EIO: [29, 5, "i/o error"],
  EISDIR: [31, 21, "illegal operation on a directory"],
  EMFILE: [33, 24, "too many open files"],
  ENAMETOOLONG: [37, 36, "name too long"],
  ENOENT: [44, 2, "no such file or directory"],
  ENOSPC: [51, 28, "no space left on device"],
  ENOSYS: [52, 38, "function not implemented"],
  ENOTDIR: [54, 20, "not a directory"],
  ENOTEMPTY: [55, 39, "directory not empty"],
  EPERM: [63, 1, "operation not permitted"],
  EROFS: [69, 30, "read-only file system"],
} as const;

export const errorNumbers = () => Object.fromEntries(Object.entries(SYSTEM_ERRORS).map(([code, [, errno]]) => [code, errno]));

export type Code = keyof typeof SYSTEM_ERRORS;

export const codeOf = (wasiErrno: number): Code => (Object.keys(SYSTEM_ERRORS) as Code[]).find((code) => SYSTEM_ERRORS[code][0] === wasiErrno) ?? "EIO";

export function systemError(code: Code, syscall: string, ...paths: string[]): Error {
  const [, errno, text] = SYSTEM_ERRORS[code];
  const [path, dest] = paths;
  const isPackageData = code === "ENOENT" && path?.startsWith("/node_modules/");
  const remedy = isPackageData ? `; add ${path.slice(1)} or its folder to "files" in plugin.yaml` : "";
  const error = new Error(`${code}: ${text}, ${syscall}${paths.map((each) => ` '${each}'`).join(" ->")}${remedy}`);
  return Object.assign(error, { errno: -errno, code, syscall }, paths.length > 0 && { path }, paths.length > 1 && { dest });
}

export const withCode = (code: string, error: Error): Error => Object.assign(error, { code });

export const abortError = (signal: AbortSignal): Error => withCode("ABORT_ERR", Object.assign(new Error("The operation was aborted", { cause: signal.reason }), { name: "AbortError" }));

export const invalidType = (text: string): Error => withCode("ERR_INVALID_ARG_TYPE", new TypeError(text));

export const invalidValue = (text: string): Error => withCode("ERR_INVALID_ARG_VALUE", new TypeError(text));

export function integerUpTo(most: number, name: string, value: unknown): number {
  if (typeof value !== "number") throw invalidType(`${name} must be a number, but is of type ${typeof value}`);
  if (!Number.isInteger(value) || value < 0 || value > most) throw withCode("ERR_OUT_OF_RANGE", new RangeError(`${name} must be an integer from 0 to ${most}, but is ${value}`));
  return value;
}
