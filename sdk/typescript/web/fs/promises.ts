// The calls in their promise form. They do their work at once, so none is left over when an attempt ends.
import { asIO } from "../bridge";
import { cp as copy } from "./copy";
import { type Options, optionsOf } from "./encoding";
import { appending } from "./files";
import { FileHandle, isChunked } from "./handle";
import type { PathLike } from "./paths";
import * as sync from "./sync";

export { constants } from "./constants";

const promised =
  <Args extends unknown[], Result>(work: (...args: Args) => Result | Promise<Result>) =>
  (...args: Args) =>
    asIO(() => work(...args));

export const access = promised(sync.accessSync);
export const chmod = promised(sync.chmodSync);
export const copyFile = promised(sync.copyFileSync);
export const cp = promised(copy);
export const lstat = promised(sync.lstatSync);
export const mkdir = promised(sync.mkdirSync);
export const mkdtemp = promised(sync.mkdtempSync);
export const opendir = promised(sync.opendirSync);
export const readdir = promised(sync.readdirSync);
export const readlink = promised(sync.readlinkSync);
export const realpath = promised(sync.realpathSync);
export const rename = promised(sync.renameSync);
export const rm = promised(sync.rmSync);
export const rmdir = promised(sync.rmdirSync);
export const stat = promised(sync.statSync);
export const truncate = promised(sync.truncateSync);
export const unlink = promised(sync.unlinkSync);
export const utimes = promised(sync.utimesSync);

export const open = promised((path: PathLike, flags?: string | number) => new FileHandle(sync.openSync(path, flags)));

export const readFile = promised((file: PathLike | FileHandle, options?: Options) => (file instanceof FileHandle ? file.readFile(options) : sync.readFileSync(file, options)));

async function writeChunks(path: PathLike, data: unknown, options?: Options): Promise<void> {
  const handle = await open(path, optionsOf(options).flag ?? "w");
  await handle.writeFile(data, options).finally(() => handle.close());
}

export const writeFile = promised((file: PathLike | FileHandle, data: unknown, options?: Options) => {
  if (file instanceof FileHandle) return file.writeFile(data, options);
  return isChunked(data) ? writeChunks(file, data, options) : sync.writeFileSync(file, data, options);
});

export const appendFile = promised((file: PathLike | FileHandle, data: unknown, options?: Options) => writeFile(file, data, appending(options)));
