import { Client } from "parley-client";

export const parley = new Client();
