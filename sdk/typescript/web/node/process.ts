import { withAbsent } from "./absent";

const { process } = globalThis as unknown as typeof import("../process");

export const { env, argv, title, version, versions, cwd, emitWarning, nextTick } = process;

export default withAbsent("process", process);
