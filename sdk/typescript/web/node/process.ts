import { withAbsent } from "./absent";

const { process } = globalThis as unknown as typeof import("../process");

export const { env, argv, title, version, versions, arch, platform, pid, stdout, stderr, cwd, emitWarning, hrtime, nextTick, uptime } = process;

export default withAbsent("process", process);
