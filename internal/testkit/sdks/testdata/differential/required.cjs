// Loads Node's modules as older packages do.
module.exports = {
  assert: require("node:assert"),
  channels: require("node:diagnostics_channel"),
  consumers: require("node:stream/consumers"),
  createGzip: require("node:zlib").createGzip, // or the build would leave streams out
  decoder: require("node:string_decoder"),
  events: require("node:events"),
  promises: require("node:stream/promises"),
  readline: require("node:readline"),
  stream: require("node:stream"),
  timers: require("node:timers"),
  waits: require("node:timers/promises"),
};
