// node:fs for a file that uses its streams.
import * as streams from "../fs/streams";
import fs from "./fs";

export * from "../fs/streams";
export * from "./fs";

export default Object.assign(fs, streams);
