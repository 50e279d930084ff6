// Reads the member "parley" of a plugin's package.json.
import { BuildError } from "./errors.mjs";
import { manifestOf, projectOf } from "./graph.mjs";

/** The only value so far of parley.compatibility, which names the release whose rules a project was written for. */
export const COMPATIBILITY = "0.9";

/**
 * @typedef {object} Settings
 * @property {boolean} isExplicit the project has parley.compatibility, so no search of its text decides a result
 * @property {Record<string, string | undefined>} builds "browser" or "node", by the name of a package
 */

/**
 * @param {string} dir
 * @returns {Settings}
 */
export function readSettings(dir) {
  const project = projectOf(dir);
  const { compatibility } = manifestOf(project).parley ?? {};
  const isExplicit = compatibility !== undefined;
  if (isExplicit && compatibility !== COMPATIBILITY) {
    throw new BuildError(`package.json: parley.compatibility is ${JSON.stringify(compatibility)}, and this release knows only "${COMPATIBILITY}": correct it, or upgrade parley`);
  }
  const builds = manifestOf(isExplicit ? project : dir).parley?.builds ?? {};
  if (typeof builds !== "object" || Array.isArray(builds) || Object.values(builds).some((value) => value !== "browser" && value !== "node")) {
    throw new BuildError('package.json: parley.builds must map the names of packages to "browser" or "node"');
  }
  return { isExplicit, builds };
}
