// Maps positions in the bundle back to source files and lines.
import { decode } from "./bytes";
import { host, PART_FILES, PART_LINES } from "./host";

export const BUNDLE = "<bundle>";
export const ROW = 4; // bundle line, bundle column, file, source line

let index: Uint32Array | undefined; // see build/lines.mjs
const MAX_PLACES = 1000;
const places = new Map<string, string>();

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

const WORD_BYTES = 4;

/** An instance is usually dropped after its first failure, so it reads no more of the tables than that needs. */
const readWords = (part: number, first: number, count: number) => new Uint32Array(host.readRange(part, WORD_BYTES * first, WORD_BYTES * (first + count)).buffer);

function blockAt(line: number, column: number): Uint8Array {
  index ??= readWords(PART_LINES, 0, readWords(PART_LINES, 2, 1)[0] / WORD_BYTES); // it ends where the first block starts
  const entry = ROW * rowAt(index, line, column);
  return host.readRange(PART_LINES, index[entry + 2], index[entry + 3]);
}

function fileName(file: number): string {
  const range = readWords(PART_FILES, file, 2);
  return decode(host.readRange(PART_FILES, range[0], range[1]));
}

function sourceOf(line: number, column: number): string {
  const block = blockAt(line, column);
  let at = 0;
  function difference(): number {
    let byte = block[at++];
    let zigzag = byte & 127;
    for (let shift = 7; byte > 127; shift += 7) {
      byte = block[at++];
      zigzag |= (byte & 127) << shift;
    }
    return (zigzag >> 1) ^ -(zigzag & 1);
  }
  let rowLine = difference();
  let rowColumn = difference();
  let file = difference();
  let sourceLine = difference();
  while (at < block.length) {
    const nextLine = rowLine + difference();
    rowColumn += difference();
    const isPastPosition = nextLine > line || (nextLine === line && rowColumn > column);
    if (isPastPosition) break;
    rowLine = nextLine;
    file += difference();
    sourceLine += difference();
  }
  const advances = file & 1;
  return `${fileName(file >> 1)}:${sourceLine + advances * Math.max(line - rowLine, 0)}`;
}

function placeAt(position: string, line: string, column: string): string {
  if (places.size >= MAX_PLACES) places.clear();
  if (!places.has(position)) places.set(position, sourceOf(Number(line), Number(column) - 1));
  return places.get(position) as string;
}

/** Rewrites every position in a text, such as a stack trace. */
export function mapPositions(text: string): string {
  if (!text.includes(BUNDLE)) return text;
  const named = text.replaceAll("at async$", "at "); // see build/awaits.mjs
  return named.replace(/<bundle>:(\d+):(\d+)/g, placeAt);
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

/** Reports whether a function is in the plugin's own files, and not in a package or the toolchain. */
export function isOwnFunction({ fileName, lineNumber, columnNumber }: { fileName?: string; lineNumber?: number; columnNumber?: number }): boolean {
  return fileName === BUNDLE && !/node_modules\/|parley(?:-\w+:|:entry|\/web\/)/.test(mapPositions(`${BUNDLE}:${lineNumber}:${columnNumber}`));
}
