// A program may replace these with node-fetch's, which would then call itself.
export const { fetch, Request } = globalThis;
