import { ZipArchive } from "archiver";

export default async function pack(input) {
  const archive = new ZipArchive({ zlib: { level: 9 } });
  for (const name of ["orders.csv", "scan.bin", "photo.jpg"]) archive.append(Buffer.from(await input(name)), { name });
  const [chunks] = await Promise.all([archive.toArray(), archive.finalize()]);
  return Buffer.concat(chunks);
}
