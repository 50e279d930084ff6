/** Reads both formats of the server's setting bytea_output: hex, and escape with its octal numbers. */
export function parseBytes(text: string): Uint8Array {
  if (text.startsWith("\\x")) return Uint8Array.fromHex(text.slice(2));
  return Uint8Array.from(text.match(/\\\d{3}|\\\\|./gs) ?? [], (item) => (item.length === 4 ? Number.parseInt(item.slice(1), 8) : item.charCodeAt(0)));
}
