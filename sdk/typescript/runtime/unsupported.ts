/** The error for what Node can do and a plugin cannot. */
export const unsupported = (what: string, remedy: string) => new DOMException(`${what} is not supported in plugins: ${remedy}`, "NotSupportedError");
