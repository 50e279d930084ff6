import { openAsBlob } from "../fs/blob";
import * as callbacks from "../fs/callbacks";
import { constants } from "../fs/constants";
import { rejectStream } from "../fs/handle";
import { Dirent, Stats } from "../fs/stats";
import * as sync from "../fs/sync";
import { withAbsent } from "./absent";
import promises from "./fs-promises";

export * from "../fs/callbacks";
export * from "../fs/sync";
export { constants, Dirent, openAsBlob, promises, Stats };

const { F_OK, R_OK, W_OK, X_OK } = constants;
const streams = { createReadStream: rejectStream, createWriteStream: rejectStream };

export default withAbsent("fs", { ...callbacks, ...sync, ...streams, constants, Dirent, openAsBlob, promises, Stats, F_OK, R_OK, W_OK, X_OK }, "its other calls");
