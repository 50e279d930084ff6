// Steps that return what real libraries do.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { test } from "node:test";
import Anthropic from "@anthropic-ai/sdk";
import { HeadObjectCommand, S3Client } from "@aws-sdk/client-s3";
import { request } from "@octokit/request";
import { PrismaPg } from "@prisma/adapter-pg";
import prisma from "@prisma/client";
import axios from "axios";
import { eq } from "drizzle-orm";
import { drizzle } from "drizzle-orm/node-postgres";
import { integer, pgTable } from "drizzle-orm/pg-core";
import { drizzle as drizzleOnPostgresJs } from "drizzle-orm/postgres-js";
import knex from "knex";
import { Kysely, PostgresDialect } from "kysely";
import OpenAI from "openai";
import { Client } from "parley-client";
import pg from "pg";
import pgPromise from "pg-promise";
import postgres from "postgres";
import { DataTypes, Sequelize } from "sequelize";
import Stripe from "stripe";
import { DataSource, EntitySchema } from "typeorm";

const responses = JSON.parse(readFileSync("responses.json", "utf8"));
const server = createServer((call, answer) => {
  answer.writeHead(200, { "content-type": "application/json", etag: "v1", "x-request-id": "r", "request-id": "r" });
  answer.end(JSON.stringify(responses[call.url.split("?")[0]]));
}).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address();
const mock = `http://127.0.0.1:${port}`;

const prompt = { model: "m", max_tokens: 9, messages: [{ role: "user", content: "hi" }] };
const openai = new OpenAI({ apiKey: "hunter2", baseURL: `${mock}/openai` });
const anthropic = new Anthropic({ apiKey: "hunter2", baseURL: `${mock}/anthropic` });
const stripe = new Stripe("hunter2", { host: "127.0.0.1", port, protocol: "http" });
const credentials = { accessKeyId: "a", secretAccessKey: "hunter2" };
const s3 = new S3Client({ endpoint: mock, region: "us-east-1", forcePathStyle: true, credentials });

const url = process.env.SHOP_DB;
const pool = new pg.Pool({ connectionString: url });
await pool.query("DROP TABLE IF EXISTS accounts; CREATE TABLE accounts (id serial PRIMARY KEY, balance int); INSERT INTO accounts VALUES (0, 5)");
const [select, update] = ["SELECT balance FROM accounts WHERE id = 0", "UPDATE accounts SET balance = 5 WHERE id = 0"];
const sql = postgres(url);
const accounts = pgTable("accounts", { id: integer(), balance: integer() });
const drizzleUpdate = (db) => db.update(accounts).set({ balance: 5 }).where(eq(accounts.id, 0));
const kysely = new Kysely({ dialect: new PostgresDialect({ pool }) });
const prismaClient = new prisma.PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
const SequelizeAccount = new Sequelize(url, { logging: false }).define("account", { balance: DataTypes.INTEGER }, { timestamps: false });
class Account {}
const columns = { id: { type: "int", primary: true, generated: true }, balance: { type: "int" } };
const entities = [new EntitySchema({ name: "Account", target: Account, tableName: "accounts", columns })];
const typeorm = (await new DataSource({ type: "postgres", url, entities }).initialize()).getRepository(Account);

/** By name: the step's body, what the workflow reads of its result, and what that must be. */
const cases = {
  "openai-chat": [() => openai.chat.completions.create(prompt), (got) => got.usage.total_tokens, 7],
  "anthropic-message": [() => anthropic.messages.create(prompt), (got) => got.content[1].input, { city: "Oslo" }],
  "stripe-payment": [() => stripe.paymentIntents.create({ amount: 2500, currency: "eur" }), (got) => got.metadata.order, "7"],
  "aws-s3": [() => s3.send(new HeadObjectCommand({ Bucket: "bucket", Key: "key" })), (got) => got.ETag, "v1"],
  "octokit-response": [() => request("GET /repos/a/b", { baseUrl: mock }), (got) => [got.status, got.data.full_name], [200, "a/b"]],
  "axios-headers": [async () => (await axios.get(`${mock}/repos/a/b`)).headers, (got) => got.etag, "v1"],
  "pg-update": [() => pool.query(update), (got) => [got.rowCount, got.rows], [1, []]],
  "pg-select": [() => pool.query("SELECT interval '2 days' AS span"), (got) => [got.rowCount, got.rows[0].span.days], [1, 2]],
  "postgres-select": [() => sql.unsafe(select), (got) => got[0].balance, 5],
  "drizzle-update": [() => drizzleUpdate(drizzle(pool)), (got) => [got.rowCount, got.rows], [1, []]],
  "knex-raw": [() => knex({ client: "pg", connection: url }).raw(select), (got) => got.rows, [{ balance: 5 }]],
  "kysely-update": [
    () => kysely.updateTable("accounts").set({ balance: 5 }).where("id", "=", 0).executeTakeFirst(),
    (got) => Number(got.numUpdatedRows),
    1,
  ],
  "prisma-create": [() => prismaClient.account.create({ data: { balance: 7 } }), (got) => got.balance, 7],
  "sequelize-create": [() => SequelizeAccount.create({ balance: 7 }), (got) => got.balance, 7],
  "typeorm-save": [() => typeorm.save(typeorm.create({ balance: 7 })), (got) => got.balance, 7],
  "typeorm-update": [() => typeorm.update(0, { balance: 5 }), (got) => got.affected, 1],
  "pg-promise-result": [() => pgPromise()(url).result(update), (got) => got.rowCount, 1],
};

/** An array's count has no place in JSON. */
const warned = { "postgres-update": () => sql.unsafe(update), "drizzle-postgres-update": () => drizzleUpdate(drizzleOnPostgresJs(postgres(url))) };

const parley = new Client();

async function run(t, name, body, read) {
  const worker = parley.workflow("results-node", async (w) => read(await w.step(name, body, { attempts: 1 })), { onError() {} });
  t.after(() => worker.close());
  return (await parley.startJob("results-node", null, { id: name })).result({ timeout: 60_000 });
}

for (const [name, [body, read, expected]] of Object.entries(cases)) {
  test(name, async (t) => assert.deepEqual(await run(t, name, body, read), expected));
}

for (const [name, body] of Object.entries(warned)) {
  test(name, async (t) => {
    const warn = t.mock.method(console, "warn", () => {});
    assert.equal(await run(t, name, body, (got) => got.length), 0);
    assert.match(warn.mock.calls.map((call) => call.arguments.join()).join("\n"), new RegExp(`step "${name}".*count`));
  });
}

test("openai-page", async (t) => {
  const listing = run(t, "openai-page", () => openai.models.list(), (got) => got.data[0].id);
  await assert.rejects(listing, /a Response cannot be written as JSON.*at value\.response/);
});
