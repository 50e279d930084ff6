import "./process"; // resolve reads process.cwd
import path from "path-browserify";

const formatExactly = path.format;
path.format = (parts: { ext?: string }) => formatExactly(parts?.ext && !parts.ext.startsWith(".") ? { ...parts, ext: `.${parts.ext}` } : parts);

export const { basename, delimiter, dirname, extname, format, isAbsolute, join, normalize, parse, posix, relative, resolve, sep } = path;

export default path;
