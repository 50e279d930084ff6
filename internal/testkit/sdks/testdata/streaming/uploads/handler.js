// Sends bodies that are larger than its memory. A message's type names a function, and its body has the mock's URL and a size in MiB.
import fs from "node:fs";
import { Readable } from "node:stream";
import { createGzip } from "node:zlib";

const PIECE = 1 << 16;

/** Every byte of a piece is the piece's number, so the mock notices a piece that is lost or repeated. */
async function* pieces(mib) {
  const reused = new Uint8Array(PIECE);
  for (let i = 0; i < 16 * mib; i++) yield* [reused.fill(i), new Uint8Array()];
}

async function file(mib) {
  await fs.promises.writeFile("report.bin", pieces(mib));
  return "report.bin";
}

async function* endingWith(mib, end) {
  yield* pieces(mib);
  await end();
}

function form(value) {
  const data = new FormData();
  data.append("file", value, "report.bin");
  return data;
}

const post = async (url, body, more) => (await fetch(url, { method: "POST", body, duplex: "half", ...more })).text();

const verbs = {
  generator: (api, mib) => post(api, pieces(mib)),
  stated: (api, mib) => post(api, pieces(mib), { headers: { "content-length": mib << 20 } }),
  misstated: (api, mib) => post(api, pieces(mib), { headers: { "content-length": 1 + (mib << 20) } }),
  relay: async (api, mib) => post(api, (await fetch(`${api}/download/${mib}`)).body),
  fileStream: async (api, mib) => post(api, fs.createReadStream(await file(mib))),
  gzip: async (api, mib) => post(`${api}/gzip`, Readable.toWeb(fs.createReadStream(await file(mib)).pipe(createGzip({ level: 0 })))),
  movedBlob: async (api, mib) => post(`${api}/moved`, await fs.openAsBlob(await file(mib))),
  movedStream: (api) => post(`${api}/moved`, pieces(2)),
  formBlob: async (api, mib) => post(`${api}/form`, form(await fs.openAsBlob(await file(mib)))),
  formStream: async (api, mib) => post(`${api}/form`, form(fs.createReadStream(await file(mib)))),
  missingFile: (api) => post(`${api}/form`, form(fs.createReadStream("missing"))),
  parallel: async (api) => [...new Set(await Promise.all([1, 2, 3].map(() => post(api, pieces(3)))))].join(),
  rejected: (api) => post(`${api}/rejected`, endingWith(2, () => new Promise(() => {}))),
  broken: (api) => post(api, endingWith(2, () => Promise.reject(new Error("the source broke")))),
  aborted(api) {
    const controller = new AbortController();
    return post(api, endingWith(2, () => controller.abort(new Error("no longer needed"))), { signal: controller.signal });
  },
};

export default async function handle(message, unit) {
  const [api, mib] = message.text().split(" ");
  unit.send("own", await verbs[message.type](api, Number(mib)));
}
