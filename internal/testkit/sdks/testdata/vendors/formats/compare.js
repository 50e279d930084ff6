// Usage: node compare.js CASE FILE. Fails unless the file has what the case gives on Node.
import assert from "node:assert";
import { readFileSync } from "node:fs";
import { PNG } from "pngjs";
import { entriesOf } from "./cases/yauzl.js";

/** Compressed bytes differ between implementations of deflate, and documents record when they were made. */
async function contentOf(file) {
  const start = file.toString("latin1", 0, 4);
  if (start === "\x89PNG") return PNG.sync.read(file).data.toString("hex");
  if (start === "%PDF") return (await import("./cases/unpdf.js")).default(() => new Uint8Array(file));
  if (start !== "PK\x03\x04") return file.toString("latin1");
  const entries = (await entriesOf(file)).map(([name, content]) => `${name}: ${content.toString("latin1")}`);
  return entries.sort().join("\n").replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "now");
}

const [name, file] = process.argv.slice(2);
const { default: run } = await import(`./cases/${name}.js`);
const want = await contentOf(Buffer.from(await run(async (input) => new Uint8Array(readFileSync(`inputs/${input}`)))));
const got = await contentOf(readFileSync(file));
assert(want.length > 1000, `the case gives next to nothing on Node: ${want}`);
let same = 0;
while (same < want.length && got[same] === want[same]) same++;
assert.strictEqual(got.slice(same, same + 200), want.slice(same, same + 200));
