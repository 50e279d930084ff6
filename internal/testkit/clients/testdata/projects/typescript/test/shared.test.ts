import { readFileSync } from "node:fs";
import * as parley from "parley";
import { expect, test } from "vitest";
import { reject } from "../shared/validate";

test("shared code can import the SDK", () => {
  expect(() => reject({ type: "spam" })).toThrow(new parley.DeadLetter("Unwanted", "spam"));
});

test("the package has each value that the types declare", () => {
  const [types = ""] = readFileSync("node_modules/parley/parley.d.ts", "utf8").split('declare module "parley/');
  const declared = [...types.matchAll(/^ {2}export (?:function|class|const) (\w+)/gm)].map((match) => match[1]);
  expect(new Set(Object.keys(parley))).toEqual(new Set(declared));
});
