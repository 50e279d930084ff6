// Writes the payload, which is all that differs between two plugins, into the linked engine.
import { leb128, Module, SECTION, sized } from "./wasm.mjs";

export const EMPTY_PASSIVE_SEGMENT = Buffer.from([1, 0]);

/**
 * @param {Buffer} engine whose first data segment is empty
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
  const data = module.section(SECTION.data);
  const count = data.number();
  const payload = [EMPTY_PASSIVE_SEGMENT.subarray(0, 1), sized(Buffer.concat([directory, ...parts]))];
  module.sections.set(SECTION.data, Buffer.concat([leb128(count), ...payload, data.rest().subarray(EMPTY_PASSIVE_SEGMENT.length)]));
  return module.toBuffer();
}
