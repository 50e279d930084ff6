// Stands in for the package form-data. Its build for browsers is the global FormData, which would turn a Buffer into text.

type Options = string | { filename?: string; contentType?: string };

export default class extends FormData {
  static [Symbol.hasInstance] = (value: unknown) => value instanceof FormData;

  override append(name: string, value: unknown, options?: Options): void {
    const { filename, contentType: type } = typeof options === "string" ? { filename: options, contentType: undefined } : (options ?? {});
    const isFile = ArrayBuffer.isView(value) || (typeof value === "string" && (filename ?? type) !== undefined);
    Reflect.apply(super.append, this, [name, isFile ? new Blob([value as string], { type }) : value, filename, type]);
  }

  /** fetch chooses the boundary, and sets Content-Type. */
  getHeaders(others?: object): object {
    return { ...others };
  }
}
