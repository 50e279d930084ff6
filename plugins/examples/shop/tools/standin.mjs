import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const files = new Map();
let failures = process.argv.includes("--flaky") ? 1 : 0;

createServer(async (request, response) => {
  if (failures-- > 0) {
    await sleep(800);
    return response.writeHead(500).end();
  }
  if (request.method === "PUT") files.set(request.url, await text(request));
  response.end(request.url === "/shipments" ? "parcel-1" : files.get(request.url));
}).listen(8492, "127.0.0.1", () => console.log("listening"));
