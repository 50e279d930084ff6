// Turns a source map into the tables that runtime/stack.ts searches.
import querystring from "node:querystring";
import { decode } from "@jridgewell/sourcemap-codec";
import { appendLeb128 } from "./wasm.mjs";

/** A failed attempt decodes a block for each frame of its error. Shorter blocks make the index larger. */
const ROWS_PER_BLOCK = 12;

/**
 * Returns rows of bundle line, bundle column, file and source line. Lines count from 1. The file's number is doubled, and odd if both lines
 * advance together until the next row.
 * @param {string} mappings
 */
function rowsOf(mappings) {
  /** @type {number[][]} */
  const rows = [];
  let last = [0, 0, -1, 0];
  let hasLaterLines = false; // the last row
  decode(mappings).forEach((segments, bundleLine) => {
    segments.forEach(([column, file, line], i) => {
      if (file === undefined || line === undefined) return;
      const passed = bundleLine + 1 - last[0];
      const advanced = line + 1 - last[3];
      const isSameFile = last[2] >> 1 === file;
      if (isSameFile && !hasLaterLines && passed > 0 && advanced === passed) last[2] |= 1;
      const isImplied = isSameFile && advanced === (last[2] & 1) * passed;
      hasLaterLines = isImplied && passed > 0;
      if (isImplied) return;
      last = [bundleLine + 1, i === 0 ? 0 : column, 2 * file, line + 1];
      rows.push(last);
    });
  });
  return rows;
}

/** @param {number} n */
const zigzag = (n) => (n << 1) ^ (n >> 31);

/**
 * Returns an index, and then blocks of rows. The index has four uint32 for each block: its first line and column, and the offsets of its start and
 * end. A block has the differences of each row from the one before, as zigzag varints.
 * @param {string} mappings
 */
export function lineTable(mappings) {
  const rows = rowsOf(mappings);
  const index = new Uint32Array(4 * Math.ceil(rows.length / ROWS_PER_BLOCK));
  /** @type {number[]} */
  const blocks = [];
  for (let block = 0; block * ROWS_PER_BLOCK < rows.length; block++) {
    const own = rows.slice(block * ROWS_PER_BLOCK, (block + 1) * ROWS_PER_BLOCK);
    const start = index.byteLength + blocks.length;
    let previous = [0, 0, 0, 0];
    for (const row of own) {
      for (let field = 0; field < row.length; field++) appendLeb128(blocks, zigzag(row[field] - previous[field]));
      previous = row;
    }
    index.set([own[0][0], own[0][1], start, index.byteLength + blocks.length], 4 * block);
  }
  return Buffer.concat([Buffer.from(index.buffer), Buffer.from(blocks)]);
}

/**
 * Returns the offset of each name and of the end, as uint32, and then the names.
 * @param {string[]} urls of a source map. A package's own map may have an invalid escape, which decodeURIComponent would reject.
 */
export function fileTable(urls) {
  const names = urls.map((url) => querystring.unescape(url));
  const offsets = new Uint32Array(names.length + 1);
  offsets[0] = offsets.byteLength;
  for (const [i, name] of names.entries()) offsets[i + 1] = offsets[i] + Buffer.byteLength(name);
  return Buffer.concat([Buffer.from(offsets.buffer), Buffer.from(names.join(""))]);
}
