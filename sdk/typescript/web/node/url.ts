import { format as formatParsed, Url } from "unenv/node/url";
import { fileURLToPath, pathToFileURL } from "../fs/paths";
import { withAbsent } from "./absent";
import { urlToHttpOptions } from "./url-options";

/** The package's own parse logs a deprecation warning, which Node 20 does not. */
export function parse(url: unknown, parsesQuery?: boolean, slashesDenoteHost?: boolean) {
  if (url instanceof Url) return url;
  const parsed = new Url();
  parsed.parse(url, parsesQuery, slashesDenoteHost);
  return parsed;
}

export const resolve = (from: string, to: string) => parse(from, false, true).resolveObject(parse(to, false, true)).format();

export const format = (url: unknown, options?: object) => formatParsed(typeof url === "string" ? parse(url) : url, options);

export { fileURLToPath, pathToFileURL, Url, urlToHttpOptions };
export const { URL, URLSearchParams } = globalThis;

export const domainToASCII = (domain: string) => (URL.canParse(`http://${domain}`) ? new URL(`http://${domain}`).hostname : "");

export default withAbsent("url", { domainToASCII, fileURLToPath, format, parse, pathToFileURL, resolve, Url, URL, URLSearchParams, urlToHttpOptions });
