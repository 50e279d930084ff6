// The work of the Go package digest. It is JavaScript, so that the plugin and Node run the same file.

/** @param {string} body */
export function digest(body) {
  const hook = JSON.parse(body);
  dropURLs(hook);
  if (JSON.stringify(hook).length >= body.length) throw new Error("the digest is no shorter");
}

/** @param {any} value */
function dropURLs(value) {
  if (typeof value !== "object" || value === null) return;
  for (const name of Object.keys(value)) {
    if (name.endsWith("url")) delete value[name];
    else dropURLs(value[name]);
  }
}
