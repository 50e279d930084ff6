// What is known of a file without reading it.
import { constants } from "./constants";
import { closeSync, openFor } from "./descriptors";
import { nameIn, type Options, optionsOf } from "./encoding";
import { invalidType, systemError } from "./errors";
import { absolute, type PathLike, pathOf } from "./paths";
import { descriptorCall, pathCall } from "./system";

type StatOptions = { bigint?: boolean; throwIfNoEntry?: boolean };

const FILESTAT_FIELDS = 8;
const DIRECTORY = 3;
const REGULAR_FILE = 4;
const SET_BOTH_TIMES = 5;

class Entry {
  readonly #type: number;

  constructor(type: number) {
    this.#type = type;
  }

  isFile(): boolean {
    return this.#type === REGULAR_FILE;
  }

  isDirectory(): boolean {
    return this.#type === DIRECTORY;
  }
}
for (const kind of ["SymbolicLink", "BlockDevice", "CharacterDevice", "FIFO", "Socket"]) Reflect.set(Entry.prototype, `is${kind}`, () => false);

export class Dirent extends Entry {
  readonly path: string;

  constructor(
    readonly name: string,
    type: number,
    readonly parentPath: string,
  ) {
    super(type);
    this.path = parentPath;
  }
}

export class Stats extends Entry {
  readonly size: number;
  declare readonly atime: Date;
  declare readonly mtime: Date;

  constructor(filestat: BigUint64Array) {
    const [dev, ino, type, nlink, size, atime, mtime, ctime] = Array.from(filestat, Number);
    super(type);
    this.size = size;
    const mode = this.isDirectory() ? constants.S_IFDIR | 0o755 : constants.S_IFREG | 0o644;
    Object.assign(this, { dev, ino, mode, nlink, uid: 0, gid: 0, rdev: 0, blksize: 4096, blocks: Math.ceil(size / 512) });
    for (const [name, nanoseconds] of Object.entries({ atime, mtime, ctime, birthtime: ctime })) {
      const ms = Math.round(nanoseconds / 1000) / 1000;
      Object.assign(this, { [`${name}Ms`]: ms, [name]: new Date(Math.round(ms)) });
    }
  }
}

function toStats(filestat: BigUint64Array, options?: StatOptions): Stats {
  const stats = new Stats(filestat);
  if (!options?.bigint) return stats;
  for (const [name, value] of Object.entries(stats)) {
    if (typeof value === "number") Reflect.set(stats, name, BigInt(Math.floor(value)));
  }
  const [dev, ino, , , , atimeNs, mtimeNs, ctimeNs] = filestat;
  return Object.assign(stats, { dev, ino, atimeNs, mtimeNs, ctimeNs, birthtimeNs: ctimeNs });
}

export function statsOf(syscall: string, path: PathLike, options?: StatOptions): Stats | undefined {
  const filestat = new BigUint64Array(FILESTAT_FIELDS);
  try {
    pathCall(syscall, "path_filestat_get", 0, pathOf(path), filestat);
  } catch (error) {
    if (options?.throwIfNoEntry === false && ["ENOENT", "ENOTDIR"].includes((error as { code: string }).code)) return undefined;
    throw error;
  }
  return toStats(filestat, options);
}

export const statSync = (path: PathLike, options?: StatOptions) => statsOf("stat", path, options);

export const lstatSync = (path: PathLike, options?: StatOptions) => statsOf("lstat", path, options);

export function fstatSync(fd: number, options?: StatOptions): Stats {
  const filestat = new BigUint64Array(FILESTAT_FIELDS);
  descriptorCall("fstat", "fd_filestat_get", fd, filestat);
  return toStats(filestat, options);
}

export function existsSync(path: PathLike): boolean {
  try {
    return statSync(path) !== undefined;
  } catch (error) {
    if (error instanceof DOMException) throw error; // the host has no files, so false might be wrong
    return false;
  }
}

/** Every folder takes new files. Only the host knows whether a file is packed. */
function checkWritable(syscall: string, path: string): void {
  if (statsOf(syscall, path)?.isFile()) closeSync(openFor(syscall, path, constants.O_WRONLY));
}

export function accessSync(given: PathLike, mode = constants.F_OK): void {
  const path = pathOf(given);
  const stats = statsOf("access", path);
  if (mode & constants.W_OK) checkWritable("access", path);
  if (mode & constants.X_OK && stats?.isFile()) throw systemError("EACCES", "access", path);
}

/** Files have no permissions, so it only checks the path. */
export function chmodSync(path: PathLike): void {
  checkWritable("chmod", pathOf(path));
}

export function realpathSync(path: PathLike, options?: Options) {
  const real = absolute(`${pathOf(path)}/.`);
  lstatSync(real);
  return nameIn(optionsOf(options).encoding, real);
}
realpathSync.native = realpathSync;

/** No file is a link. */
export function readlinkSync(path: PathLike): never {
  statsOf("readlink", path);
  throw systemError("EINVAL", "readlink", pathOf(path));
}

function nanosecondsOf(time: Date | number | string): number {
  const nanoseconds = time instanceof Date ? time.getTime() * 1e6 : Number(time) * 1e9;
  if (!(nanoseconds >= 0 && nanoseconds < 2 ** 63)) throw invalidType("a time must be a Date or a number of seconds, from 1970 to 2261");
  return nanoseconds;
}

export function utimesSync(path: PathLike, accessed: Date | number, modified: Date | number): void {
  pathCall("utime", "path_filestat_set_times", 0, pathOf(path), nanosecondsOf(accessed), nanosecondsOf(modified), SET_BOTH_TIMES);
}

export function futimesSync(fd: number, accessed: Date | number, modified: Date | number): void {
  descriptorCall("futime", "fd_filestat_set_times", fd, nanosecondsOf(accessed), nanosecondsOf(modified), SET_BOTH_TIMES);
}
