import { text } from "node:stream/consumers";
import { BlobServiceClient, BlockBlobClient, StorageSharedKeyCredential } from "@azure/storage-blob";

export default async (api) => {
  const service = new BlobServiceClient(`${api}/azure`, new StorageSharedKeyCredential("azure", btoa("key of the mock")));
  const blob = service.getContainerClient("shop").getBlockBlobClient("a b.txt");
  const { etag } = await blob.upload("Grüße", 7);
  const url = await blob.generateSasUrl({ permissions: "r", expiresOn: new Date(4e12) });
  const { readableStreamBody } = await new BlockBlobClient(url).download();
  const missing = await service.getContainerClient("shop").getBlobClient("missing").download().catch((error) => error.statusCode);
  return [etag, url, await text(readableStreamBody), missing];
};
