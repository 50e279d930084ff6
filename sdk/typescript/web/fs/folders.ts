// Calls on folders and their trees.
import { asIO, nextTick } from "../bridge";
import { constants } from "./constants";
import { nameIn, type Options, optionsOf } from "./encoding";
import { withCode } from "./errors";
import { unlinkSync, withOpen } from "./files";
import { absolute, childOf, type PathLike, parentOf, pathOf } from "./paths";
import { Dirent, existsSync, lstatSync, statSync } from "./stats";
import { descriptorCall, pathCall } from "./system";

const PAGE_BYTES = 16384;

/** The layout of WASI's dirent, which the name follows. */
const DIRENT = { nameLength: 16, type: 20, size: 24 };

function readEntries(fd: number, folder: string): Dirent[] {
  const entries: Dirent[] = [];
  const page = new DataView(new ArrayBuffer(PAGE_BYTES));
  const used = new Uint32Array(1);
  let cookie = 0;
  do {
    descriptorCall("scandir", "fd_readdir", fd, page, PAGE_BYTES, cookie, used);
    let at = 0;
    while (at + DIRENT.size <= used[0]) {
      const length = page.getUint32(at + DIRENT.nameLength, true);
      if (at + DIRENT.size + length > used[0]) break; // the next page repeats it
      const name = new TextDecoder().decode(new Uint8Array(page.buffer, at + DIRENT.size, length));
      if (name !== "." && name !== "..") entries.push(new Dirent(name, page.getUint8(at + DIRENT.type), folder));
      cookie = Number(page.getBigUint64(at, true));
      at += DIRENT.size + length;
    }
  } while (used[0] === PAGE_BYTES);
  return entries.sort((a, b) => (a.name < b.name ? -1 : 1));
}

export const entriesOf = (folder: string) => withOpen("scandir", folder, constants.O_DIRECTORY, (fd) => readEntries(fd, folder));

export function readdirSync(path: PathLike, options?: Options<{ recursive?: boolean; withFileTypes?: boolean }>) {
  const { encoding, recursive, withFileTypes } = optionsOf(options);
  const root = pathOf(path);
  const found: unknown[] = [];
  const folders = [""];
  for (const folder of folders) {
    for (const entry of entriesOf(folder === "" ? root : childOf(root, folder))) {
      const name = childOf(folder, entry.name);
      if (recursive && entry.isDirectory()) folders.push(name);
      found.push(withFileTypes ? Object.assign(entry, { name: nameIn(encoding, entry.name) }) : nameIn(encoding, name));
    }
  }
  return found;
}

export function opendirSync(path: PathLike, options?: { recursive?: boolean }) {
  const entries = readdirSync(path, { ...options, withFileTypes: true }).reverse();
  const readSync = () => entries.pop() ?? null;
  const closeSync = () => void entries.splice(0);
  const later = (work: () => unknown) => (callback?: (error: null, result: unknown) => void) =>
    callback ? nextTick(() => callback(null, work())) : asIO(work);
  async function* iterate() {
    while (entries.length > 0) yield asIO(readSync);
  }
  return { path, readSync, closeSync, read: later(readSync), close: later(closeSync), [Symbol.asyncIterator]: iterate };
}

/** With recursive, it returns the first folder that it made. */
export function mkdirSync(given: PathLike, options?: { recursive?: boolean }): string | undefined {
  const path = pathOf(given);
  const recursive = options?.recursive;
  if (recursive && statSync(path, { throwIfNoEntry: false })?.isDirectory()) return undefined;
  const first = recursive && !existsSync(parentOf(path)) ? mkdirSync(parentOf(path), options) : undefined;
  pathCall("mkdir", "path_create_directory", path);
  return recursive ? (first ?? absolute(path)) : undefined;
}

export function mkdtempSync(prefix: PathLike, options?: Options) {
  let path: string;
  do path = pathOf(prefix) + Math.random().toString(36).padEnd(8, "0").slice(2, 8);
  while (existsSync(path));
  pathCall("mkdtemp", "path_create_directory", path);
  return nameIn(optionsOf(options).encoding, path);
}

export function rmdirSync(given: PathLike, options?: { recursive?: boolean }): void {
  const path = pathOf(given);
  for (const entry of options?.recursive ? entriesOf(path) : []) {
    if (entry.isDirectory()) rmdirSync(childOf(path, entry.name), options);
    else unlinkSync(childOf(path, entry.name));
  }
  pathCall("rmdir", "path_remove_directory", path);
}

export function rmSync(path: PathLike, options?: { recursive?: boolean; force?: boolean }): void {
  const stats = lstatSync(path, { throwIfNoEntry: !options?.force });
  if (!stats) return;
  if (!stats.isDirectory()) unlinkSync(path);
  else if (options?.recursive) rmdirSync(path, options);
  else throw withCode("ERR_FS_EISDIR", new Error(`${pathOf(path)} is a directory: pass { recursive: true }`));
}
