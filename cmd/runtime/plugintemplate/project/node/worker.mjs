import { existsSync } from "node:fs";
import { Client } from "parley-client";
import * as workflows from "./workflows.mjs";

if (existsSync(".env")) process.loadEnvFile(); // the real environment wins

// The client reads PARLEY_URL and PARLEY_TOKEN. Each export is a message type: parley job start shop --type checkout
await new Client().workflow("shop", { ...workflows }).done;
