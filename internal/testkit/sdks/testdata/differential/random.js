// Choices from a fixed seed.

let state = Number(process.env.SEED ?? 1);

export function below(limit) {
  state = (state * 48271) % 2147483647;
  return state % limit;
}

export const oneOf = (...choices) => choices[below(choices.length)];
export const several = (max, make) => Array.from({ length: below(max + 1) }, make);
export const times = (count, make) => Array.from({ length: count }, make);
export const quote = JSON.stringify;
