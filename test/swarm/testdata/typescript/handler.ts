// The swarm test's interpreter of messages and plain jobs, as in program/action.go.
import { config, DeadLetter, type Message, type Unit } from "parley";
import { upload } from "./upload";

interface Program {
  ID: string;
  From?: string;
  Action: {
    Sends?: string[];
    SQL?: boolean;
    Reply?: boolean;
    End?: boolean;
    Starts?: { Queue: string; Program: Program; Repeatable?: boolean }[];
    Millis?: number;
    Upload?: number;
    Fail?: number;
    Reject?: boolean;
  };
}

function countCommit(unit: Unit): number {
  const count = (unit.state.get<number>("count") ?? 0) + 1;
  unit.state.set("count", count);
  return count;
}

function failureOf({ Action: action }: Program, message: Message): Error | undefined {
  if (message.property("parley.resubmit_count")) return undefined;
  if (message.deliveryCount < (action.Fail ?? 0)) return new Error(`failed on purpose at attempt ${message.deliveryCount + 1}`);
  return action.Reject ? new DeadLetter("Rejected", "on purpose") : undefined;
}

export default async function handle(message: Message<Program>, unit: Unit<Program>) {
  if (message.kind !== "application") {
    if (config("ends") === "true") message.conversation.end();
    return undefined;
  }
  const program = message.json();
  const action = program.Action;
  const isJob = config("jobs") === "true";
  const session = isJob ? "" : message.sessionId + message.group;
  if (action.Millis) await new Promise((resolve) => setTimeout(resolve, action.Millis));

  const failure = failureOf(program, message);
  const mark = {
    Program: program.ID,
    Run: message.property("parley.planned"),
    Attempt: crypto.randomUUID().slice(-10),
    At: Date.now() * 1000,
    Doomed: failure !== undefined,
    Key: message.key("work"),
    Failures: message.deliveryCount,
    From: program.From,
    Job: message.id,
    Version: "A",
    Trace: unit.traceparent.split("-")[1],
    Session: session,
    Count: session ? countCommit(unit) : 0,
  };

  const properties = { tenant: program.ID };
  for (const queue of action.Sends ?? []) unit.send(queue, mark, { sessionId: session, properties });
  for (const start of action.Starts ?? []) {
    const next = start.Repeatable ? start.Program : { ...start.Program, From: mark.Attempt };
    unit.send(start.Queue, next, { id: next.ID, properties });
  }
  if (action.Reply) message.reply(mark);
  if (action.End) message.conversation.end();
  if (action.SQL) await unit.sql`INSERT INTO marks (mark) VALUES (${JSON.stringify(mark)})`;
  if (action.Upload) await upload(config("uploads") ?? "", mark.Attempt, action.Upload);
  if (failure) throw failure;
  return isJob ? mark : undefined;
}
