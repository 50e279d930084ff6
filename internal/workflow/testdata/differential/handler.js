import { workflow } from "parley";
import { play } from "./play.mjs";
import programs from "./programs.mjs";

/** Only the reference needs to be told who awaits what. */
const helpers = {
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
};

export default workflow((w, seed) => play(programs[seed], w, Date.now, helpers));
