// cp, which copies files and trees.
import { withCode } from "./errors";
import { copyFileSync } from "./files";
import { entriesOf, mkdirSync } from "./folders";
import { absolute, childOf, type PathLike, parentOf, pathOf } from "./paths";
import { lstatSync, type Stats, utimesSync } from "./stats";

export interface CopyOptions {
  errorOnExist?: boolean;
  filter?: (from: string, to: string) => unknown;
  force?: boolean;
  preserveTimestamps?: boolean;
  recursive?: boolean;
}

/** Copies a file or makes a folder. Returns the sources and destinations of the folder's entries. */
function copyEntry(from: string, to: string, { errorOnExist, force = true, preserveTimestamps, recursive }: CopyOptions): string[][] {
  const failure = (code: string, reason: string) => withCode(code, new Error(`cannot copy ${from} to ${to}: ${reason}`));
  const source = lstatSync(from) as Stats;
  const existing = lstatSync(to, { throwIfNoEntry: false });
  if (absolute(`${to}/`).startsWith(absolute(`${from}/`))) throw failure("ERR_FS_CP_EINVAL", "the destination is the source, or inside it");
  if (source.isDirectory()) {
    if (existing?.isFile()) throw failure("ERR_FS_CP_DIR_TO_NON_DIR", "the destination is a file");
    if (!recursive) throw failure("ERR_FS_EISDIR", "a directory needs { recursive: true }");
    mkdirSync(to, { recursive });
    return entriesOf(from).map(({ name }) => [childOf(from, name), childOf(to, name)]);
  }
  if (existing?.isDirectory()) throw failure("ERR_FS_CP_NON_DIR_TO_DIR", "the destination is a directory");
  if (existing && !force) {
    if (errorOnExist) throw failure("ERR_FS_CP_EEXIST", "the destination exists");
    return [];
  }
  mkdirSync(parentOf(to), { recursive: true });
  copyFileSync(from, to);
  if (preserveTimestamps) utimesSync(to, source.atime, source.mtime);
  return [];
}

export function cpSync(from: PathLike, to: PathLike, options: CopyOptions = {}): void {
  const isWanted = !options.filter || options.filter(pathOf(from), pathOf(to));
  if (isWanted instanceof Promise) throw withCode("ERR_INVALID_RETURN_VALUE", new TypeError("the filter of cpSync returned a promise: use cp"));
  if (!isWanted) return;
  for (const [source, destination] of copyEntry(pathOf(from), pathOf(to), options)) cpSync(source, destination, options);
}

export async function cp(from: PathLike, to: PathLike, options: CopyOptions = {}): Promise<void> {
  const isWanted = !options.filter || (await options.filter(pathOf(from), pathOf(to)));
  if (!isWanted) return;
  for (const [source, destination] of copyEntry(pathOf(from), pathOf(to), options)) await cp(source, destination, options);
}
