import * as parley from "./parley";
import { strings } from "./triage";

export function parley_handle(): i32 {
  return parley.run(handle);
}

function handle(): i32 {
  const body = parley.messageBody(0);
  if (body.byteLength > 0) parley.queueSend("own", "", "", "", parley.NONE, parley.bytes(strings(body).toString()), 0, 0);
  return parley.COMMIT;
}
