// Maps positions in the bundle back to source files and lines.
import { decode } from "./bytes";
import { host, PART_FILES, PART_LINES } from "./host";

export const BUNDLE = "<bundle>";
export const ROW = 4; // bundle line, bundle column, file, source line

let lines: Uint32Array | undefined;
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

function sourceOf(line: number, column: number): string {
  lines ??= new Uint32Array(host.readPart(PART_LINES).buffer);
  files ??= JSON.parse(decode(host.readPart(PART_FILES))) as string[];
  const [firstLine, , file, sourceLine] = lines.subarray(ROW * rowAt(lines, line, column));
  const advances = file & 1; // see lineTable in build/bundle.mjs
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
