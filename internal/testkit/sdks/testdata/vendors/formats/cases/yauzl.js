import yauzl from "yauzl";

export const entriesOf = (file) =>
  new Promise((resolve, reject) => {
    yauzl.fromBuffer(file, { lazyEntries: true }, (error, zip) => {
      if (error) return reject(error);
      const entries = [];
      zip.on("error", reject).on("end", () => resolve(entries));
      zip.on("entry", (entry) =>
        zip.openReadStream(entry, async (failure, stream) => {
          if (failure) return reject(failure);
          entries.push([entry.fileName, Buffer.concat(await stream.toArray())]);
          zip.readEntry();
        }),
      );
      zip.readEntry();
    });
  });

export default async (input) => Buffer.concat((await entriesOf(Buffer.from(await input("orders.zip")))).map(([, content]) => content));
