// Follows redirects, as the AWS SDK's build for browsers does. A gateway may answer a download with a presigned URL.
import { becomesGet, CREDENTIAL_HEADERS, isRedirect, MAX_REDIRECTS } from "../../runtime/redirects";
import type { Handler, HttpRequest, Members } from "./aws-bodies";

function redirected(request: HttpRequest, location: string): HttpRequest {
  const from = new URL(`${request.protocol}//${request.hostname}:${request.port ?? ""}${request.path}`);
  const { origin, protocol, host, hostname, port, pathname, search } = new URL(location, from);
  const dropped = origin === from.origin ? [] : [...CREDENTIAL_HEADERS, "x-amz-security-token", "x-amz-s3session-token"];
  const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !dropped.includes(name.toLowerCase())));
  return { ...request, protocol, hostname, port: Number(port) || undefined, path: pathname + search, query: {}, headers: { ...headers, host } };
}

/** A write that became a GET would seem to have succeeded. */
const canRepeat = ({ method, body }: HttpRequest, status: number) => !Object(body).pipe && (method === "GET" || !becomesGet(method, status));

export const followRedirects = (next: Handler): Handler => async (args) => {
  let { request } = args;
  for (let redirects = 0; ; redirects++) {
    const result = await next({ ...args, request });
    const { statusCode, headers, body } = result.response as { statusCode: number; headers: Members; body: unknown };
    const follows = isRedirect(statusCode) && headers.location && canRepeat(request, statusCode);
    if (!follows || redirects === MAX_REDIRECTS) return result;
    Object(body).destroy?.();
    request = redirected(request, `${headers.location}`);
  }
};
