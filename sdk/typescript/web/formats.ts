// Parses what few responses need: media types, data: URLs and forms.
import { isToken } from "../runtime/fields";
import { fromLatin1, toLatin1 } from "../runtime/latin1";

const decodeUtf8 = (latin1: string) => new TextDecoder("utf-8", { ignoreBOM: true }).decode(fromLatin1(latin1));
const unescapeByte = (escaped: string) => String.fromCharCode(Number.parseInt(escaped.slice(1), 16));

/** Returns the parameters that follow the first semicolon of a header value. Of two with one name, the first counts. */
function parametersOf(value: string): Map<string, string> {
  const parameters = new Map<string, string>();
  for (const [, name, quoted, plain] of value.matchAll(/;\s*([^;=]+)=(?:"((?:[^"\\]|\\.)*)"?[^;]*|([^;]+))/g)) {
    const key = name.toLowerCase();
    if (isToken(key) && !parameters.has(key)) parameters.set(key, quoted?.replace(/\\(["\\])/g, "$1") ?? plain.trimEnd());
  }
  return parameters;
}

const essenceOf = (type: string) => type.split(";")[0].trim().toLowerCase();

/** Returns "" for an invalid type. */
export function normalizeMediaType(type: string): string {
  const halves = essenceOf(type).split("/");
  if (halves.length !== 2 || !halves.every(isToken)) return "";
  const parameters = Array.from(parametersOf(type), ([name, value]) => `;${name}=${isToken(value) ? value : `"${value.replace(/["\\]/g, "\\$&")}"`}`);
  return halves.join("/") + parameters.join("");
}

/** The URL must be normalized, and have no fragment. */
export function parseDataUrl(url: string) {
  const [, type, base64, data] = /^data: *([^,]*?)(; *base64)? *,(.*)$/i.exec(url) ?? [];
  if (data === undefined) throw new TypeError("fetch failed: the data: URL has no comma");
  let content = data.replace(/%[\da-f]{2}/gi, unescapeByte);
  try {
    if (base64) content = atob(content);
  } catch {
    throw new TypeError("fetch failed: the data: URL is not valid Base64");
  }
  return { type: normalizeMediaType(type.startsWith(";") ? `text/plain${type}` : type) || "text/plain;charset=US-ASCII", body: fromLatin1(content) };
}

function appendPart(form: FormData, part: string): void {
  const end = part.indexOf("\r\n\r\n");
  const header = (name: string) => new RegExp(`\r\n${name}:[ \t]*(.*)`, "i").exec(part.slice(0, Math.max(end, 0)))?.[1];
  const disposition = parametersOf(header("content-disposition") ?? "");
  const [name, filename] = ["name", "filename"].map((key) => disposition.get(key)?.replace(/%(?:0a|0d|22)/gi, unescapeByte));
  if (name === undefined) throw new TypeError("a part of the multipart body has no name");
  const encoded = part.slice(end + 4);
  const content = header("content-transfer-encoding") === "base64" ? atob(encoded) : encoded;
  if (filename === undefined) form.append(decodeUtf8(name), decodeUtf8(content));
  else form.append(decodeUtf8(name), new File([fromLatin1(content)], decodeUtf8(filename), { type: header("content-type") ?? "text/plain" }));
}

export function parseForm(type: string, body: Uint8Array): FormData {
  const form = new FormData();
  if (essenceOf(type) === "application/x-www-form-urlencoded") {
    for (const [name, value] of new URLSearchParams(new TextDecoder().decode(body))) form.append(name, value);
    return form;
  }
  const boundary = essenceOf(type) === "multipart/form-data" && parametersOf(type).get("boundary");
  if (!boundary) throw new TypeError("formData needs the Content-Type application/x-www-form-urlencoded, or multipart/form-data with a boundary");
  const parts = `\r\n${toLatin1(body)}`.split(`\r\n--${boundary}`).slice(1);
  if (!parts.pop()?.startsWith("--")) throw new TypeError("the multipart body does not end with its boundary");
  for (const part of parts) appendPart(form, part);
  return form;
}
