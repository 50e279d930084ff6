// node:fs/promises for a file that uses the streams of a FileHandle.
import "../fs/streams";

export * from "./fs-promises";
export { default } from "./fs-promises";
