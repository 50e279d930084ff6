// The Fetch standard's request headers for a cache mode. There is no cache here, so they are its only effect.

export function cacheHeaders(mode: RequestCache | undefined): [name: string, value: string][] {
  if (mode === "no-store" || mode === "reload") return [["cache-control", "no-cache"], ["pragma", "no-cache"]];
  return mode === "no-cache" ? [["cache-control", "max-age=0"]] : [];
}
