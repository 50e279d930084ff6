// The work of the cost table in TypeScript: see ../go/triage/triage.go.
import type { Message, Unit } from "parley";

export default function handle(message: Message, unit: Unit) {
  const body = message.bytes();
  if (body.length > 0) unit.send("own", strings(body));
}

function strings(text: Uint8Array): number {
  const n = text.length;
  let hash = 2166136261;
  let depth = 0;
  for (let i = 0; i < n; i++) {
    const c = text[i];
    if (c === 0x7b || c === 0x5b) depth++;
    else if (c === 0x7d || c === 0x5d) depth--;
    else if (c === 0x22) {
      const start = ++i;
      while (i < n && text[i] !== 0x22) i += text[i] === 0x5c ? 2 : 1;
      if (depth <= 2) for (let j = start; j < i; j++) hash = Math.imul(hash ^ text[j], 16777619);
    }
  }
  return hash >>> 0;
}
