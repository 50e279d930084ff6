// The work of the cost table in AssemblyScript: see ../../go/triage/triage.go.

export function strings(b: ArrayBuffer): u32 {
  const text = Uint8Array.wrap(b);
  const n = text.length;
  let hash: u32 = 2166136261;
  let depth = 0;
  for (let i = 0; i < n; i++) {
    const c = unchecked(text[i]);
    if (c == 0x7b || c == 0x5b) depth++;
    else if (c == 0x7d || c == 0x5d) depth--;
    else if (c == 0x22) {
      const start = ++i;
      while (i < n && unchecked(text[i]) != 0x22) i += unchecked(text[i]) == 0x5c ? 2 : 1;
      if (depth <= 2) for (let j = start; j < i; j++) hash = (hash ^ text[j]) * 16777619;
    }
  }
  return hash;
}
