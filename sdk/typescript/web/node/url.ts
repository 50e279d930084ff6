import { format, parse, resolve } from "unenv/node/url";
import { fileURLToPath, pathToFileURL } from "../fs/paths";
import { withAbsent } from "./absent";

export { fileURLToPath, format, parse, pathToFileURL, resolve };
export const { URL, URLSearchParams } = globalThis;

export default withAbsent("url", { fileURLToPath, format, parse, pathToFileURL, resolve, URL, URLSearchParams });
