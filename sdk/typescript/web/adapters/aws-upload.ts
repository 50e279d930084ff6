// Keeps Upload of @aws-sdk/lib-storage from storing an empty object when a retry gives it the same stream again.
import { claim, holdUntilRead } from "./streams";

interface Upload {
  params: { Body?: unknown };
  done(): Promise<unknown>;
}

export function adapt({ prototype }: { prototype: Upload }): void {
  const { done } = prototype;
  prototype.done = async function () {
    claim(this.params.Body, "Body");
    holdUntilRead(this.params.Body);
    return done.call(this);
  };
}
