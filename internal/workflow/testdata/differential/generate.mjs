// Usage: node generate.mjs FIRST COUNT [parallel|retried]. Writes the programs of those seeds to programs.mjs, and prints their signals and their results on Node.
import { createHash } from "node:crypto";
import { writeFileSync } from "node:fs";
import { runReference } from "./reference.mjs";

const isParallel = process.argv[4] === "parallel";
// Steps then fail at first and take no time, and there is no result on Node, whose reference has no retries.
const hasRetries = process.argv[4] === "retried";

function generate(seed) {
  let draws = 0;
  const below = (n) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % n;
  const pick = (...choices) => choices[below(choices.length)];
  // So many values make it unlikely that two things happen in the same millisecond.
  const duration = () => 100_000 + below(10_000_000);
  const signalName = () => pick("a", "b", "c");
  const children = {}; // the work of any that has that name

  function call(mayStep) {
    const name = `"n${draws}"`;
    const [takes, fails] = [duration(), below(5) === 0];
    const work = JSON.stringify({ takes, fails, value: draws });
    const step = `w.step(${name}, (s) => perform(s, ${work}), { attempts: 1 })`;
    const retried = `w.step(${name}, (s) => failFirst(s, ${work}), { attempts: 3, backoff: ${takes} })`;
    children[JSON.parse(name)] = work;
    return pick(
      `w.sleep(${name}, ${duration()})`,
      `w.sleepUntil(${name}, start + ${3 * duration()})`,
      `w.signal("${signalName()}")`,
      `w.signal("${signalName()}")`,
      `w.signal("${signalName()}", { timeout: ${duration()} })`,
      `w.child(${name}, "kids", ${work})`,
      ...(mayStep ? Array(3).fill(hasRetries ? retried : step) : []),
    );
  }

  /** Returns an expression whose value is a promise. In a plugin, a race between two steps is an error, so only one entrant has any. */
  function expression(depth, mayStep) {
    if (depth === 0 || below(6) === 0) return call(mayStep);
    const inner = (withSteps = true) => expression(depth - 1, mayStep && withSteps);
    const combined = (combinator, isRace) => {
      const length = 2 + below(2);
      const withSteps = below(length);
      return `scoped(w, (w) => ${combinator}([${Array.from({ length }, (_, i) => inner(isParallel || !isRace || i === withSteps))}]))`;
    };
    return pick(
      () => combined("Promise.race", true),
      () => combined(pick("Promise.race", "Promise.any", "raceByHand"), true),
      () => combined(pick("Promise.all", "Promise.allSettled"), false),
      () => `${inner()}.then(note)`,
      () => `${inner()}.finally(() => note("finally"))`,
      () => `${inner()}.then((value) => { note(value); return ${inner()}; })`,
      () => `${inner()}.catch(() => ${inner()})`,
      () => `(async () => { note(await ${inner()}); return ${pick("", "await ")}${inner()}; })()`,
      () => `(async () => { for (let i = 0; i < ${2 + below(2)}; i++) note(await ${inner()}); })()`,
      () => `(async () => { try { return await ${inner()}; } catch (error) { note(error); return ${inner()}; } })()`,
      () => `(async () => { const kept = keep(w, (w) => ${inner(false)});
        note(await scoped(w, (w) => Promise.race([kept(w), ${inner()}]))); note(await ${inner()}); return kept(w); })()`,
    )();
  }

  const parts = [3, 3, 1].map((depth) => `try { note(await ${expression(depth, true)}); } catch (error) { note(error); }`);
  let at = 0;
  const signals = Array.from({ length: 60 }, (_, value) => {
    at += duration() >> 1;
    return { at, name: signalName(), value };
  });
  return { seed, signals, children, source: `async (w, { start, note, scoped, keep, perform, failFirst, raceByHand }) => {\n${parts.join("\n")}\n}` };
}

const [first, count] = process.argv.slice(2).map(Number);
const cases = Array.from({ length: count }, (_, i) => generate(first + i));
writeFileSync("programs.mjs", `export default {\n${cases.map(({ seed, source }) => `${seed}: ${source}`).join(",\n")}};`);
const { default: programs } = await import("./programs.mjs");
for (const one of hasRetries ? [] : cases) one.want = await runReference(programs[one.seed], one.signals, isParallel);
console.log(JSON.stringify(cases));
