// Time zones: their offsets from the host, and their names from build/intl/zones.mjs.
import { unsupported } from "../../runtime/unsupported";
import { compute } from "../compute";
import { addLocale, directory, type Locale, readSection, sectionOf } from "./data";

type Period = [short: number, long: number, firstSecond?: number];

interface Names {
  names: string[];
  offsets: Record<number, [short: number, long: number] | undefined>;
  zones: Record<string, Record<number, Period[] | undefined> | undefined>;
}

export function resolveZone(given: unknown): string {
  const id = given === undefined ? "UTC" : `${given}`;
  if (id === "UTC") return id;
  if (!directory.zones) throw unsupported("A time zone without its data", addLocale("en-US"));
  const zones = readSection<Record<string, string | 0>>(directory.zones);
  const known = Object.hasOwn(zones, id) ? id : Object.keys(zones).find((other) => other.toLowerCase() === id.toLowerCase());
  if (!known) throw new RangeError(`${id} is not an IANA time zone such as Europe/Stockholm`);
  return zones[known] || known;
}

/** In seconds. */
export function offsetOf(zone: string, time: number): number {
  if (zone === "UTC") return 0;
  return new DataView(compute("time_zone", { at: Math.floor(time / 1000) }, zone, (text) => new RangeError(`${zone}: ${text}`)).buffer).getInt32(0);
}

export function nameOf(locale: Locale, zone: string, time: number, offset: number, style: string): string {
  const { names, offsets, zones } = sectionOf<Names>(locale, "zoneNames");
  const pair = style.endsWith("Offset") ? offsets[offset] : zones[zone]?.[offset]?.findLast(([, , first = -Infinity]) => time >= 1000 * first);
  if (!pair) throw unsupported(`The name of ${zone} at ${new Date(time).toISOString()}`, "the Node.js that built the plugin does not know the host's offset, so build with a newer one");
  return names[pair[style.startsWith("short") ? 0 : 1]];
}
