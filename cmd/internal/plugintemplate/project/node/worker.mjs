import { Client } from "parley-client";
import { loadEnv } from "./env.mjs";
import * as workflows from "./workflows.mjs";

loadEnv();

// The client reads PARLEY_URL and PARLEY_TOKEN. Each export is a message type: parley job start shop --type checkout
await new Client().workflow("shop", { ...workflows }).done;
