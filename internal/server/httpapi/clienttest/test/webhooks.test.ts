import assert from "node:assert/strict";
import { test } from "node:test";
import { sign } from "@octokit/webhooks-methods";
import { Webhook } from "standardwebhooks";
import Stripe from "stripe";
import { env, peek, url } from "./parley.js";

type Signer = (id: string, body: string, at: Date) => Promise<Record<string, string>>;

const secret = env("HOOK_SECRET");
const seconds = (at: Date) => Math.floor(at.getTime() / 1000);

const signers: Record<string, Signer> = {
  github: async (id, body) => ({ "X-Hub-Signature-256": await sign(secret, body), "X-GitHub-Delivery": id, "X-GitHub-Event": "order.paid" }),
  stripe: async (_id, payload, at) => ({ "Stripe-Signature": Stripe.webhooks.generateTestHeaderString({ payload, secret, timestamp: seconds(at) }) }),
  standard: async (id, body, at) => ({ "webhook-id": id, "webhook-timestamp": `${seconds(at)}`, "webhook-signature": new Webhook(secret).sign(id, at, body) }),
};

for (const [name, signer] of Object.entries(signers)) {
  test(`${name}: valid, tampered, stale and replayed deliveries`, async () => {
    // The spacing and the non-ASCII text would not survive parsing and encoding again.
    const bodyOf = (id: string) => `{ "id": "${id}",\n "type": "order.paid", "note": "för \\u00e5" }`;
    const post = (body: string, headers: Record<string, string>) => fetch(`${url}/hooks/${name}`, { method: "POST", body, headers });
    const now = new Date();

    const valid = await signer("d1", bodyOf("d1"), now);
    assert.equal((await post(bodyOf("d1"), valid)).status, 201);
    const replayed = await post(bodyOf("d1"), valid);
    assert.deepEqual([replayed.status, replayed.headers.get("Idempotent-Replayed")], [201, "true"]);
    const tampered = await post(bodyOf("d2").replace("paid", "void"), await signer("d2", bodyOf("d2"), now));
    assert.equal(tampered.status, 401);

    if (name === "github") {
      // It signs no timestamp and no id, so this webhook deduplicates by body.
      const renamed = await post(bodyOf("d1"), { ...valid, "X-GitHub-Delivery": "d3" });
      assert.equal(renamed.headers.get("Idempotent-Replayed"), "true");
    } else {
      const stale = await post(bodyOf("d3"), await signer("d3", bodyOf("d3"), new Date(now.getTime() - 600_000)));
      assert.equal(stale.status, 401);
      assert.match(await stale.text(), /timestamp/);
    }
    assert.deepEqual((await peek(name)).map((m) => [m.message_id, m.properties.event, m.body]), [["d1", "order.paid", bodyOf("d1")]]);
  });
}
