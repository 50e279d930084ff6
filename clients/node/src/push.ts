import { bytesOf, fromBase64, utf8 } from "./bytes.js";
import { ParleyError } from "./errors.js";

const toleranceSeconds = 5 * 60;
const base64 = /^[A-Za-z0-9+/]+={0,2}$/;

/** The headers of a fetch Request, or of Node's and Express's. */
type RequestHeaders = { get(name: string): string | null } | Record<string, string | string[] | undefined>;

function header(headers: RequestHeaders, name: string): string {
  const value =
    typeof headers.get === "function" ? headers.get(name) : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  if (!value) throw new ParleyError("InvalidSignature", `the request has no header ${name}`);
  return [value].flat().join(" ");
}

/**
 * Checks the Standard Webhooks signature of a push plugin's request, and that it is at most five minutes old. It rejects with the code
 * InvalidSignature, so await it. `body` must be the bytes or the text as received.
 */
export async function verifyPush(secret: string, headers: RequestHeaders, body: string | Uint8Array | ArrayBuffer): Promise<void> {
  const encodedKey = typeof secret === "string" ? secret.trim().replace(/^whsec_/, "") : "";
  if (!base64.test(encodedKey)) throw new TypeError("the signing secret must be base64, optionally after whsec_");
  const bytes = typeof body === "string" ? utf8(body) : bytesOf(body);
  if (!bytes) throw new TypeError("the body must be the bytes or the text as received, not parsed JSON");
  const timestamp = header(headers, "webhook-timestamp");
  if (!(Math.abs(Date.now() / 1000 - Number(timestamp)) <= toleranceSeconds)) {
    throw new ParleyError("InvalidSignature", "the request's timestamp is more than five minutes from this machine's time");
  }
  const signed = await new Blob([`${header(headers, "webhook-id")}.${timestamp}.`, bytes as Uint8Array<ArrayBuffer>]).arrayBuffer();
  const key = await crypto.subtle.importKey("raw", fromBase64(encodedKey), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  for (const [, signature = ""] of [...header(headers, "webhook-signature").matchAll(/(?:^| )v1,([A-Za-z0-9+/]{43}=)/g)].slice(0, 16)) {
    if (await crypto.subtle.verify("HMAC", key, fromBase64(signature), signed)) return;
  }
  throw new ParleyError("InvalidSignature", "no signature of the request matches the secret");
}
