/** Returns the parts of a form's body, in order. */
export function multipartParts(form: FormData, boundary: string): (string | Blob)[] {
  const quoted = (name: string) => `"${name.replace(/["\r\n]/g, encodeURIComponent)}"`;
  const parts: (string | Blob)[] = [];
  for (const [name, value] of form) {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quoted(name.replace(/\r\n?|\n/g, "\r\n"))}`;
    if (typeof value === "string") {
      parts.push(`${head}\r\n\r\n${value.replace(/\r\n?|\n/g, "\r\n")}\r\n`);
    } else {
      parts.push(`${head}; filename=${quoted(value.name)}\r\nContent-Type: ${value.type || "application/octet-stream"}\r\n\r\n`, value, "\r\n");
    }
  }
  return [...parts, `--${boundary}--\r\n`];
}

export const newBoundary = (): string => `parley-${Math.random().toString(36).slice(2)}${Math.random().toString(36).slice(2)}`;
