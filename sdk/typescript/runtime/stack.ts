// Maps positions in the bundle back to source files and lines.
import { decode } from "./bytes";
import { host, PART_FILES, PART_LINES } from "./host";

const BUNDLE = "<bundle>";
const ROW = 4; // bundle line, bundle column, file, source line

let lines: Uint32Array | undefined;
let files: string[] | undefined;

function sourceOf(line: number, column: number): string {
  lines ??= new Uint32Array(host.readPart(PART_LINES).buffer);
  files ??= JSON.parse(decode(host.readPart(PART_FILES))) as string[];
  let low = 0;
  let high = lines.length / ROW;
  while (high - low > 1) {
    const middle = (low + high) >> 1;
    const rowLine = lines[ROW * middle];
    if (rowLine < line || (rowLine === line && lines[ROW * middle + 1] <= column)) low = middle;
    else high = middle;
  }
  return `${files[lines[ROW * low + 2]]}:${lines[ROW * low + 3]}`;
}

/** Rewrites every position in a text, such as a stack trace. */
export function mapPositions(text: string): string {
  if (!text.includes(BUNDLE)) return text;
  return text.replace(/<bundle>:(\d+):(\d+)/g, (_, line, column) => sourceOf(Number(line), Number(column) - 1));
}

/** The frames of an error that are in the plugin or its packages, innermost first. */
export function framesOf(error: Error): string[] {
  return String(error.stack)
    .split("\n")
    .filter((frame) => frame.includes(BUNDLE))
    .map(mapPositions);
}

/** Where an error was made, preferring the plugin's own code to that of a package. */
export function placeOf(error: Error): string | undefined {
  const frames = framesOf(error);
  const frame = frames.find((text) => !text.includes("node_modules/")) ?? frames[0];
  return frame?.replace(/^\s*at (?:.*? \((.*)\)|(.*))$/, "$1$2");
}
