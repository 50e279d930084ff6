// A workflow whose steps return generated values and throw generated errors. fidelity.test.ts runs it, and replays it in another process.
import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { Workflow } from "parley-client";

/** What a step returns, and what the manual says that the function gets. */
interface Case {
  sent: unknown;
  expected?: unknown;
  isRejected: boolean;
}

class Point {
  constructor(readonly x: unknown) {}
  norm() {}
}

class Price extends Point {
  get cents() {
    return 500;
  }
}

const accepted = (sent: unknown, expected: unknown): Case => ({ sent, expected, isRejected: false });
const same = (value: unknown) => accepted(value, value);
const isAnyRejected = (cases: Case[]) => cases.some((each) => each.isRejected);
const number = fc.double({ noNaN: true, noDefaultInfinity: true }).map((n) => accepted(n, n + 0)); // -0 becomes 0
const lossy = [
  ...[new Map([[1, 2]]), new Set([1]), Number.NaN, new Error("e"), Buffer.from("a"), new Price(1)],
  Object.assign(Object.create({ currency: "EUR" }), { cents: 1 }),
];

const { value } = fc.letrec<{ value: Case }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(fc.string({ unit: "binary" }), fc.boolean(), fc.constantFrom(null, "\ud800", "9007199254740993", 2 ** 60)).map(same),
    number,
    fc.bigInt().map((n) => accepted(n, Number.isSafeInteger(Number(n)) ? Number(n) : n)),
    fc.date({ noInvalidDate: true }).map((date) => accepted(date, new Date(date))),
    fc.constantFrom(...lossy).map((sent) => ({ sent, isRejected: true })),
    tie("value").map((x) => ({ ...x, sent: new Point(x.sent), expected: { x: x.expected } })),
    fc.array(tie("value"), { maxLength: 3 }).map((items) => ({
      sent: items.map((each) => each.sent),
      expected: items.map((each) => each.expected),
      isRejected: isAnyRejected(items),
    })),
    fc.dictionary(fc.oneof(fc.string(), fc.constantFrom("__proto__", "constructor")), tie("value"), { maxKeys: 3 }).map((members) => {
      const only = (part: keyof Case) => Object.fromEntries(Object.entries(members).map(([key, each]) => [key, each[part]]));
      return { sent: only("sent"), expected: only("expected"), isRejected: isAnyRejected(Object.values(members)) };
    }),
  ),
}));

const seeded = { seed: 73 };
const values = await fc.sample(value, { ...seeded, numRuns: 150 });

/** Each extends Error or an earlier one. Some have a minifier's name, and set their own in one of the usual ways. */
const classes: ErrorConstructor[] = [];
for (const [i, [parent, style]] of (await fc.sample(fc.tuple(fc.nat(), fc.nat(3)), { ...seeded, numRuns: 12 })).entries()) {
  const source = [
    `class Error${i}Class extends Base {}`,
    `class a extends Base { name = "Field${i}" }`,
    `class a extends Base{constructor(...e){super(...e),this.name="Assigned${i}"}}`,
    `class a extends Base {}; a.prototype.name = "Prototype${i}"`,
  ][style];
  classes.push(new Function("Base", `${source}; return ${style === 0 ? `Error${i}Class` : "a"}`)([Error, ...classes][parent % (i + 1)]));
}

const error = fc
  .tuple(fc.constantFrom(...classes), fc.string(), fc.integer())
  .map(([of, message, status]) => Object.assign(new of(message), { status }));
const errors = (await fc.sample(fc.tuple(error, error), { ...seeded, numRuns: 25 })).map(([outer, cause]) =>
  Object.assign(outer, { cause }),
);
const traitsOf = (e: Error) => [e.message, Reflect.get(e, "status"), classes.map((of) => e instanceof of)];

export async function generated(w: Workflow): Promise<void> {
  const once = { attempts: 1 };
  for (const { sent, expected, isRejected } of values) {
    const step = w.step("value", () => sent, once);
    if (isRejected) await assert.rejects(step, /cannot be written as JSON|must be a JSON value/);
    else assert.deepEqual(await step, expected);
  }
  for (const thrown of errors) {
    const { cause } = await w.step("error", () => Promise.reject(thrown), once).catch((failure) => failure);
    assert.deepEqual([traitsOf(cause), traitsOf(cause.cause)], [traitsOf(thrown), traitsOf(thrown.cause)]);
  }
  await w.signal("checked");
}
