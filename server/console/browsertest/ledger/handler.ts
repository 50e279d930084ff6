// Books an entry. One customer's statement is slow.
import type { Message, Unit } from "parley";

export default async function handle(message: Message, unit: Unit) {
  const seconds = message.text() === "slow" ? 0.8 : 0;
  await unit.span("book <xss a=1>", async () => {
    await unit.sql`SELECT 1`;
    await unit.sql`SELECT pg_sleep(${seconds}::float)::text`;
  });
}
