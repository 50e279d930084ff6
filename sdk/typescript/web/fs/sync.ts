// The synchronous calls, from which the other two forms are made.
export { closeSync, fsyncSync, ftruncateSync, openSync, readSync, writeSync } from "./descriptors";
export { appendFileSync, copyFileSync, readFileSync, renameSync, truncateSync, unlinkSync, writeFileSync } from "./files";
export { mkdirSync, mkdtempSync, readdirSync, rmdirSync, rmSync } from "./folders";
export { accessSync, existsSync, fstatSync, lstatSync, readlinkSync, realpathSync, statSync, utimesSync } from "./stats";
