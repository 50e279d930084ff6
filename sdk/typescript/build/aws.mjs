// Makes the browser build of the AWS SDK behave as its build for Node does.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { locate, ROOT } from "./modules.mjs";

/**
 * The browser build of the AWS SDK computes the CRC-32 of every upload and download in a loop, which takes longer than all else that it
 * does. This hands the loop to the host, as its build for Node hands it to zlib. A version that keeps its state otherwise is left alone.
 * @type {import("esbuild").Plugin}
 */
export const hostChecksums = {
  name: "checksums",
  setup(bundler) {
    bundler.onResolve({ filter: /^parley:compute$/ }, () => locate(join(ROOT, "web", "compute.ts")));
    bundler.onLoad({ filter: /@smithy[\\/]core[\\/].*[\\/]Crc32Js\.js$/ }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      if (!["const ONES = 0xffff_ffff;", "export class Crc32Js", "return (this.checksum ^ ONES) >>> 0;"].every((line) => source.includes(line))) return undefined;
      return {
        contents: `${source}
          import { crc32 as crc32OnHost } from "parley:compute";
          const updateInLoop = Crc32Js.prototype.update;
          Crc32Js.prototype.update = function (data) {
            if (data instanceof Uint8Array) this.checksum = ~crc32OnHost(data, ~this.checksum >>> 0);
            else updateInLoop.call(this, data);
          };`,
      };
    });
  },
};

/**
 * On Node the SDK uses node:http, which leaves paths and bodies alone. With fetch, the key a/../b would name the object b, and an object that
 * is stored with a Content-Encoding would arrive decompressed and fail its checksum.
 * @type {import("esbuild").Plugin}
 */
export const exactTransport = {
  name: "transport",
  setup(bundler) {
    bundler.onLoad({ filter: /@smithy[\\/]fetch-http-handler[\\/]dist-es[\\/]fetch-http-handler\.js$/ }, ({ path }) => {
      const source = readFileSync(path, "utf8");
      if (!source.includes("export class FetchHttpHandler")) return undefined;
      return {
        contents: `${source}
          const handleWithFetch = FetchHttpHandler.prototype.handle;
          FetchHttpHandler.prototype.handle = async function (request, options) {
            if (request.path.split("/").some((segment) => segment === "." || segment === "..")) {
              throw new DOMException("A key with the segment . or .. is not supported in plugins: fetch would remove it, so use another key", "NotSupportedError");
            }
            return handleWithFetch.call(this, { ...request, headers: { "accept-encoding": "identity, *;q=0", ...request.headers } }, options);
          };`,
      };
    });
  },
};

/** @type {Record<string, [string, string]>} By file: a text and its replacement. A version without that text is left alone. */
const FOR_LARGE_BODIES = {
  "getAwsChunkedEncodingStream.browser.js": ["readableStream.getReader()", "(readableStream.getReader ? readableStream : new Response(readableStream).body).getReader()"],
  "calculateBodyLength.browser.js": ["throw new Error(", 'const length = body[Symbol.for("parley.length")]; if (length !== undefined) return length; $&'],
  // Above 8 MiB it would hash in a loop, to save memory. A body in one piece is in memory anyway.
  "Sha256WebCrypto.js": ["if (this.pendingBytes >=", "if (this.pending.length > 1 && this.pendingBytes >="],
};

/** @type {import("esbuild").Plugin} Lets the body of an upload be a Node stream or a Blob. */
export const largeBodies = {
  name: "bodies",
  setup(bundler) {
    for (const [file, [text, replacement]] of Object.entries(FOR_LARGE_BODIES)) {
      bundler.onLoad({ filter: new RegExp(`@smithy[\\\\/].*${file}$`) }, ({ path }) => ({ contents: readFileSync(path, "utf8").replace(text, replacement) }));
    }
  },
};

/** @type {import("esbuild").Plugin} One require of a client, as in unzipper, would give every importer its CommonJS build, which is only for Node. */
export const requireAsImport = {
  name: "required clients",
  setup(bundler) {
    bundler.onResolve({ filter: /^@(?:aws-sdk|smithy)\//, namespace: "file" }, async ({ path, kind, resolveDir }) => {
      if (kind !== "require-call") return undefined;
      const found = await bundler.resolve(path, { kind: "import-statement", resolveDir });
      return found.errors.length > 0 ? undefined : found;
    });
  },
};
