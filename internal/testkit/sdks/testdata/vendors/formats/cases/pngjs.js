import { PNG } from "pngjs";

export default async function crop(input) {
  const part = new PNG({ width: 300, height: 200 });
  PNG.bitblt(PNG.sync.read(Buffer.from(await input("screen.png"))), part, 700, 500, 300, 200);
  return PNG.sync.write(part);
}
