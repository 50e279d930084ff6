import { createHmac } from "node:crypto";

process.loadEnvFile();
const [hook, id, body] = process.argv.slice(2);
const key = Buffer.from(String(process.env.WEBHOOK_SECRET).replace("whsec_", ""), "base64");
const time = String(Math.floor(Date.now() / 1000));
const signature = createHmac("sha256", key).update(`${id}.${time}.${body}`).digest("base64");
const headers = { "webhook-id": id, "webhook-timestamp": time, "webhook-signature": `v1,${signature}` };
const response = await fetch(`http://127.0.0.1:8490/hooks/${hook}`, { method: "POST", headers, body });
console.log(response.status);
