// The standard's reference implementation. It works a character at a time, which is slow here, so common inputs take shortcuts.
import conversions from "webidl-conversions";
import { URL, URLSearchParams } from "whatwg-url";
import parser from "whatwg-url/lib/url-state-machine.js";
import forms from "whatwg-url/lib/urlencoded.js";

export { URL, URLSearchParams };

conversions.USVString = (value: unknown) => `${value}`.toWellFormed();

/** An HTTP URL in which nothing needs escaping. Its host is a name or four decimal numbers. */
const PLAIN_URL =
  /^(https?):\/\/(?:((?:[a-z\d-]+\.)*[a-z][a-z\d-]*)|((?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)\.){3}(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)))(?::(\d+))?(\/[\w!$%&()*+,./:;=@~-]*)?(?:\?([\w!$%&()*+,./:;=?@[\]~-]*))?$/;
const MAX_PORT = 65535;
const PUNYCODE_OR_DOT_SEGMENT = /xn--|\/(?:\.|%2e)/i;

const { basicURLParse } = parser;
parser.basicURLParse = (input: string, options?: { url?: object }) => {
  const plain = !options?.url && !PUNYCODE_OR_DOT_SEGMENT.test(input) && PLAIN_URL.exec(input);
  // The package miscounts surrogate pairs in a user name. Escaped, they mean the same in every part of a URL.
  if (!plain || Number(plain[4]) > MAX_PORT) return basicURLParse(input.replace(/[\u{10000}-\u{10ffff}]/gu, encodeURIComponent), options);
  const [, scheme, name, address, digits, path = "/", query = null] = plain;
  const host = name ?? address.split(".").reduce((sum, part) => 256 * sum + Number(part), 0); // the package keeps an address as a number
  const port = digits === undefined || Number(digits) === (scheme === "http" ? 80 : 443) ? null : Number(digits);
  return { scheme, username: "", password: "", host, port, path: path.slice(1).split("/"), query, fragment: null };
};

const escapeRest = (match: string) => (match === "%20" ? "+" : `%${match.charCodeAt(0).toString(16).toUpperCase()}`);
const escapeField = (text: string) => encodeURIComponent(text).replace(/[!'()~]|%20/g, escapeRest);
forms.serializeUrlencoded = (pairs: string[][]) => pairs.map((pair) => pair.map(escapeField).join("=")).join("&");

const { parseUrlencodedString } = forms;
forms.parseUrlencodedString = (text: string) => {
  const pairs = text.replaceAll("+", " ").split("&").filter(Boolean);
  try {
    return pairs.map((pair) => pair.split("=")).map(([name, ...value]) => [name, value.join("=")].map(decodeURIComponent));
  } catch {
    return parseUrlencodedString(text); // it has a malformed escape
  }
};

URLSearchParams.prototype[Symbol.for("nodejs.util.inspect.custom")] = function (this: Iterable<string[]>, _: number, options: object, inspect: (value: string, options: object) => string) {
  const pairs = Array.from(this, (pair) => pair.map((text) => inspect(text, options)).join(" => "));
  return `URLSearchParams {${pairs.length > 0 ? ` ${pairs.join(", ")} ` : ""}}`;
};
