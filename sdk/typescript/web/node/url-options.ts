// It is apart from node:url, whose legacy parser the HTTP client does not need.

export function urlToHttpOptions(url: URL): Record<string, unknown> {
  const { protocol, hostname, port, pathname, search, hash, href, username, password } = url;
  return {
    ...url,
    ...{ protocol, hostname: hostname[0] === "[" ? hostname.slice(1, -1) : hostname, hash, search, pathname, path: pathname + search, href },
    ...(port !== "" && { port: Number(port) }),
    ...((username || password) && { auth: `${decodeURIComponent(username)}:${decodeURIComponent(password)}` }),
  };
}
