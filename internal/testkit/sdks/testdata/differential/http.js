// Helpers of cases/http.txt.
import http from "node:http";
import https from "node:https";

export { http, https };

const OF_REQUEST = ["socket", "continue", "finish", "response", "timeout", "abort", "error", "close"];
const OF_RESPONSE = ["data", "aborted", "timeout", "error", "end", "close"];

/** Returns the events of a request and its response in their order, and the body. `act` sends the request. */
export async function eventsOf(request, act = () => request.end()) {
  const events = [];
  const chunks = [];
  const record = (emitter, prefix, names) => {
    for (const name of names) {
      emitter.on(name, (value) => {
        const text = name === "error" ? `${prefix}error ${value.code ?? value.message}` : prefix + name;
        if (name === "data") chunks.push(value);
        if (name !== "data" || events.at(-1) !== text) events.push(text); // the network decides where chunks end
      });
    }
    return new Promise((resolve) => emitter.on("close", resolve));
  };
  let responseClosed;
  const closed = record(request, "", OF_REQUEST);
  request.on("response", (response) => {
    responseClosed = record(response, "response ", OF_RESPONSE);
  });
  act(request);
  await closed;
  await responseClosed;
  return [events.join(), Buffer.concat(chunks).toString()];
}

export const responseOf = (request) => new Promise((resolve, reject) => request.on("response", resolve).on("error", reject));

export const bodyOf = async (request) => Buffer.concat(await (await responseOf(request)).toArray());

export function codeOf(work) {
  try {
    return work();
  } catch (error) {
    return error.code;
  }
}
