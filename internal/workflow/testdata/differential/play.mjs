const raceByHand = (promises) =>
  new Promise((resolve, reject) => {
    for (const promise of promises) promise.then((value) => resolve(value), reject);
  });

const withErrorNames = (_, value) => (value instanceof Error ? value.name : value);

/** Runs a program, and returns what it saw and when. */
export async function play(program, w, now, ownHelpers) {
  const start = now();
  const seen = [];
  const note = (value) => {
    seen.push(`${now() - start} ${JSON.stringify(value, withErrorNames)}`);
    return value;
  };
  await program(w, { start, note, raceByHand, ...ownHelpers });
  return [...seen];
}

/** For a real workflow. Only the reference needs to be told who awaits what. */
export const helpers = {
  scoped: (w, body) => body(w),
  keep(w, body) {
    const promise = body(w);
    return () => promise;
  },
  perform(step, { takes, fails, value }) {
    step.progress(takes); // the test moves its clock by that
    if (fails) throw new Error("it fails");
    return value;
  },
  failFirst(step, { fails, value }) {
    if (fails || step.attempt <= 1 + (value % 2)) throw new Error("it fails");
    return value;
  },
};
