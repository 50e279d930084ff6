// Turns a source map into the table that runtime/stack.ts searches.
import { decode } from "@jridgewell/sourcemap-codec";
import { leb128 } from "./wasm.mjs";

/** A search decodes one block. */
const ROWS_PER_BLOCK = 32;

/**
 * Returns rows of bundle line, bundle column, file and source line. Lines count from 1. The file's number is doubled, and odd if both lines
 * advance together until the next row.
 * @param {string} mappings
 */
function rowsOf(mappings) {
  /** @type {number[][]} */
  const rows = [];
  let hasLaterLines = false; // the last row
  decode(mappings).forEach((segments, bundleLine) => {
    segments.forEach(([column, file, line], i) => {
      if (file === undefined || line === undefined) return;
      const last = rows.at(-1) ?? [0, 0, -1, 0];
      const [passed, advanced] = [bundleLine + 1 - last[0], line + 1 - last[3]];
      const isSameFile = last[2] >> 1 === file;
      if (isSameFile && !hasLaterLines && passed > 0 && advanced === passed) last[2] |= 1;
      const isImplied = isSameFile && advanced === (last[2] & 1) * passed;
      if (!isImplied) rows.push([bundleLine + 1, i === 0 ? 0 : column, 2 * file, line + 1]);
      hasLaterLines = isImplied && passed > 0;
    });
  });
  return rows;
}

/** @param {number} n */
const zigzag = (n) => leb128((n << 1) ^ (n >> 31));

/**
 * Returns an index, and then blocks of rows. The index has four uint32 for each block: its first line and column, and the offsets of its start and
 * end. A block has the differences of each row from the one before, as zigzag varints.
 * @param {string} mappings
 */
export function lineTable(mappings) {
  const rows = rowsOf(mappings);
  const index = new Uint32Array(4 * Math.ceil(rows.length / ROWS_PER_BLOCK));
  const blocks = [];
  let offset = index.byteLength;
  for (let first = 0; first < rows.length; first += ROWS_PER_BLOCK) {
    const own = rows.slice(first, first + ROWS_PER_BLOCK);
    const block = Buffer.concat(own.flatMap((row, i) => row.map((value, field) => zigzag(value - (own[i - 1]?.[field] ?? 0)))));
    index.set([own[0][0], own[0][1], offset, offset + block.length], 4 * blocks.length);
    blocks.push(block);
    offset += block.length;
  }
  return Buffer.concat([Buffer.from(index.buffer), ...blocks]);
}
