// The Fetch standard's rules for redirects.

export const MAX_REDIRECTS = 20;

/** They do not go to another origin. */
export const CREDENTIAL_HEADERS = ["authorization", "proxy-authorization", "cookie"];

export const isRedirect = (status: number) => status === 301 || status === 302 || status === 303 || status === 307 || status === 308;

export const becomesGet = (method: string, status: number) => (status === 303 ? method !== "HEAD" : status < 303 && method === "POST");
