import { Storage } from "@google-cloud/storage";

export default async (api) => {
  const file = new Storage({ apiEndpoint: api, projectId: "shop" }).bucket("shop").file("a b.txt");
  await file.save("Grüße", { resumable: false, validation: false });
  const [content] = await file.download();
  const missing = await file.bucket.file("missing").download().catch((error) => error.code);
  return [file.metadata.name, content.toString(), missing];
};
