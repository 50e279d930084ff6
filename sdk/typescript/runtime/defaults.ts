/** The defaults of the options that the global Request has and node-fetch's lacks. */
export const WEB_OPTIONS = { cache: "default", credentials: "same-origin", mode: "cors", keepalive: false } as const;
