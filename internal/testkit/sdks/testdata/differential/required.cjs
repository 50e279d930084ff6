// Loads Node's modules as older packages do.
module.exports = {
  decoder: require("node:string_decoder"),
  events: require("node:events"),
  promises: require("node:stream/promises"),
  stream: require("node:stream"),
  timers: require("node:timers"),
};
