import { unsupported } from "../../runtime/unsupported";

/** What a package gets for require("fs"): every member is a function that throws. */
export function absentFiles(importer: string): object {
  const member = (path: string): object =>
    new Proxy(() => {}, {
      get: (_, name) => (typeof name === "symbol" || name === "__esModule" || name === "then" ? undefined : member(`${path}.${name}`)),
      apply() {
        throw unsupported(`${path}, which ${importer} calls,`, "there are no files, so pass the content as a Buffer or string");
      },
    });
  return member("fs");
}
