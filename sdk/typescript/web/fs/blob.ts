// A Blob that is backed by a file.
import { type FileRange, PIECES } from "../../runtime/pieces";
import { transfer } from "./descriptors";
import { withOpen } from "./files";
import { type PathLike, pathOf } from "./paths";
import { fstatSync } from "./stats";

export async function openAsBlob(given: PathLike, options?: { type?: string }): Promise<Blob> {
  const path = pathOf(given);
  const opened = withOpen("open", path, "r", fstatSync);

  function read(fd: number, position: number, length: number) {
    const { size, mtime } = fstatSync(fd);
    const bytes = new Uint8Array(length);
    const isUnchanged = size === opened.size && mtime.getTime() === opened.mtime.getTime();
    if (!isUnchanged || transfer("read", fd, bytes, position) < length) throw new DOMException(`${path} has changed since openAsBlob`, "NotReadableError");
    return bytes;
  }

  const range = (position: number, length: number): FileRange => ({
    length,
    subarray: (start, end) => range(position + start, Math.min(end, length) - start),
    slice: () => withOpen("open", path, "r", (fd) => read(fd, position, length)),
  });
  return new Blob([{ [PIECES]: [range(0, opened.size)] } as unknown as Blob], options);
}
