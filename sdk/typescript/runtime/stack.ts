// Maps positions in the bundle back to source files and lines.
import { decode } from "./bytes";
import { host, PART_FILES, PART_LINES } from "./host";

export const BUNDLE = "<bundle>";
export const ROW = 4; // bundle line, bundle column, file, source line

let lines: Uint8Array | undefined; // see build/lines.mjs
const decodedBlocks: Uint32Array[] = [];
let files: string[] | undefined;

/** Returns the last row at or before a position, of a sorted table whose rows begin with a line and a column. */
export function rowAt(table: Uint32Array, line: number, column: number): number {
  let low = 0;
  let high = table.length / ROW;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    const rowLine = table[ROW * middle];
    if (rowLine < line || (rowLine === line && table[ROW * middle + 1] <= column)) low = middle;
    else high = middle;
  }
  return low;
}

function decodeBlock(block: Uint8Array): Uint32Array {
  const rows = [0, 0, 0, 0];
  for (let at = 0, zigzag = 0, shift = 0; at < block.length; at++) {
    zigzag |= (block[at] & 127) << shift;
    shift += 7;
    if (block[at] > 127) continue;
    rows.push(rows[rows.length - ROW] + ((zigzag >>> 1) ^ -(zigzag & 1)));
    zigzag = shift = 0;
  }
  return new Uint32Array(rows).subarray(ROW);
}

function rowsAround(line: number, column: number): Uint32Array {
  lines ??= host.readPart(PART_LINES);
  const [, , indexBytes] = new Uint32Array(lines.buffer, 0, ROW);
  const index = new Uint32Array(lines.buffer, 0, indexBytes / Uint32Array.BYTES_PER_ELEMENT);
  const block = rowAt(index, line, column);
  decodedBlocks[block] ??= decodeBlock(lines.subarray(index[ROW * block + 2], index[ROW * block + 3]));
  return decodedBlocks[block];
}

function sourceOf(line: number, column: number): string {
  files ??= JSON.parse(decode(host.readPart(PART_FILES))) as string[];
  const rows = rowsAround(line, column);
  const [firstLine, , file, sourceLine] = rows.subarray(ROW * rowAt(rows, line, column));
  const advances = file & 1;
  return `${files[file >> 1]}:${sourceLine + advances * Math.max(line - firstLine, 0)}`;
}

/** Rewrites every position in a text, such as a stack trace. */
export function mapPositions(text: string): string {
  if (!text.includes(BUNDLE)) return text;
  const named = text.replaceAll("at async$", "at "); // see build/awaits.mjs
  return named.replace(/<bundle>:(\d+):(\d+)/g, (_, line, column) => sourceOf(Number(line), Number(column) - 1));
}

/** The frames of an error that are in the plugin or its packages, innermost first. */
export function framesOf(error: Error): string[] {
  return String(error.stack)
    .split("\n")
    .filter((frame) => frame.includes(BUNDLE))
    .map(mapPositions)
    .filter((frame) => !/parley(?:\/web\/opentelemetry\/|:entry|-adapted:)/.test(frame));
}

const placeIn = (frame: string | undefined) => frame?.replace(/^\s*at (?:.*? \((.*)\)|(.*))$/, "$1$2");

/** The innermost place of an error that is in a package. The toolchain's own modules have a prefix such as parley-node. */
export const placeInPackage = (error: Error) => placeIn(framesOf(error).find((frame) => /[ (/]node_modules\//.test(frame) && !/parley-\w+:/.test(frame)));

/** Where an error was made, preferring the plugin's own code to that of a package. */
export function placeOf(error: Error): string | undefined {
  const frames = framesOf(error);
  return placeIn(frames.find((text) => !text.includes("node_modules/"))) ?? placeInPackage(error) ?? placeIn(frames[0]);
}
