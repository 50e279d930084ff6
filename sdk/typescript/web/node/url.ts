import { format, Url } from "unenv/node/url";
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

export const resolve = (from: string, to: string) => parse(from, false, true).resolve(parse(to, false, true));

export { fileURLToPath, format, pathToFileURL, Url, urlToHttpOptions };
export const { URL, URLSearchParams } = globalThis;

export const domainToASCII = (domain: string) => (URL.canParse(`http://${domain}`) ? new URL(`http://${domain}`).hostname : "");

export default withAbsent("url", { domainToASCII, fileURLToPath, format, parse, pathToFileURL, resolve, Url, URL, URLSearchParams, urlToHttpOptions });
