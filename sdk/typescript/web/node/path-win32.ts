import { win32 } from "./path";

export const { basename, delimiter, dirname, extname, isAbsolute, join, normalize, parse, sep } = win32;

export default win32;
