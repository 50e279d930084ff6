// The errors of Node's HTTP client, by whose codes packages decide whether to retry.

export const coded = <Made extends Error>(error: Made, code: string) => Object.assign(error, { code });

export const connectionReset = (text: string) => coded(new Error(text), "ECONNRESET");

/** The ABI has one code for all calls that were not sent, so the cause is read from the host's text. The first match counts. */
const UNREACHABLE: [RegExp, string][] = [
  [/no such host/, "ENOTFOUND"],
  [/: lookup /, "EAI_AGAIN"],
  [/no connection within|timeout/, "ETIMEDOUT"],
  [/connection refused|circuit breaker/, "ECONNREFUSED"],
  [/connection reset|EOF/, "ECONNRESET"],
  [/certificate has expired/, "CERT_HAS_EXPIRED"],
  [/certificate is (?:not )?valid for|cannot validate certificate for/, "ERR_TLS_CERT_ALTNAME_INVALID"],
  [/x509:/, "UNABLE_TO_VERIFY_LEAF_SIGNATURE"],
  [/tls:|HTTPS client/, "EPROTO"],
];

function codeOf(hostCode: string, text: string): string {
  if (hostCode === "ERR_UNREACHABLE") return UNREACHABLE.find(([pattern]) => pattern.test(text))?.[1] ?? "EHOSTUNREACH";
  if (hostCode === "ERR_NO_ANSWER") return text.includes("limits.http_time") ? "ETIMEDOUT" : "ECONNRESET";
  return hostCode; // Node has nothing like a missing grant or a limit
}

/** Converts the error that fetch would throw. It keeps the host's text, which names the remedy, and the caller's stack. */
export function fromFailure({ message, cause, stack }: Error): Error {
  const text = message.replace("fetch failed: ", "");
  const error = Object.assign(new Error(text, cause ? { cause } : undefined), { stack });
  return cause ? coded(error, codeOf(Object(cause).code, text)) : error;
}
