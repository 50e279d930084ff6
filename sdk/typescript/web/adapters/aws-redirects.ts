// Makes the AWS SDK follow redirects. A gateway may answer a download with a presigned URL.
import { MAX_WHOLE } from "../../runtime/pieces";
import { becomesGet, CREDENTIAL_HEADERS, isRedirect, MAX_REDIRECTS } from "../../runtime/redirects";
import { Buffer } from "../node/buffer";
import { Readable } from "../node/stream";
import type { Handler, HttpRequest, Members } from "./aws-bodies";
import type { NodeStream } from "./streams";

function redirected(request: HttpRequest, location: string): HttpRequest {
  const from = new URL(`${request.protocol}//${request.hostname}:${request.port ?? ""}${request.path}`);
  const { origin, protocol, host, hostname, port, pathname, search } = new URL(location, from);
  const dropped = origin === from.origin ? [] : [...CREDENTIAL_HEADERS, "x-amz-security-token", "x-amz-s3session-token"];
  const headers = Object.fromEntries(Object.entries(request.headers).filter(([name]) => !dropped.includes(name.toLowerCase())));
  return { ...request, protocol, hostname, port: Number(port) || undefined, path: pathname + search, query: {}, headers: { ...headers, host } };
}

/** A write that became a GET would seem to have succeeded. */
const canRepeat = ({ method, body }: HttpRequest, status: number) => !Object(body).pipe && (method === "GET" || !becomesGet(method, status));

/** Returns a function that gives the request with the bytes of its stream, provided that it was short and has been sent whole. */
function recordShortStream(request: HttpRequest): () => HttpRequest {
  const body: NodeStream = request.body;
  const statedLength = Number(request.headers["content-length"] ?? request.headers["x-amz-decoded-content-length"]);
  if (!(body instanceof Readable) || statedLength > MAX_WHOLE) return () => request;
  const chunks: Uint8Array[] = [];
  let size = 0;
  body.pause().on("data", function record(chunk: Uint8Array | string) {
    size += Buffer.byteLength(chunk);
    if (size <= MAX_WHOLE) {
      chunks.push(Buffer.from(chunk)); // a copy, because the source may reuse its buffer
    } else {
      chunks.length = 0;
      body.off("data", record);
    }
  });
  return () => {
    const isWhole = body.readableEnded || size === Number(request.headers["content-length"]);
    return isWhole && size <= MAX_WHOLE ? { ...request, body: Buffer.concat(chunks) } : request;
  };
}

export const followRedirects = (next: Handler): Handler => async (args) => {
  let { request } = args;
  for (let redirects = 0; ; redirects++) {
    const repeatable = recordShortStream(request);
    const result = await next({ ...args, request });
    const { statusCode, headers, body } = result.response as { statusCode: number; headers: Members; body: unknown };
    if (!isRedirect(statusCode) || !headers.location) return result;
    request = repeatable();
    if (!canRepeat(request, statusCode) || redirects === MAX_REDIRECTS) return result;
    Object(body).destroy?.();
    request = redirected(request, `${headers.location}`);
  }
};
