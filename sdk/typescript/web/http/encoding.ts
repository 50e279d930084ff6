/** The Accept-Encoding of a client that would decompress the body anyway. The host then does it as the bytes arrive, which node:zlib cannot. */
export const DECOMPRESSED = "gzip;q=1.000";

/** Reports whether a client that decompresses can send DECOMPRESSED in the place of the header that its user gave. */
export const acceptsGzip = (given: unknown) => given === undefined || given === null || /\bgzip\b(?!\s*;)/.test(`${given}`);
