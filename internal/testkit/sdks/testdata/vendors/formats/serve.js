/** Makes a handler of a case. A message's body is the URL of the inputs, and the handler sends the result in pieces that fit a message. */
export const serve = (run) => async (message, unit) => {
  const result = await run(async (name) => (await fetch(`${message.text()}/${name}`)).bytes());
  const bytes = typeof result === "string" ? new TextEncoder().encode(result) : new Uint8Array(result);
  const step = 200_000;
  for (let at = 0; at < bytes.length; at += step) unit.send("own", bytes.subarray(at, at + step));
};
