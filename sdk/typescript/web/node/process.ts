import { bridge } from "../bridge";
import { withAbsent } from "./absent";

const { process } = globalThis as unknown as typeof import("../process");

export const { env, argv, title, version, versions, arch, platform, pid, stdout, stderr, cwd, emitWarning, hrtime, nextTick, uptime } = process;

const rss = () => 65536 * bridge.host.memoryPages();

/** The engine's heap is all of the instance's memory. */
export const memoryUsage = Object.assign(() => ({ rss: rss(), heapTotal: rss(), heapUsed: rss(), external: 0, arrayBuffers: 0 }), { rss });

export default withAbsent("process", Object.assign(process, { memoryUsage }));
