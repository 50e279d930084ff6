import { HttpCookieAgent, MixedCookieAgent } from "http-cookie-agent/http";
import fetch from "node-fetch";
import { CookieJar } from "tough-cookie";

async function sendTwice(api, Agent) {
  const agent = new Agent({ cookies: { jar: new CookieJar() } });
  const send = async () => (await fetch(`${api}/cookies`, { agent })).text();
  return [await send(), await send()];
}

// The second agent gets a request after its headers are final.
export default async (api) => [await sendTwice(api, HttpCookieAgent), await sendTwice(api, MixedCookieAgent)];
