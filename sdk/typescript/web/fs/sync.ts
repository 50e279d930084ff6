// The synchronous calls, from which the other two forms are made.
export { cpSync } from "./copy";
export { closeSync, fsyncSync, ftruncateSync, openSync, readSync, writeSync } from "./descriptors";
export { appendFileSync, copyFileSync, readFileSync, renameSync, truncateSync, unlinkSync, writeFileSync } from "./files";
export { mkdirSync, mkdtempSync, opendirSync, readdirSync, rmdirSync, rmSync } from "./folders";
export { accessSync, chmodSync, existsSync, fstatSync, futimesSync, lstatSync, readlinkSync, realpathSync, statSync, utimesSync } from "./stats";
