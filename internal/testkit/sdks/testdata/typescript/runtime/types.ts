// Checks the table of SQL types in the manual against PostgreSQL.
import type { SqlValue, Unit } from "parley";

const moment = new Date("2026-03-08T07:00:00.123Z");

/** An SQL expression, its parameter, and the value that must come back. */
const cases: [string, SqlValue, unknown][] = [
  ["$1::text", null, null],
  ["$1::text", "", ""],
  ["$1::text", "é😀'\\", "é😀'\\"],
  ["$1::boolean", true, true],
  ["$1::boolean", false, false],
  ["$1::smallint", -32768, -32768],
  ["$1::integer", 2 ** 31 - 1, 2 ** 31 - 1],
  ["$1::real", 1.5, 1.5],
  ["$1::float8", 0.1 + 0.2, 0.1 + 0.2],
  ["$1::float8", 1e21, 1e21],
  ["$1::float8", -Infinity, -Infinity],
  ["$1::float8", NaN, NaN],
  ["$1::bigint", 2n ** 63n - 1n, "9223372036854775807"],
  ["$1::bigint", 7, "7"],
  ["$1::numeric", "0.10", "0.10"],
  ["$1::timestamptz", moment, moment],
  ["$1::timestamp", moment, moment],
  ["$1::timestamptz", "2026-03-08 07:00:00.123456Z", moment],
  ["$1::timestamptz", "2026-03-08 07:00:00.5Z", new Date("2026-03-08T07:00:00.500Z")],
  ["$1::timestamptz", "1800-01-01Z", new Date("1800-01-01T00:00:00Z")], // its offset has seconds
  ["$1::timestamptz", "infinity", "infinity"],
  ["$1::date", "2026-03-08", "2026-03-08"],
  ["$1::json", { a: [1, null, "é"] }, { a: [1, null, "é"] }],
  ["$1::jsonb", JSON.stringify([1, "x"]), [1, "x"]],
  ["$1::bytea", Uint8Array.of(0, 92, 120, 255), Uint8Array.of(0, 92, 120, 255)],
  ["$1::bytea", Uint8Array.of(97, 98, 99, 100), Uint8Array.of(97, 98, 99, 100)],
  ["$1::bytea", new Uint8Array(), new Uint8Array()],
  ["$1::int[]", [], "{}"],
  ["$1::int[]", [[1, 2], [3, null]], "{{1,2},{3,NULL}}"],
  ["to_json($1::text[])", ["NULL", null, "", 'a,"\\}'], ["NULL", null, "", 'a,"\\}']],
  ["($1::bytea[])[1]", [Uint8Array.of(0, 255)], Uint8Array.of(0, 255)],
  ["($1::timestamptz[])[1]", [moment], moment],
];

const show = (value: unknown) => `${Object.prototype.toString.call(value)} ${typeof value === "number" ? value : JSON.stringify(value)}`;

/** Returns the code of the error that work throws. */
export function codeOf(work: () => unknown) {
  try {
    work();
  } catch (error) {
    return (error as { code: string }).code;
  }
}

export async function mismatchedTypes(unit: Unit) {
  const wrong: string[] = [];
  for (const [zone, format] of [["Asia/Kolkata", "hex"], ["America/St_Johns", "escape"]]) {
    await unit.sql`SELECT set_config('TimeZone', ${zone}, true), set_config('bytea_output', ${format}, true)`;
    for (const [expression, parameter, want] of cases) {
      const got = await unit.query(`SELECT ${expression} AS value`, [parameter]).then(([row]) => show(row.value), String);
      if (got !== show(want)) wrong.push(`${expression} with ${zone} and ${format}: got ${got}, want ${show(want)}`);
    }
  }
  const twins = "SELECT s.id, b.id, NULL FROM (VALUES (1)) s (id), (VALUES (70)) b (id)";
  const arrays = await unit.query(twins, [], { rowMode: "array" });
  const both = JSON.stringify([arrays, arrays.columns, await unit.query(twins)]);
  if (both !== '[[[1,70,null]],["id","id","?column?"],[{"id":70,"?column?":null}]]') wrong.push(`columns with one name: got ${both}`);
  for (const args of [[[], { rowMode: "arrays" }], [[], { name: "prepared" }], ["a"], [{ id: 1 }]]) {
    const got = await unit.query("SELECT 1", ...(args as [never])).catch((error) => error.name);
    if (got !== "TypeError") wrong.push(`query accepted ${JSON.stringify(args)}`);
  }
  const missing = await unit.sql`SELECT ${undefined as never}`.catch((error) => error.name);
  const rejected = await unit.sql`SELECT 1 / ${0}`.catch((error) => `${error.name} ${error.code}`);
  return [...wrong, missing, rejected].join("\n");
}
