// Opens, reads and writes by file descriptor.
import { bridge } from "../bridge";
import { addressOf } from "../wasi";
import { constants } from "./constants";
import { bytesOf } from "./encoding";
import { integerUpTo, invalidType, invalidValue } from "./errors";
import { type PathLike, pathOf } from "./paths";
import { fstatSync } from "./stats";
import { descriptorCall, pathCall, rejectStray, strayDescriptors } from "./system";

type Position = number | bigint | null | undefined;
type Range = { offset?: number | null; length?: number | null; position?: Position };

const { O_APPEND, O_CREAT, O_DIRECTORY, O_EXCL, O_RDONLY, O_RDWR, O_TRUNC, O_WRONLY } = constants;

/** In the order of their bits in WASI. */
const OPEN_FLAGS = [O_CREAT, O_DIRECTORY, O_EXCL, O_TRUNC];
const RIGHT_TO_READ = 2;
const RIGHT_TO_WRITE = 64;

function parseFlags(text: string): number {
  if (!/^(?:rs?|wx?|a[sx]?)\+?$/.test(text)) throw invalidValue(`"${text}" is not a flag for opening a file`);
  let flags = O_RDONLY;
  if (text[0] === "w") flags = O_WRONLY | O_CREAT | O_TRUNC;
  if (text[0] === "a") flags = O_WRONLY | O_CREAT | O_APPEND;
  if (text.includes("x")) flags |= O_EXCL;
  return text.endsWith("+") ? (flags & ~O_WRONLY) | O_RDWR : flags;
}

export function openFor(syscall: string, path: PathLike, given: string | number): number {
  const flags = typeof given === "number" ? given : parseFlags(given);
  const openFlags = OPEN_FLAGS.reduce((bits, flag, i) => (flags & flag ? bits | (1 << i) : bits), 0);
  const rights = (flags & O_WRONLY ? 0 : RIGHT_TO_READ) | (flags & (O_WRONLY | O_RDWR) ? RIGHT_TO_WRITE : 0);
  if (flags & (O_WRONLY | O_RDWR | O_CREAT | O_TRUNC)) rejectStray(syscall, pathOf(path));
  const fd = new Uint32Array(1);
  pathCall(syscall, "path_open", 0, pathOf(path), openFlags, rights, 0, flags & O_APPEND ? 1 : 0, fd);
  if (bridge.isStray()) strayDescriptors.add(fd[0]);
  else strayDescriptors.delete(fd[0]);
  return fd[0];
}

export const openSync = (path: PathLike, flags?: string | number | null): number => openFor("open", path, flags ?? "r");

export const closeSync = (fd: number): void => descriptorCall("close", "fd_close", fd);

export function ftruncateSync(fd: number, length = 0): void {
  descriptorCall("ftruncate", "fd_filestat_set_size", fd, integerUpTo(Number.MAX_SAFE_INTEGER, "the length", Math.max(length, 0)));
}

/** Files are in memory, so it only checks the descriptor. */
export const fsyncSync = (fd: number): void => void fstatSync(fd);

export function transfer(direction: "read" | "write", fd: number, bytes: Uint8Array, position?: Position): number {
  const vector = Uint32Array.of(addressOf(bytes), bytes.length);
  const count = new Uint32Array(1);
  const at = Number(position ?? -1);
  if (at === -1) descriptorCall(direction, `fd_${direction}`, fd, vector, 1, count);
  else descriptorCall(direction, `fd_p${direction}`, fd, vector, 1, integerUpTo(Number.MAX_SAFE_INTEGER, "position", at), count);
  return count[0];
}

/** The range is an object, or its members one after another. */
function transferRange(direction: "read" | "write", fd: number, buffer: unknown, [first, length, position]: unknown[]): number {
  if (!ArrayBuffer.isView(buffer)) throw invalidType("the buffer must be a Buffer, typed array or DataView");
  const range = (typeof first === "object" && first !== null ? first : { offset: first, length, position }) as Range;
  const start = integerUpTo(buffer.byteLength, "offset", range.offset ?? 0);
  const room = buffer.byteLength - start;
  return transfer(direction, fd, bytesOf(buffer).subarray(start, start + integerUpTo(room, "length", range.length ?? room)), range.position);
}

export const readSync = (fd: number, buffer: unknown, ...range: unknown[]): number => transferRange("read", fd, buffer, range);

export function writeSync(fd: number, data: unknown, ...rest: unknown[]): number {
  if (typeof data !== "string") return transferRange("write", fd, data, rest);
  const [position, encoding] = rest;
  return transfer("write", fd, bytesOf(data, encoding as string), typeof position === "number" ? position : null);
}

export function writeAll(fd: number, bytes: Uint8Array, position?: number): void {
  let written = 0;
  while (written < bytes.length) written += transfer("write", fd, bytes.subarray(written), position === undefined ? null : position + written);
}
