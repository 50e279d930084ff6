/** A workflow's dialog has ended. The code is 0 without an Error, 127 for a dead-lettered request, -8489 after its lifetime, or the service's own. */
export class DialogError extends Error {
  override readonly name = "DialogError";

  constructor(
    dialog: string,
    readonly code: number,
    readonly description: string,
  ) {
    super(code === 0 ? `dialog "${dialog}" has ended` : `dialog "${dialog}" failed with error ${code}: ${description}`);
  }
}
