// Leaves timers and calls behind. A message's type names a function, and its body is the URL of a mock API.
import { DeadLetter, type Message, Postpone, type Unit } from "parley";

let attempts = 0;
let cached: string | undefined;
let timer = 0;
let token: Promise<string> | undefined;
let turn: Promise<unknown> | undefined;

const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const get = async (url: string) => (await fetch(url)).text();

function getToken(api: string) {
  token ??= get(`${api}/token`);
  return token;
}

function cache(ttl: number) {
  cached = "cached";
  timer = setTimeout(() => {
    cached = undefined;
  }, ttl);
}

const verbs: Record<string, (api: string, unit: Unit) => unknown> = {
  attempts: () => attempts,
  cache: () => cache(30),
  cacheLong: () => cache(3_600_000),
  clear: () => clearTimeout(timer),
  read: () => cached ?? "expired",
  readLater: () => sleep(60).then(() => cached ?? "expired"),
  forEachSleep: (_, unit) => ["a", "b"].forEach(async (item) => void unit.send("own", item + (await sleep(30)))),
  sendLater: (_, unit) => void setInterval(() => unit.send("own", "late"), 10),
  fetchLater: (api) => void setTimeout(() => get(`${api}/late`), 30),
  token: getToken,
  prefetch: (api) => void getToken(api),
  prefetchAndReject(api) {
    getToken(api);
    throw new DeadLetter("Rejected");
  },
  prefetchAndPostpone(api) {
    getToken(api);
    throw new Postpone();
  },
  abort(api) {
    const controller = new AbortController();
    fetch(api, { signal: controller.signal }).catch(() => {});
    controller.abort();
  },
  async throttled(api) {
    await turn;
    const answer = await get(`${api}/throttled`);
    turn = sleep(100);
    return answer;
  },
  hoard() {
    const bytes = new Uint8Array(1 << 20);
    setTimeout(() => bytes, 3_600_000);
  },
  flood() {
    for (let i = 0; i < 600; i++) cache(3_600_000);
  },
};

export default async function handle(message: Message, unit: Unit) {
  attempts++;
  const result = await verbs[message.type](message.text(), unit);
  if (result !== undefined) unit.send("own", String(result));
}
