import assert from "node:assert/strict";
import { startDev } from "./parley-sdk/parley/testing.js";

const dev = await startDev({ config: "conversing.yaml" });
await dev.send("events", { n: 1 }, { type: "made", id: "m-1", sessionId: "s", properties: { region: "north" } });
const [copy] = await dev.peek("events/Subscriptions/north");
assert.deepEqual([copy.body, copy.message_type, copy.message_id, copy.session_id], ['{"n":1}', "made", "m-1", "s"]);

const dialog = await dev.beginDialog("Test", "Echo");
await dialog.send("DEFAULT", "ping");
assert.equal((await dialog.receive())[0].body, "ping");
assert.deepEqual(await dialog.receive(), []);
await dialog.end();
await assert.rejects(dialog.send("DEFAULT", "late"));
await dev.close();
