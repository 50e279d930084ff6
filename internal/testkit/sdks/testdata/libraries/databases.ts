// Uses Drizzle and Kysely on the tables that libraries_test.go creates.
import { eq, sql } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { bigint, boolean, date, integer, jsonb, pgTable, text, timestamp } from "drizzle-orm/pg-core";
import { Kysely, sql as kyselySql, PostgresDialect } from "kysely";
import type { Unit } from "parley";
import { pool } from "parley/pg";

const shops = pgTable("shops", { id: integer().primaryKey(), name: text() });
const books = pgTable("books", {
  id: integer().primaryKey(),
  shop: integer(),
  sold: timestamp({ withTimezone: true }),
  exact: timestamp({ mode: "string" }),
  day: date(),
  flags: boolean().array(),
  copies: bigint({ mode: "number" }),
  tags: jsonb(),
});

const failure = (error: Error & { cause?: { code: string }; code?: string }) => [error.cause, error].map((e) => e?.code).find((code) => typeof code === "string") ?? error.message.split(/[:\n]/)[0];
const sleep = () => new Promise((resolve) => setTimeout(resolve, 2));

export async function drizzleRows(_: string, unit: Unit) {
  const db = drizzle(pool(unit), { schema: { books } });
  await db.insert(shops).values({ id: 1, name: "Ö" });
  const sold = new Date("2026-03-08T07:00:00.123Z");
  await db.insert(books).values({ id: 70, shop: 1, sold, exact: "2026-03-08 07:00:00.123456", day: "2026-03-08", flags: [true, false], copies: 5, tags: ["a"] });
  const joined = await db.select({ shop: shops.id, book: books.id }).from(shops).innerJoin(books, eq(books.shop, shops.id));
  return [joined, await db.query.books.findFirst(), (await db.update(shops).set({ name: null }).where(eq(shops.id, 1))).rowCount, await db.$count(books)];
}

export async function drizzleTransactions(_: string, unit: Unit) {
  const db = drizzle(pool(unit));
  const add = (to: Pick<typeof db, "insert">, id: number) => to.insert(shops).values({ id }).execute();
  const outcomes = await Promise.all(
    [
      db.transaction(async (tx) => {
        await add(tx, 11);
        await sleep(); // the others must wait, or the rollback would undo their rows
        await add(tx, 11);
      }),
      add(db, 12).then(() => "added"),
      db.transaction(async (tx) => {
        await add(tx, 13);
        return tx.transaction((inner) => add(inner, 14).then(() => inner.rollback())).catch(failure);
      }),
      db.transaction((tx) => add(tx, 15), { isolationLevel: "serializable" }).catch((error) => error.cause.name),
    ].map((outcome) => outcome.catch(failure)),
  );
  return [outcomes, (await db.execute(sql`SELECT array_agg(id ORDER BY id) AS ids FROM shops WHERE id BETWEEN 10 AND 19`)).rows];
}

export async function kysely(_: string, unit: Unit) {
  const db = new Kysely<{ shops: { id: number; name?: string } }>({ dialect: new PostgresDialect({ pool: pool(unit) }) });
  const add = (to: typeof db, id: number) => to.insertInto("shops").values({ id }).execute();
  await db.transaction().execute((tx) => add(tx, 21));
  const failed = await db.transaction().execute((tx) => add(tx, 22).then(() => add(tx, 21))).catch(failure);
  const ignored = await db.transaction().execute((tx) => add(tx, 23).then(() => add(tx, 21).catch(failure))).catch((error) => error.constructor.name);
  const mine = db.with("mine", (q) => q.selectFrom("shops").select("id").where("id", ">", 20));
  const updated = await mine.updateTable("shops").set({ name: "x" }).where("id", "in", (q) => q.selectFrom("mine").select("id")).executeTakeFirst();
  const { rows } = await kyselySql`SELECT ${[1, undefined]}::int[] AS list, '2026-03-08'::date AS day, ARRAY[${Uint8Array.of(255)}::bytea] AS bytes`.execute(db);
  return [failed, ignored, Number(updated.numUpdatedRows), rows];
}
