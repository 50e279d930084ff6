// Generates cases from a fixed seed, in the format of cases/*.txt.
import { below, oneOf, quote, several, times } from "./random.js";

const padded = (limit, width = 2) => String(below(limit)).padStart(width, "0");

const urlText = () => several(4, () => oneOf("a", "B", "/", "/", ".", "..", "%2e", "%", "%41", " ", "é", "😀", "\\", "'", '"', "<", "{", "`", "+", "&", "=", ";", "@", ":", "~", "\t")).join("");
const host = () => oneOf("a.example", "A.Example.", "bücher.example", "127.0.0.1", "0x7f.1", "010.1.1.1", "256.1.1.1", "[::1]", "[0:0::FFFF:1.2.3.4]", "a b", "a_b", "%41");
const url = () =>
  `${oneOf("http://", "HTTPS://", "ws:", "other://", "http:\\\\")}${oneOf("", "", "u:p@", "é@")}${host()}${oneOf("", "", ":80", ":0443", ":", ":65536")}/${urlText()}${oneOf("", "?")}${urlText()}${oneOf("", "#")}${urlText()}`;
const octet = () => oneOf(0, 1, 9, 10, 99, 100, 199, 249, 255, below(256), below(256), oneOf(256, "01", "0x1", ""));
/** Near the shortcut of web/url.ts, on both sides. */
const plainUrl = () =>
  `${oneOf("http", "https")}://${oneOf("a.example", "localhost", [octet(), octet(), octet(), octet()].join("."), "1.2.3", "1.2.3.4.")}${oneOf("", ":0", ":80", ":443", ":080", ":8080", ":65535", ":65536", ":")}${oneOf("", "/", "/a/b", "/a//")}${oneOf("", "?", "?x=/1")}${oneOf("", "", "#f")}`;
const URL_PARTS = '"href", "origin", "username", "password", "host", "port", "pathname", "search", "hash"';

const year = () => oneOf(1970 + below(100), 1970 + below(100), 1000 + below(9000));
const clock = () => `${padded(25)}:${padded(61)}${oneOf("", `:${padded(61)}`, `:${padded(60)}.${padded(1000, 3)}`, `:${padded(60)}.${padded(1000000, 6)}`, `:${padded(60)}.5`)}`;
const zone = () => oneOf("", "Z", "+05:30", "-0800", "+01", " GMT", " UTC", " GMT+0100", " GMT-0330 (Some Time)", " +0200", " EST", " PDT", " CET", "z");
const month = () => oneOf("Jan", "Feb", "march", "SEP", "Sept", "December");
const maybeTime = () => oneOf("", ` ${clock()}${zone()}`, ` ${clock()}${zone()}`, `, ${below(14)}:${padded(60)} ${oneOf("AM", "pm")}`);
const dateText = () =>
  oneOf(
    `${year()}-${padded(14)}-${padded(33)}${oneOf("", `T${clock()}${zone()}`, `T${clock()}${zone()}`, maybeTime())}`,
    `${oneOf(year(), `+0${year()}0`, `-00${year()}`, padded(100, 4))}${oneOf("", `-${padded(13)}`, `-${padded(13)}-${padded(29)}T${clock()}Z`)}`,
    `${oneOf("", "Sun, ", "Monday ")}${below(33)}${oneOf(" ", "-")}${month()}${oneOf(" ", "-")}${oneOf(year(), padded(100))}${maybeTime()}`,
    `${oneOf("", "Sun ")}${month()} ${below(33)}${oneOf(",", "", "th,")} ${year()}${maybeTime()}`,
    `${below(14)}/${below(33)}/${oneOf(year(), padded(100))}${maybeTime()}`,
    `${year()}${oneOf("/", "-", ".")}${below(14)}${oneOf("/", "-", ".")}${below(33)}${maybeTime()}`,
    several(4, () => oneOf(month(), below(40), year(), "order", clock())).join(oneOf(" ", "-", ".")),
  );
export const instant = () => (below(400000) - 100000) * 86400000 + below(86400000);

export const number = () => Number(`${oneOf("", "-")}${below(oneOf(10, 1000, 1e9))}.${oneOf(below(1e9), `${below(100)}5`, "5", "9995", "0")}e${oneOf(0, 0, 0, below(50) - 25)}`);

const bytes = () => `Uint8Array.of(${several(8, () => oneOf(0x61, 0x80, 0x8f, 0x90, 0xa0, 0xbb, 0xbf, 0xc0, 0xc3, 0xe0, 0xe2, 0xed, 0xef, 0xf0, 0xf4, 0xf5, 0xff))})`;
const units = () => `Uint8Array.of(${several(8, () => oneOf(0, 0x61, 0x61, 0xd8, 0xdc))})`;
const text = () => quote(several(6, () => oneOf("a", "\0", "é", "€", "😀", "\ud800", "\udc00", "\ufeff", "%", "+", " ", "ß", "İ", "Σ")).join(""));
const word = () => quote(several(4, () => oneOf("a", "A", "e", "é", "È", "ê", "ä", "Å", "ç", "ñ", "š", "ø", "Ø", "ß", "ss", "Ł", "æ", "ı", "I", "ch", "я", "e\u0301", "0", "1", "9", String.fromCharCode(32 + below(95)))).join(""));

const filePath = () => quote(several(6, () => oneOf("/", "/", ".", "..", "a", "b.c")).join(""));

/** An expression whose value is a function with one number in its source. */
function numberedFunction() {
  const n = below(1e3);
  const definition = oneOf(`() => ${n}`, `async (a) => ${n}`, `function* () { yield ${n} }`, `class { a = ${n} }`, `({ "a-b"() { return ${n} } })["a-b"]`, `(() => () => ${n})(7)`);
  return oneOf(definition, `[${definition}][0]`, `Object(${definition})`, `[/é😀/, \`a\nb\`, ${definition}].pop()`, `\`\${${definition}}\``);
}

export const generated = {
  "generated functions": times(100, () => String.raw`[${several(4, numberedFunction)}].map((f) => String(f).match(/\b\d+|=>/g))`),
  "generated URLs": [
    ...times(200, () => `pick(new URL(${quote(url())}), ${URL_PARTS})`),
    ...times(100, () => `new URL(${quote(urlText() + urlText())}, "https://a/b/c?d#e").href`),
    ...times(100, () => `Object.assign(new URL("https://a/b?c#d"), { ${oneOf("pathname", "search", "hash", "username")}: ${quote(urlText())} }).href`),
    ...times(100, () => `{ const p = new URLSearchParams(${quote(urlText() + urlText())}); return [p, String(p)] }`),
  ],
  "generated dates": [
    ...times(1500, () => `new Date(${quote(dateText())})`),
    ...times(100, () => `["toString", "toUTCString", "toISOString", "toLocaleString", "toLocaleDateString", "toLocaleTimeString"].map((name) => new Date(${instant()})[name]())`),
    ...times(50, () => `["toString", "toUTCString", "toISOString", "toLocaleString"].map((name) => Date.parse(new Date(${instant()})[name]()))`),
  ],
  "generated numbers": [
    ...times(200, () => `{ const n = ${number()}; return [String(n), n.toFixed(${below(8)}), n.toPrecision(${1 + below(20)}), n.toExponential(${below(8)}), Math.round(n), n.toString(16)] }`),
    ...times(200, () => `(${number()}).toLocaleString("en-US", ${quote({ minimumFractionDigits: oneOf(undefined, below(6)), maximumFractionDigits: oneOf(undefined, below(8)), useGrouping: oneOf(undefined, true, false) })})`),
    ...times(100, () => `{ const s = ${quote(several(4, () => oneOf("0", "1", "9", ".", "e", "-", "+", "x", "b", "_", " ", "Infinity")).join(""))}; return [Number(s), parseFloat(s), parseInt(s)] }`),
  ],
  "generated encodings": [
    ...times(200, () => `new TextDecoder("utf-8", { fatal: ${below(4) === 0} }).decode(${bytes()})`),
    ...times(100, () => `{ const d = new TextDecoder(); return [d.decode(${bytes()}, { stream: true }), d.decode(${bytes()}, { stream: true }), d.decode()] }`),
    ...times(100, () => `{ const s = ${text()}, into = new Uint8Array(${below(9)}); return [utf8(s), new TextEncoder().encodeInto(s, into), into, s.toUpperCase(), s.toLowerCase(), s.normalize("NFD"), escape(s), JSON.stringify(s)] }`),
    ...times(100, () => `{ const d = new TextDecoder("utf-16${oneOf("le", "be")}", { fatal: ${below(4) === 0} }); return d.decode(${units()}, { stream: true }) + d.decode(${units()}) }`),
    ...times(50, () => `decodeURIComponent(encodeURI(${text()}))`),
    ...times(100, () => `btoa(atob(${quote(several(6, () => oneOf("a", "Z", "9", "+", "/", "=", " ", "-")).join(""))}))`),
  ],
  "generated buffers": [
    ...times(100, () => `["utf8", "hex", "base64", "base64url", "latin1", "ascii", "utf16le"].map((name) => Buffer.from(${bytes()}).toString(name))`),
    ...times(100, () => `["utf8", "latin1", "ascii", "utf16le"].map((name) => { const s = ${text()}; return [Buffer.from(s, name), Buffer.byteLength(s, name)] })`),
    ...times(100, () => `["hex", "base64", "base64url"].map((name) => Buffer.from(${quote(several(9, () => oneOf("a", "F", "9", "0", "+", "_", "=", " ", "z")).join(""))}, name))`),
  ],
  "generated plain URLs": times(300, () => `pick(new URL(${quote(plainUrl())}), ${URL_PARTS})`),
  "generated paths": times(200, () => `{ const a = ${filePath()}, b = ${filePath()}; return [path.join(a, b), path.normalize(a), path.parse(a), path.dirname(a), path.extname(a), path.relative("/" + a, "/" + b)] }`),
  "generated comparisons": times(600, () => `${word()}.localeCompare(${word()}, "${oneOf("en", "en", "de-DE", "sv", "es", "cs", "pl", "tr")}", ${quote({ numeric: oneOf(undefined, true), sensitivity: oneOf(undefined, undefined, "base", "accent", "case") })})`),
};
