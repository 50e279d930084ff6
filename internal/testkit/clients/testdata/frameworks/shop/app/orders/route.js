import { parley } from "../../parley.js";

export async function POST() {
  return new Response((await parley.startJob("next", null)).id);
}
