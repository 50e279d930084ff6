// Describes the sandbox, not the host.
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

export default withAbsent("os", { EOL, arch, availableParallelism, constants, cpus, endianness, homedir, hostname, networkInterfaces, platform, release, tmpdir, type });
