/**
 * The Accept-Encoding of a client that would decompress the body anyway. The host then does it, which is faster and keeps recorded test cases
 * readable. The response keeps its Content-Length.
 */
export const DECOMPRESSED = "gzip;q=1.000";

/** The same for a client that also reports the Content-Encoding. It gets that as FORMER_ENCODING, or it would decompress the body again. */
export const DECOMPRESSED_AND_NAMED = "gzip;q=1.00";
export const FORMER_ENCODING = "parley-content-encoding";

/** The same for a client that hides the response's stream, and so cannot mark it as COLLECTED. */
export const DECOMPRESSED_AND_COLLECTED = "gzip; q=1.000";

export const isLeftToHost = (offered: unknown) => offered === DECOMPRESSED || offered === DECOMPRESSED_AND_NAMED || offered === DECOMPRESSED_AND_COLLECTED;

/** Reports whether a client that decompresses can send DECOMPRESSED in the place of the header that its user gave. */
export const acceptsGzip = (given: unknown) => given === undefined || given === null || /\bgzip\b(?!\s*;)/.test(`${given}`);
