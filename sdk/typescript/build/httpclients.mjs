// Makes the builds for browsers of axios, node-fetch, form-data and the AWS SDK take and return the bodies that they do on Node.
import { readFileSync } from "node:fs";
import { resolveModule } from "./modules.mjs";

/** Node's streams are large, so only a plugin that can be using one gets them. */
const USES_NODE_STREAMS = /\.(?:pipe|on|once)\(|["']form-data["']/;

/** Code that was written for the ArrayBuffer of axios's build for browsers. All other uses of one work with a Buffer too. */
const USES_ARRAY_BUFFER = /\b(?:ArrayBuffer|DataView)\b|(?:16|32|64)Array\b/;

const AS_NODE_STREAM = 'require("parley:download")';

/**
 * Returns an expression for the function of node-fetch.
 * @param {string} ownCode
 */
export function nodeFetch(ownCode) {
  const body = USES_NODE_STREAMS.test(ownCode) ? `${AS_NODE_STREAM}(response.body);` : "";
  return `async (...args) => {
    const response = await globalThis.fetch(...args);
    ${body}
    return Object.defineProperty(response, "buffer", { value: async () => Buffer.from(await response.arrayBuffer()) });
  }`;
}

/**
 * A version without one of these texts is left as it is there.
 * @param {string} source
 * @param {string} ownCode
 */
function patchAxios(source, ownCode) {
  // To measure a form, axios would copy it into a Blob, which reads its streams.
  let patched = source
    .replace("isNumber(maxBodyLength) && maxBodyLength > -1", "$& && maxBodyLength < Infinity")
    .replaceAll("isSpecCompliantForm(data) &&", "$& !data.getBoundary &&")
    .replace("isSpecCompliantForm(body)) {", "$& if (body.getLengthSync) return body.getLengthSync();");
  if (USES_NODE_STREAMS.test(ownCode)) patched = patched.replace("(res) => res.body", `(res) => ${AS_NODE_STREAM}(res.body)`);
  const wantsBuffer = /["']arraybuffer["']/.test(ownCode) && !USES_ARRAY_BUFFER.test(ownCode);
  return wantsBuffer ? patched.replace("const resolvers = {", "$& arrayBuffer: async (res) => Buffer.from(await res.arrayBuffer()),") : patched;
}

/**
 * @param {string} ownCode the plugin's source, without its packages
 * @returns {import("esbuild").Plugin}
 */
export const httpClients = (ownCode) => ({
  name: "clients",
  setup(bundler) {
    /** @type {(filter: RegExp, rewrite: (source: string) => string) => void} */
    const patch = (filter, rewrite) => bundler.onLoad({ filter, namespace: "file" }, ({ path }) => ({ contents: rewrite(readFileSync(path, "utf8")) }));
    patch(/node_modules[\\/]axios[\\/](?:lib[\\/]adapters[\\/]fetch\.js|dist[\\/]browser[\\/]axios\.cjs)$/, (source) => patchAxios(source, ownCode));
    patch(/node_modules[\\/]node-fetch[\\/]browser\.js$/, () => `const fetch = ${nodeFetch(ownCode)}; module.exports = Object.assign(fetch, { default: fetch, Headers, Request, Response });`);
    patch(/node_modules[\\/]form-data[\\/]lib[\\/]browser\.js$/, () => 'module.exports = Object.assign(require("parley:form-data"), { mediaTypeOf: (name) => require("mime-types").lookup(name) });');
    if (USES_NODE_STREAMS.test(ownCode)) {
      patch(/@smithy[\\/].*sdk-stream-mixin\.browser\.js$/, (source) => source.replace("Object.assign(stream, {", `Object.assign(${AS_NODE_STREAM}(stream), {`));
    }
    bundler.onResolve({ filter: /^parley:(?:form-data|download)$/ }, ({ path, kind }) => resolveModule(path.slice("parley:".length), kind));
  },
});
