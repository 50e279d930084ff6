import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { loadEnv } from "../env.mjs";

test(".env gives the value that parley dev reads, or an error", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "env-"));
  t.after(() => rmSync(folder, { recursive: true }));
  process.chdir(folder);
  const read = (text) => {
    delete process.env.KEY;
    writeFileSync(".env", text);
    loadEnv();
    return process.env.KEY;
  };
  for (const text of ["\uFEFFKEY=a", '\uFEFF# keys\r\nKEY="a"\r\n', "KEY=a # note", "export KEY=a"]) assert.equal(read(text), "a");
  assert.equal(read("KEY='a#b' # note"), "a#b");
  assert.equal(read('KEY="a\\nb"\nOTHER=c:\\d'), "a\nb");
  for (const text of ["KEY=a#b", 'KEY="{\n\\"k\\": 1}"', `A=a\nKEY=$\{A}`, `KEY="$\{A}"`]) assert.throws(() => read(text), /misread KEY/);
});
