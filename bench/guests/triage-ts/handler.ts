// Routes GitHub webhooks as the example github-triage does.
import { DeadLetter, type Message, type Unit } from "parley";

interface Webhook {
  action?: string;
  repository?: { full_name?: string };
  sender?: { login?: string };
}

export default function handle(message: Message<Webhook>, unit: Unit) {
  const { action = "", repository, sender } = message.json("{action repository{full_name} sender{login}}");
  const event = message.property("event");
  if (!repository?.full_name) throw new DeadLetter("NoRepository", `event ${event} has no repository`);
  unit.send("triaged", { event, action, repository: repository.full_name, sender: sender?.login ?? "" }, { type: message.type });
}
