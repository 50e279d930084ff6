// The part of path.win32 with which archivers take apart the names of entries, on every system.
import posix from "path-browserify";
import { unsupported } from "../../runtime/unsupported";

/** A network share, a drive or a separator. */
const ROOT = /^(?:[\\/]{2}[^\\/]+[\\/]+[^\\/]+[\\/]?|[a-z]:[\\/]?|[\\/])?/i;

const withSlashes = (path: string) => path.replaceAll("\\", "/");

function split(path: string): [root: string, rest: string] {
  const root = ROOT.exec(path)?.[0] ?? "";
  return [root, withSlashes(path.slice(root.length))];
}

const isAbsolute = (path: string) => /[\\/]/.test(split(path)[0]);

function parse(path: string) {
  const [root, rest] = split(path);
  const { dir, base, ext, name } = posix.parse(rest);
  return { root, dir: path.slice(0, root.length + dir.length), base, ext, name };
}

function normalize(path: string): string {
  const [root, rest] = split(path);
  const normal = isAbsolute(path) ? withSlashes(root).replace(/\/$/, "") + posix.normalize(`/${rest}`) : root + posix.normalize(rest);
  return normal.replaceAll("/", "\\");
}

const absent = (name: string) => () => {
  throw unsupported(`path.win32.${name}`, `use path.${name}`);
};

export const win32 = {
  ...{ sep: "\\", delimiter: ";", isAbsolute, normalize, parse },
  ...{ format: absent("format"), relative: absent("relative"), resolve: absent("resolve") },
  basename: (path: string, suffix?: string): string => posix.basename(withSlashes(path.replace(/^[a-z]:/i, "")), suffix),
  dirname: (path: string): string => parse(path).dir || ".",
  extname: (path: string): string => parse(path).ext,
  join: (...parts: string[]): string => normalize(parts.filter(Boolean).reduce((path, part) => (path ? `${path.replace(/[\\/]+$/, "")}\\${part.replace(/^[\\/]+/, "")}` : part), "")),
};
