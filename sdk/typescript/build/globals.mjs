// Supplies Node's `global` and the methods of its timers to code that takes them for granted. Code that tests for them works without them,
// and might take them as a sign of Node.

/** The bundler knows which uses are not of a local variable, and puts this mark in their place. */
export const GLOBAL_MARK = "__parleyGlobal";

/** @param {string} code of one file */
export function withGlobal(code) {
  const isTestedOrAssigned = new RegExp(`typeof ${GLOBAL_MARK}(?![.[])|${GLOBAL_MARK} [|?]*= `).test(code);
  return code.replaceAll(GLOBAL_MARK, isTestedOrAssigned ? "global" : "globalThis");
}

const UNSUPPORTED_METHODS = { refresh: "clear the timer and set a new one", hasRef: "no timer keeps an attempt running, so leave the check out" };

/**
 * Returns code that defines the timer methods that a bundle calls. Programs store and compare timers as numbers, so the methods go on
 * Number.prototype. No timer keeps an attempt running, which leaves ref and unref nothing to do.
 * @param {string} bundle
 */
export function timerPrelude(bundle) {
  const files = bundle.split(/^\/\/ .*$/m).filter((code) => /\bset(?:Timeout|Interval|Immediate)\d*\b|\.unref\b/.test(code));
  const isTestedIn = (/** @type {string} */ code, /** @type {string} */ name) => new RegExp(`\\.${name}\\b(?!\\()|"${name}" in `).test(code);
  const isNeeded = (/** @type {string} */ name) => files.some((code) => code.includes(`.${name}()`) && !isTestedIn(code, name));
  /** @type {Record<string, string>} */
  const bodies = {};
  if (isNeeded("unref")) bodies.unref = "return this";
  // A package that finds unref assumes that ref exists too.
  if (bodies.unref ? bundle.includes(".ref()") : isNeeded("ref")) bodies.ref = "return this";
  for (const [name, remedy] of Object.entries(UNSUPPORTED_METHODS)) {
    if (!isNeeded(name) || files.some((code) => isTestedIn(code, name))) continue;
    bodies[name] = `throw new DOMException("${name} of a timer is not supported in plugins: ${remedy}", "NotSupportedError")`;
  }
  return Object.entries(bodies)
    .map(([name, body]) => `Object.defineProperty(Number.prototype, "${name}", { value() { ${body}; }, writable: true, configurable: true });`)
    .join("");
}
