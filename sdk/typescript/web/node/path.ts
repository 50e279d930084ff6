import "./process"; // resolve reads process.cwd
import path from "path-browserify";
import { win32 } from "./win32";

const formatExactly = path.format;
path.format = (parts: { ext?: string }) => formatExactly(parts?.ext && !parts.ext.startsWith(".") ? { ...parts, ext: `.${parts.ext}` } : parts);
path.win32 = win32;

export { win32 };
export const { basename, delimiter, dirname, extname, format, isAbsolute, join, normalize, parse, posix, relative, resolve, sep } = path;

export default path;
