// Writes the payload, which is all that differs between two plugins, into the linked engine.
import { Module, SECTION, sized } from "./wasm.mjs";

/**
 * @param {Buffer} engine whose last data segment is empty
 * @param {Buffer[]} parts numbered as in runtime/host.ts
 */
export function withPayload(engine, parts) {
  const directory = Buffer.alloc(8 * parts.length);
  let offset = directory.length;
  parts.forEach((part, i) => {
    directory.writeUInt32LE(offset, 8 * i);
    directory.writeUInt32LE(part.length, 8 * i + 4);
    offset += part.length;
  });
  const module = new Module(engine);
  const withoutLastLength = module.section(SECTION.data).rest().subarray(0, -1);
  module.sections.set(SECTION.data, Buffer.concat([withoutLastLength, sized(Buffer.concat([directory, ...parts]))]));
  return module.toBuffer();
}
