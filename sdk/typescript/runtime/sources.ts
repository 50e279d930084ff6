// Reads the source of a function from what build/sources.mjs has stored.
import { checked } from "./errors";
import { host, PART_FUNCTIONS } from "./host";
import { BUNDLE, ROW, rowAt } from "./stack";

let table: Uint32Array | undefined;
const sources = new Map<number, string>();

function readPage(part: number): string {
  checked(host.compute_run("decompress", host.packList(["format", "deflate"]), host.readPart(part)), "read the source of a function");
  return host.compute_read() as string;
}

/** Returns undefined for a function that is not in the plugin's bundle. */
export function sourceOf(target: unknown): string | undefined {
  const engines = (name: string) => Reflect.get(Function.prototype, name, target); // a class can have its own fileName
  if (engines("fileName") !== BUNDLE) return undefined;
  table ??= new Uint32Array(host.readPart(PART_FUNCTIONS).buffer);
  // For a function that begins with punctuation, the engine reports the word or space before it. So take the next function from there.
  const row = rowAt(table, engines("lineNumber"), engines("columnNumber") - 1) + 1;
  if (!sources.has(row)) {
    const [, , firstPage, pageLength] = table;
    const [, , start, end] = table.subarray(ROW * row);
    let text = "";
    for (let page = Math.floor(start / pageLength); page * pageLength < end; page++) text += readPage(firstPage + page);
    sources.set(row, text.slice(start % pageLength, (start % pageLength) + end - start));
  }
  return sources.get(row);
}
