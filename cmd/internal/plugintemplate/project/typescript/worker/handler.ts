import { byType } from "parley";
import { checkout } from "./checkout";
import { receipt } from "./receipt";
import { ship } from "./ship";

// Each key is a message type: parley job start shop --type checkout
export default byType({ checkout, receipt, ship });
