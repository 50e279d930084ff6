// Helpers of cases/files.txt.
import fs from "node:fs";
import fsp from "node:fs/promises";
import { tmpdir } from "node:os";

export { createReadStream } from "node:fs"; // or the build would leave streams out
export { fs, fsp };

export async function inFolder(script) {
  const folder = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/case-`));
  const at = (name) => `${folder}/${name}`;
  fs.writeFileSync(at("a"), "héllo");
  fs.mkdirSync(at("d"));
  fs.writeFileSync(at("d/b"), "");
  try {
    return await script(at);
  } finally {
    fs.rmSync(folder, { recursive: true });
  }
}

export function failure(at, call) {
  try {
    return ["returns", call()];
  } catch ({ code, errno, syscall, message }) {
    return [code, errno, syscall, message.replaceAll(at(""), "")];
  }
}
