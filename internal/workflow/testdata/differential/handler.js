import { workflow } from "parley";
import { helpers, play } from "./play.mjs";
import programs from "./programs.mjs";

/** Begins at a given time and outlasts its signals, so that it can be driven without knowing how far it is. */
async function framed(w, { seed, begin }) {
  await w.sleepUntil("begin", begin);
  const seen = await play(programs[seed], w, Date.now, helpers);
  await w.signal("end");
  return seen.map((line) => line.slice(line.indexOf(" ") + 1)); // a host's times are some milliseconds later
}

export default workflow((w, input) => (input.begin ? framed(w, input) : play(programs[input], w, Date.now, helpers)));
