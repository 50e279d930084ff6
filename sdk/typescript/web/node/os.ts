// What packages put into a User-Agent header. It describes the sandbox, not the host.

export const EOL = "\n";
export const arch = () => "wasm32";
export const platform = () => "wasi";
export const release = () => "";

export default { EOL, arch, platform, release };
