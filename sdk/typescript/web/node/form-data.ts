// Stands in for the package form-data. Its build for browsers is the global FormData, which would turn a Buffer into text.
import { multipartParts, newBoundary } from "../../runtime/multipart";
import { PIECES, type Piece } from "../../runtime/pieces";
import { Buffer } from "./buffer";

type Options = string | { filename?: string; contentType?: string };

export default class NodeFormData extends FormData {
  static [Symbol.hasInstance] = (value: unknown) => value instanceof FormData;

  /** The build sets it, to use the package's own table. */
  static mediaTypeOf: (filename: string) => string | false;

  #boundary = newBoundary();

  override append(name: string, value: unknown, options?: Options): void {
    const { filename, contentType } = typeof options === "string" ? { filename: options, contentType: undefined } : (options ?? {});
    const path = filename ?? Object(value).path;
    const type = contentType ?? ((path && NodeFormData.mediaTypeOf(path)) || undefined);
    const isFile = ArrayBuffer.isView(value) || (typeof value === "string" && (filename ?? type) !== undefined);
    Reflect.apply(super.append, this, [name, isFile ? new Blob([value as string], { type }) : value, filename, type]);
  }

  getBoundary(): string {
    return this.#boundary;
  }

  setBoundary(boundary: string): void {
    this.#boundary = boundary;
  }

  getHeaders(others?: object): object {
    return { "content-type": `multipart/form-data; boundary=${this.#boundary}`, ...others };
  }

  getBuffer(): Uint8Array {
    const pieces: Piece[] = Reflect.get(new Blob(multipartParts(this, this.#boundary)), PIECES);
    return Buffer.concat(pieces.map((piece) => piece.slice()));
  }

  #length(): number {
    return multipartParts(this, this.#boundary).reduce((sum, part) => sum + (typeof part === "string" ? Buffer.byteLength(part) : part.size), 0);
  }

  hasKnownLength(): boolean {
    return !Number.isNaN(this.#length());
  }

  getLengthSync(): number {
    if (!this.hasKnownLength()) throw new Error("the form has a stream of unknown length: send it without Content-Length");
    return this.#length();
  }

  getLength(done: (error: unknown, length?: number) => void): void {
    Promise.resolve().then(() => this.getLengthSync()).then((length) => done(null, length), done);
  }
}
