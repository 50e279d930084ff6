// Paths and file URLs. It does not use node:path, which would make each plugin with files larger.
import { invalidType, invalidValue, withCode } from "./errors";

export type PathLike = string | Uint8Array | URL;

export function fileURLToPath(url: string | URL): string {
  const { protocol, host, pathname } = new URL(url);
  if (protocol !== "file:") throw withCode("ERR_INVALID_URL_SCHEME", new TypeError("The URL must be of scheme file"));
  if (host !== "") throw withCode("ERR_INVALID_FILE_URL_HOST", new TypeError("A file URL must have no host"));
  if (/%2f/i.test(pathname)) throw withCode("ERR_INVALID_FILE_URL_PATH", new TypeError("A file URL must have no encoded /"));
  return decodeURIComponent(pathname);
}

export const pathToFileURL = (path: string): URL => new URL(`file://${encodeURI(absolute(path)).replace(/[?#]/g, encodeURIComponent)}`);

function textOf(path: PathLike): string {
  if (typeof path === "string") return path;
  if (path instanceof Uint8Array) return new TextDecoder().decode(path);
  if (typeof path?.href === "string") return fileURLToPath(path);
  throw invalidType(`the path must be a string, Buffer or URL, but is of type ${typeof path}`);
}

export function pathOf(given: PathLike): string {
  const path = textOf(given);
  if (path.includes("\0")) throw invalidValue("the path must have no null bytes");
  return path;
}

/** Resolves a path against the working directory, which is /. It keeps a final slash. */
export function absolute(path: string): string {
  const names: string[] = [];
  for (const name of path.split("/")) {
    if (name === "..") names.pop();
    else if (name !== "" && name !== ".") names.push(name);
  }
  if (path.endsWith("/")) names.push("");
  return `/${names.join("/")}`;
}

export const childOf = (folder: string, name: string): string => (folder === "" || folder.endsWith("/") ? folder + name : `${folder}/${name}`);

export const parentOf = (path: string): string => absolute(`${path}/..`);
