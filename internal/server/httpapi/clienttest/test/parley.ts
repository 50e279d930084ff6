// The API under test, through a client that is generated from its OpenAPI document.
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type { paths } from "../build/parley.js";

export function env(name: string): string {
  const value = process.env[name];
  assert.ok(value, `${name} is not set: run make test-api`);
  return value;
}

export const url = env("API_URL");
export const authorization = `Bearer ${env("API_TOKEN")}`;
export const parley = createClient<paths>({ baseUrl: url, headers: { authorization } });

/** Returns the data of a successful response. */
export async function ok<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await call;
  assert.ok(data, JSON.stringify(error));
  return data;
}

export async function peek(queue: string) {
  return (await ok(parley.GET("/v1/queues/{queue}/messages", { params: { path: { queue } } }))).items;
}
