// The calls in their promise form. They do their work at once, so none is left over when an attempt ends.
import { cp as copy } from "./copy";
import { type Options, optionsOf } from "./encoding";
import { appending } from "./files";
import { FileHandle, isChunked } from "./handle";
import type { PathLike } from "./paths";
import { promised } from "./promised";
import * as sync from "./sync";

export { constants } from "./constants";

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

export const readFile = promised(async (file: PathLike | FileHandle, options?: Options) => (file instanceof FileHandle ? file.readFile(options) : sync.readFileSync(file, options)));

export const writeFile = promised(async (file: PathLike | FileHandle, data: unknown, options?: Options) => {
  if (file instanceof FileHandle) return file.writeFile(data, options);
  if (!isChunked(data)) return sync.writeFileSync(file, data, options);
  const handle = await open(file, optionsOf(options).flag ?? "w");
  await handle.writeFile(data, options).finally(() => handle.close());
});

export const appendFile = async (file: PathLike | FileHandle, data: unknown, options?: Options) => writeFile(file, data, appending(options));
