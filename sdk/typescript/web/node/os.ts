// Describes the sandbox, not the host.
import { withAbsent } from "./absent";

export const EOL = "\n";
export const arch = () => "wasm32";
export const platform = () => "wasi";
export const release = () => "";
export const tmpdir = () => "/tmp";

export default withAbsent("os", { EOL, arch, platform, release, tmpdir });
