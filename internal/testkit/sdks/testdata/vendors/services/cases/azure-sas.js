// Without a shared key, the package also builds for browsers.
import { BlockBlobClient } from "@azure/storage-blob";

export default async (api) => {
  const blob = new BlockBlobClient(`${api}/azure/shop/signed.txt?sv=2026-04-06&sig=mock`);
  return [(await blob.uploadData(Buffer.from("Grüße"))).etag, (await blob.downloadToBuffer(0, 7)).toString()];
};
