// Imports files as text or bytes. Their content goes into the payload and not into the bundle, where it would have to be decoded at each
// start, and where the build would mistake its words for code.
import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { basename } from "node:path";

// parley.d.ts declares the same extensions.
const TEXT = /\.(?:(?<!\.module\.)css|csv|ejs|gql|graphql|hbs|html?|liquid|md|mustache|pem|sql|svg|tsv|txt|xml|ya?ml)$/i;
const BYTES = /\.(?:bin|docx|gif|ico|jpe?g|otf|pdf|png|ttf|webp|woff2?|xlsx|zip)$/i;

const MAX_MIB = 64;
const MARK = /"parley-asset:(text|bytes):([\da-f]{64})"/g;

/** @type {Map<string, Buffer>} by digest */
const contents = new Map();

/** @param {import("esbuild").OnLoadArgs} file */
function typeOf({ path, with: { type } }) {
  if (type) return type;
  if (TEXT.test(path)) return "text";
  return BYTES.test(path) ? "bytes" : undefined;
}

/** @type {import("esbuild").Plugin} */
export const assets = {
  name: "assets",
  setup(bundler) {
    bundler.onLoad({ filter: /^/, namespace: "file" }, (file) => {
      const type = typeOf(file);
      if (type !== "text" && type !== "bytes") return undefined;
      const reject = (/** @type {string} */ problem) => ({ errors: [{ text: `${basename(file.path)} ${problem}` }] });
      if (statSync(file.path).size > MAX_MIB << 20) return reject(`is larger than ${MAX_MIB} MiB: fetch it at run time instead`);
      let content = readFileSync(file.path);
      try {
        if (type === "text") content = Buffer.from(new TextDecoder("utf-8", { fatal: true }).decode(content)); // drops a byte order mark
      } catch {
        return reject('is not UTF-8: convert it, or import it with { type: "bytes" }');
      }
      const digest = createHash("sha256").update(content).digest("hex");
      contents.set(digest, content);
      return { contents: `parley-asset:${type}:${digest}`, loader: "text" };
    });
  },
};

/**
 * Replaces the marks of the files that the code uses with calls that read them.
 * @param {string} marked
 * @param {number} firstPart the number that the first file will have in the payload
 * @param {string} bridge
 */
export function linkAssets(marked, firstPart, bridge) {
  /** @type {Buffer[]} */
  const parts = [];
  const code = marked.replace(MARK, (mark, type, digest) => {
    const content = contents.get(digest);
    if (!content) return mark;
    if (!parts.includes(content)) parts.push(content);
    const bytes = `${bridge}.host.readPart(${firstPart + parts.indexOf(content)})`;
    return type === "text" ? `${bridge}.host.transcode(${bytes})` : bytes;
  });
  return { code, parts };
}
