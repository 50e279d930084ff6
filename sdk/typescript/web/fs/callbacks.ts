// The calls in their callback form.
import { nextTick } from "../bridge";
import { type CopyOptions, cp as copy } from "./copy";
import { invalidType } from "./errors";
import { readInto, writeFrom } from "./handle";
import type { PathLike } from "./paths";
import { promised } from "./promised";
import * as sync from "./sync";

const PROMISIFIED = Symbol.for("nodejs.util.promisify.custom");

const single = (result: unknown) => (result === undefined ? [] : [result]);

function withCallback<Args extends unknown[], Result>(work: (...args: Args) => Result, valuesOf: (result: Result) => unknown[] = single) {
  const call = (...args: unknown[]): void => {
    while (args.length > 0 && args.at(-1) === undefined) args.pop();
    const callback = args.pop();
    if (typeof callback !== "function") throw invalidType("the last argument must be a callback");
    try {
      const values = valuesOf(work(...(args as Args)));
      nextTick(() => callback(null, ...values));
    } catch (error) {
      if (error instanceof TypeError || error instanceof RangeError) throw error; // as on Node, an invalid argument throws at once
      nextTick(() => callback(error));
    }
  };
  return Object.assign(call, { [PROMISIFIED]: promised(work) });
}

export const access = withCallback(sync.accessSync);
export const appendFile = withCallback(sync.appendFileSync);
export const chmod = withCallback(sync.chmodSync);
export const copyFile = withCallback(sync.copyFileSync);
export const fstat = withCallback(sync.fstatSync);
export const fsync = withCallback(sync.fsyncSync);
export const ftruncate = withCallback(sync.ftruncateSync);
export const futimes = withCallback(sync.futimesSync);
export const lstat = withCallback(sync.lstatSync);
export const mkdir = withCallback(sync.mkdirSync);
export const mkdtemp = withCallback(sync.mkdtempSync);
export const open = withCallback(sync.openSync);
export const opendir = withCallback(sync.opendirSync);
export const readdir = withCallback(sync.readdirSync);
export const readFile = withCallback(sync.readFileSync);
export const readlink = withCallback(sync.readlinkSync);
export const realpath = withCallback(sync.realpathSync);
export const rename = withCallback(sync.renameSync);
export const rm = withCallback(sync.rmSync);
export const rmdir = withCallback(sync.rmdirSync);
export const stat = withCallback(sync.statSync);
export const truncate = withCallback(sync.truncateSync);
export const unlink = withCallback(sync.unlinkSync);
export const utimes = withCallback(sync.utimesSync);
export const writeFile = withCallback(sync.writeFileSync);
export const read = withCallback(readInto, Object.values);
export const write = withCallback(writeFrom, Object.values);

Object.assign(realpath, { native: realpath });

export const close = (fd: number, callback?: unknown): void => (callback === undefined ? sync.closeSync(fd) : withCallback(sync.closeSync)(fd, callback));

export function cp(from: PathLike, to: PathLike, ...rest: unknown[]): void {
  const callback = rest.pop();
  if (typeof callback !== "function") throw invalidType("the last argument must be a callback");
  promised(copy)(from, to, rest[0] as CopyOptions).then(() => callback(null), (error) => callback(error));
}

export function exists(path: PathLike, callback: (found: boolean) => void): void {
  const found = sync.existsSync(path);
  nextTick(() => callback(found));
}
Object.assign(exists, { [PROMISIFIED]: promised(sync.existsSync) });
