const raceByHand = (promises) =>
  new Promise((resolve, reject) => {
    for (const promise of promises) promise.then((value) => resolve(value), reject);
  });

const withErrorNames = (_, value) => (value instanceof Error ? value.name : value);

/** Runs a program, and returns what it saw and when. */
export async function play(program, w, now, helpers) {
  const start = now();
  const seen = [];
  const note = (value) => {
    seen.push(`${now() - start} ${JSON.stringify(value, withErrorNames)}`);
    return value;
  };
  await program(w, { start, note, raceByHand, ...helpers });
  return [...seen];
}
