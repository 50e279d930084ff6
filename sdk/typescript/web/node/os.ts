// Describes the sandbox, not the host.
import { bridge } from "../bridge";
import { errorNumbers } from "../fs/errors";
import { withAbsent } from "./absent";

export const EOL = "\n";
export const arch = () => "wasm32";
export const availableParallelism = () => 1;
export const constants = { errno: errorNumbers(), signals: {} };
export const cpus = () => [];
export const endianness = () => "LE";
export const homedir = () => "/";
export const hostname = () => "localhost";
export const networkInterfaces = () => ({});
export const platform = () => "wasi";
export const release = () => "";
export const tmpdir = () => "/tmp";
export const type = () => "WASI";
export const uptime = () => performance.now() / 1000;
export const loadavg = () => [0, 0, 0];

const PAGE_BYTES = 65536;

export const totalmem = () => Number(bridge.host.config(":memory"));
export const freemem = () => Math.max(totalmem() - PAGE_BYTES * bridge.host.memoryPages(), 0);

export default withAbsent("os", {
  ...{ EOL, arch, availableParallelism, constants, cpus, endianness, freemem, homedir, hostname, loadavg, networkInterfaces },
  ...{ platform, release, tmpdir, totalmem, type, uptime },
});
