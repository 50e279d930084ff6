import { format, parse, resolve } from "unenv/node/url";
import { withAbsent } from "./absent";

export { format, parse, resolve };
export const { URL, URLSearchParams } = globalThis;

export default withAbsent("url", { format, parse, resolve, URL, URLSearchParams });
