import { readFileSync, rmSync, writeFileSync } from "node:fs";
import * as tar from "tar";

export default async function repack(input) {
  writeFileSync("photo.jpg", Buffer.from(await input("photo.jpg")));
  await tar.create({ gzip: true, file: "photo.tgz" }, ["photo.jpg"]);
  rmSync("photo.jpg");
  await tar.extract({ file: "photo.tgz" });
  return readFileSync("photo.jpg");
}
