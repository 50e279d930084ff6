export const { Buffer, Blob, File, atob, btoa } = globalThis as typeof globalThis & { Buffer: typeof import("../buffer").Buffer };

export default { Buffer, Blob, File, atob, btoa };
