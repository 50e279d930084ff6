import { byType, workflow } from "parley";

// Both sides of many conversations, which stay open. The service never answers the workflow.
export default byType({
  askMany(_, unit) {
    for (let i = 0; i < 101; i++) unit.beginDialog({ from: "Buyers", to: "Quotes" }).send("bolts");
  },
  tender: workflow(async (w) => {
    await w.dialog("quote", "Quotes").request("a bridge");
  }),
  "*"(message) {
    if (message.text() === "bolts") message.reply("5 cents");
  },
});
