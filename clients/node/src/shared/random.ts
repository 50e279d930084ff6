// The random values of a workflow, which are the same in every replay.

/** sfc32, whose 128 bits of state are those of a UUID. */
export function seededRandom(uuid: string): () => number {
  const hex = uuid.replaceAll("-", "");
  let [a = 0, b = 0, c = 0, counter = 0] = [0, 8, 16, 24].map((at) => Number.parseInt(hex.slice(at, at + 8), 16));
  const next = () => {
    const result = (a + b + counter) | 0;
    [a, b, c, counter] = [b ^ (b >>> 9), (c + (c << 3)) | 0, (((c << 21) | (c >>> 11)) + result) | 0, (counter + 1) | 0];
    return result >>> 0;
  };
  return () => ((next() >>> 11) * 2 ** 32 + next()) / 2 ** 53;
}

export function uuidFrom(random: () => number): string {
  const digit = (place: string) => Math.floor(place === "x" ? random() * 16 : 8 + random() * 4).toString(16);
  return "xxxxxxxx-xxxx-4xxx-yxxx-xxxxxxxxxxxx".replace(/[xy]/g, digit);
}
