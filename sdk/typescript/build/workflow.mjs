// Recognizes a plugin that is a workflow.

/** The call is that of bundle.mjs, which goes if it is unused. */
export const WORKFLOW_CALL = /\.api\.workflow\(/;

/**
 * Reports whether a workflow needs its promises tracked, which costs CPU in every step. A Promise.all that rejects also leaves a signal without a
 * listener.
 * @param {string} bundle
 */
export const mayRace = (bundle) => /\bPromise\b(?!\.(?:all|allSettled|resolve|reject)\()/.test(bundle) || (/\bPromise\b/.test(bundle) && /\b(?:signal|dialog)\b/.test(bundle));
