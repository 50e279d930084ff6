// Drives the console in headless Chromium. The tests run in order, and share one namespace.
// With SCREENSHOTS=DIR, the test of all pages also saves each of them there.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, test } from "node:test";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { CLIENT_SECRET, startProvider, startProxy } from "./provider.js";
import { API_KEY, eventually, freePort, MARKUP, Stack } from "./stack.js";

const BIG_NUMBER = "9007199254740993"; // 2^53 + 1, which a JavaScript number cannot hold
const stack = new Stack();
let browser;
let page;
let errors = []; // of the browser's console and of checkPage; any fails the current test
let conversation;

async function newContext() {
  const context = await browser.newContext({ baseURL: stack.url, viewport: { width: 1280, height: 800 } });
  context.setDefaultTimeout(30_000);
  context.on("console", (message) => message.type() === "error" && errors.push(`${message.location().url}: ${message.text()}`));
  context.on("weberror", (event) => errors.push(String(event.error())));
  return context;
}

async function logIn(role, name = role, url = "/") {
  const [{ token }] = stack.parley("token", "create", name, "--role", role);
  const tab = await (await newContext()).newPage();
  await tab.goto(url);
  await tab.getByLabel("Access token").fill(token);
  await tab.keyboard.press("Enter");
  await tab.getByRole("heading", { name: "Overview" }).waitFor();
  return tab;
}

const link = (name, within = page) => within.getByRole("link", { name }).first();
const button = (name) => page.getByRole("button", { name, exact: typeof name === "string" });
const shows = (text, tab = page) => tab.getByText(text).filter({ visible: true }).first().waitFor();

before(async () => {
  await stack.start();
  stack.deadLetter("payments", 30, "Timeout", "the gateway timed out after 3000 ms", "--type", "Charge", "--body", '<charge id="7"><amount>5</amount></charge>');
  stack.deadLetter("refunds", 12, "Timeout", "the gateway timed out after 3007 ms", "--type", "Charge", "--body", "{}");
  stack.deadLetter("payments", 1, "BadCurrency", "no rate for EURO", "--id", "order-7", "--body", `{"id":${BIG_NUMBER},"currency":"EURO"}`);
  stack.deadLetter("refunds", 1, MARKUP, MARKUP, "--type", MARKUP, "--id", MARKUP, "--prop", `note=${MARKUP}`, "--body", MARKUP);
  stack.deadLetter("reports", 1, MARKUP, MARKUP, "--id", MARKUP, "--body", "x");
  [{ conversation_handle: conversation }] = stack.parley("dialog", "begin", "--from", "//shop/Workstation", "--to", "//shop/Inventory");
  stack.parley("dialog", "send", conversation, "--body", '{"part":"shaft-2"}');
  stack.parley("plugin", "deploy", "shop", "--file", "canary.wasm", "--canary", "50%");
  stack.parley("plugin", "deploy", "auditor", "--file", "fails.wasm", "--shadow");
  for (const queue of ["orders", "audit"]) stack.parley("send", queue, "--count", "20", "--body", "x");
  await eventually("the poison message", () => stack.queue("inventory").status === "off");

  const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
  browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] }); // emulating one only costs CPU time
  page = await logIn("manage");
});

afterEach(() => {
  const seen = errors;
  errors = [];
  assert.equal(seen.join("\n"), "");
});

after(async () => {
  await browser?.close();
  await stack.stop();
});

const PAGES = {
  overview: "/",
  queues: "/queues",
  off: "/queue?name=inventory",
  send: "/queue?name=payments&tab=send",
  settings: "/queue?name=payments&tab=settings",
  groups: "/deadletters",
  letters: "/deadletters?by=none&queue=refunds",
  json: "/message?path=payments&seq=31",
  xml: "/message?path=payments&seq=1",
  markup: "/message?path=refunds&seq=13",
  edit: "/message/edit?path=refunds&seq=13",
  resubmit: "/deadletters/resubmit",
  purge: "/deadletters/purge",
  bulk: "/jobs",
  jobs: "/queue/jobs?name=reports",
  failedJob: `/queue/job?name=reports&id=${encodeURIComponent(MARKUP)}`,
  trace: "/trace?id=order-7",
  attempts: "/trace",
  map: "/map",
  topics: "/topics",
  rules: "/topic?name=sales&test=1&properties=amount:%3D500",
  conversations: "/conversations",
  schedules: "/schedules",
  plugins: "/plugins",
  canary: "/plugin?name=shop",
  shadow: "/plugin?name=auditor",
  pluginHosts: "/plugin?name=shop&tab=hosts",
  hosts: "/hosts",
  memory: "/memory",
  events: "/events",
  login: "/login",
};

/** Checks the current page wide in the light theme, and narrow in the dark one. */
async function checkPage(name) {
  await page.locator("[data-busy]").first().waitFor({ state: "detached" });
  assert.equal(await page.locator("xss").count(), 0, `${name} shows markup as HTML`);
  await page.evaluate(axe.source);
  for (const [width, colorScheme] of [
    [390, "dark"],
    [1280, "light"],
  ]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    const { violations, overflow } = await page.evaluate(async () => ({
      violations: (await window.axe.run({ resultTypes: ["violations"] })).violations,
      overflow: document.documentElement.scrollWidth - innerWidth,
    }));
    const where = `${name}, ${width} px, ${colorScheme}`;
    for (const v of violations) if (v.impact === "serious" || v.impact === "critical") errors.push(`${where}: ${v.id}: ${v.nodes[0].html}`);
    if (overflow > 0) errors.push(`${where}: ${overflow} px too wide`);
    if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${colorScheme}.png`), fullPage: true });
  }
}

test("every page is accessible, fits a phone, and keeps markup as text", async () => {
  for (const [name, path] of Object.entries({ ...PAGES, conversation: `/conversation?handle=${conversation}` })) {
    await page.goto(path);
    await checkPage(name);
  }
  await page.goto(PAGES.markup);
  assert.equal(await page.locator("pre.body").textContent(), MARKUP);
  await page.goto(PAGES.edit);
  assert.equal(await page.getByLabel("Body").inputValue(), MARKUP);
});

test("a read token gets no write controls", async () => {
  const tab = await logIn("read");
  for (const path of [PAGES.off, PAGES.letters, PAGES.json, PAGES.canary, PAGES.schedules]) {
    await tab.goto(path);
    await tab.locator("[data-busy]").first().waitFor({ state: "detached" });
    assert.equal(await tab.locator('main form[method=post], main a:text-matches("Resubmit|Purge|Edit|Delete|Send")').count(), 0, path);
  }
  await tab.context().close();
});

/** Ends the session when the page logs out, but holds the answer until a live update has found the session gone. */
function delayLogoutPastLiveUpdate() {
  return page.route("**/logout", async (route) => {
    const response = await route.fetch({ maxRedirects: 0 });
    await page.waitForResponse((update) => update.status() === 401);
    await page.waitForRequest(page.url()); // the next update, or a reload
    await route.fulfill({ response });
  });
}

for (const prefix of ["", "/ops/parley"]) {
  test(`single sign-on at ${prefix}/`, async (t) => {
    const port = await freePort();
    const home = `http://127.0.0.1:${port}${prefix}`;
    const oidc = {
      issuer: `http://localhost:${await freePort()}`, // another site, as far as cookies go
      client_id: "parley",
      client_secret: "file:client-secret",
      redirect_url: `${home}/login/callback`,
      allow: [{ groups: ["support"], role: "operate", entities: ["payments"] }],
    };
    const host = await stack.serveConsole(prefix ? 0 : port, { path: `${prefix}/`, oidc }, CLIENT_SECRET);
    if (prefix) await startProxy(t, port, prefix, host);
    const managersPage = page;
    page = await (await newContext()).newPage();
    t.after(async () => {
      await page.context().close();
      page = managersPage;
    });
    const signOn = async (account) => {
      await link("Log in with single sign-on").click();
      await page.getByLabel("Account").fill(account);
      await page.keyboard.press("Enter");
    };

    await page.goto(home + PAGES.json);
    await link("Log in with single sign-on").click();
    await shows("Single sign-on is unavailable");
    if (prefix) await checkPage("sso-outage");
    await startProvider(t, oidc.issuer, oidc.redirect_url);
    await signOn("bob");
    await shows("admits bob@example.com");
    if (prefix) await checkPage("sso-denied");
    await signOn("ada");
    await page.waitForURL(home + PAGES.json);
    await shows("ada@example.com");
    await button("Resubmit").waitFor();
    assert.equal(await link(/Delete|Edit/).count(), 0);
    if (prefix) await checkPage("sso-operator");

    if (!prefix) await delayLogoutPastLiveUpdate();
    await button("Log out").click();
    await signOn("ada");
    await page.getByRole("heading", { name: "Overview" }).waitFor();
    stack.parley("token", "revoke", "user:ada@example.com");
    await page.goto(home + PAGES.json);
    await link("Log in with single sign-on").waitFor();
    errors = errors.filter((text) => !/status of (401|403|503)/.test(text));
  });
}

test("poison recovery with the role operate", async (t) => {
  const managersPage = page;
  page = await logIn("operate");
  t.after(async () => {
    await page.context().close();
    page = managersPage;
  });
  await page.goto("/");
  await link("Recover").click();
  await shows("failed 5 times in a row");
  await shows('{"part":"shaft-2"}');
  await checkPage("off-operator");
  await page.getByLabel("Error description").fill("shaft-2 is obsolete");
  await button("End with error").click();
  await shows("The message is out of the way");
  await button("Turn ON").click();
  await shows("inventory is ON.");
  assert.equal(stack.queue("inventory").status, "active");
  await eventually("the waiting message as a dead letter", () => stack.queue("inventory").counts.dead_letter === 1);
  stack.parley("deadletter", "purge", "inventory", "--yes");
  const [error] = stack.parley("receive", "workstations", "--wait", "20s");
  assert.match(Buffer.from(error.body_base64, "base64").toString().replaceAll("\0", ""), /127.*shaft-2 is obsolete/);
});

test("a group is resubmitted once, despite a double click", async () => {
  await page.goto("/deadletters");
  await link("Resubmit…", page.getByRole("row", { name: "timed out after # ms" })).click();
  await page.getByLabel("Rate").fill("40");
  await button("Resubmit 42 dead letters").dblclick();
  await shows("Resubmitted 42 of 42");
  await checkPage("bulk-action");
  assert.deepEqual([stack.queue("payments").counts.ready, stack.queue("refunds").counts.ready], [30, 12]);
  assert.equal(await page.locator("tbody .badge").first().textContent(), "resubmitted");
  stack.parley("receive", "payments", "--max", "30");
  await shows("left the queue");
});

test("an edit shows its diff and keeps large numbers exact", async () => {
  await page.goto("/deadletters");
  await link("no rate for EURO").click();
  await link("payments #31").click();
  await shows(BIG_NUMBER);
  await link("Edit and resubmit").click();
  const body = page.getByLabel("Body");
  await body.fill((await body.inputValue()).replace("EURO", "EUR"));
  await button("Review changes").click();
  assert.match(await page.locator(".diff del").textContent(), /"EURO"$/);
  assert.match(await page.locator(".diff ins").textContent(), /"EUR"$/);
  await checkPage("diff");
  await button("Resubmit with these changes").click();
  await shows("Resubmitted as message");
  assert.equal(stack.parley("receive", "payments")[0].body, `{"id":${BIG_NUMBER},"currency":"EUR"}`);
});

test("a job is retried, and its page follows it to its end", async () => {
  await page.goto("/queue?name=reports");
  await page.getByLabel("Words, or a condition").fill(MARKUP);
  await button("Search").click();
  await link(MARKUP).click();
  await button("Retry now").click();
  await page.getByRole("heading", { name: "queued" }).waitFor();
  stack.parley("receive", "reports");
  await shows("The handler set no result");
  await checkPage("job");
  assert.deepEqual(await page.locator("[data-live], main form").evaluateAll((all) => all.map(({ id }) => id)), []);
  await link("Rerun…").click();
  await shows("The job has completed");
  await checkPage("rerun-job");
});

test("a canary is compared and rolled back", async () => {
  await page.goto("/plugins");
  await link("shop").click();
  await shows("Canary on 50 % of the work");
  await page.locator(".tile", { hasText: /Canary.*0 of [1-9]/s }).waitFor();
  await button("Roll back").click();
  await shows("The trial has ended");
  assert.equal(stack.parley("plugin", "list").find((p) => p.plugin === "shop").trial, null);
});

test("the keyboard navigates, selects and purges", async () => {
  await page.goto("/");
  await page.keyboard.type("gd");
  await page.waitForURL("/deadletters");
  await page.keyboard.press("/");
  await page.keyboard.type("xss\n");
  await page.waitForURL(/q=xss/);
  await link("No grouping").press("Enter");
  await link("refunds #13").waitFor();
  await page.waitForLoadState();
  const rows = await page.locator("tbody tr").allTextContents(); // the job's dead letter matches too, unless it was retried
  await page.keyboard.type(`${"j".repeat(rows.findIndex((row) => row.includes("refunds #13")) + 1)}x`);
  await button("Purge selected…").press("Enter");
  await page.getByLabel("to confirm").fill("purge 1");
  await page.keyboard.press("Enter");
  await shows("Deleted 1 of 1");
  assert.equal(stack.queue("refunds").counts.dead_letter, 0);
});

test("the overview leads to the line and the output of a failing TypeScript handler", async (t) => {
  const rates = createServer((request, response) => response.writeHead(request.url === "/XXX" ? 503 : 200).end("{}")).listen(0, "127.0.0.1");
  t.after(() => rates.close().closeAllConnections());
  await once(rates, "listening");
  await stack.serveBilling(`http://127.0.0.1:${rates.address().port}`);
  const send = (invoice, ...flags) => stack.parley("send", "invoices", "--body", JSON.stringify(invoice), ...flags);
  send({ customer: "Ada", currency: "EUR", lines: [{ price: { cents: 500 } }] }, "--count", "40");
  send({ customer: MARKUP, currency: "EUR", lines: [{}] }, "--id", "invoice-7");
  const findsCause = async (name) => {
    await shows(/TypeError: .*cents.*at cents \(handler\.ts:9\b/s);
    await shows(`billing ${MARKUP} with key ***`);
    assert.ok(!(await page.content()).includes(API_KEY));
    await checkPage(name);
  };

  await page.goto("/");
  await link("invoices").click();
  await link("1 dead letter").click();
  await link(/TypeError at handler\.ts/).click();
  await page.locator('main a[href*="/message?"]').first().click();
  await findsCause("failure-dead-letter");
  await link(/^Trace$/, page.getByRole("main")).click();
  await page.getByText("Output of attempt 2").click();
  await findsCause("failure-trace");

  await link("billing").click();
  await page.locator(".tile", { hasText: "Messages" }).getByText("42").waitFor();
  await page.locator("#failures summary").first().click();
  await findsCause("failure-plugin");
  await link("Log of this message").click();
  await findsCause("failure-log");
  assert.equal(await page.getByText("billing Ada").count(), 0);

  await link("Logs").click();
  await page.getByLabel("Level").selectOption("warn");
  await button("Filter").click();
  send({ customer: "Bo", currency: "XXX", lines: [] }, "--count", "6");
  await shows("attempt 1 was postponed"); // without a reload
  assert.equal(await page.getByText("billing Bo").count(), 0);
  await link("Activity").click();
  await page.locator("#destinations").getByText("open", { exact: true }).waitFor();
  await checkPage("plugin-breaker");
});

test("a workflow is retried at its failed step, and gets a signal", async (t) => {
  let status = 400;
  const ledger = createServer((_, response) => response.writeHead(status).end()).listen(0, "127.0.0.1");
  t.after(() => ledger.close().closeAllConnections());
  await once(ledger, "listening");
  await stack.serveCheckout(`http://127.0.0.1:${ledger.address().port}`);
  stack.parley("job", "start", "checkouts", "--id", "o-1", "--body", "{}");
  const job = "/queue/job?name=checkouts&id=o-1";
  await page.goto(job);
  await shows("booking o-1");
  await shows("book · discarded");
  await checkPage("workflow-parked");
  await page.goto("/plugin?name=checkout");
  await shows("1 pinned job");

  status = 200;
  await page.goto(job);
  await button("Retry this step").click();
  await shows("<xss>Asking the ledger: booked");
  await shows(/After 1 failure: .*the ledger is closed/s);
  await page.getByRole("row", { name: /book.*2 attempts.*ran .*waited /s }).waitFor();
  const body = page.getByLabel("Body of the signal approved");
  await body.fill("{by");
  assert.equal(await body.evaluate((input) => input.checkValidity()), false);
  await body.fill('{"by": "finance"}');
  await checkPage("workflow-waiting");
  const [waiting, trace] = [page.url(), await link(/^Trace$/, page.getByRole("main")).getAttribute("href")];
  await page.goto(trace);
  await page.getByRole("row", { name: /o-1 on checkouts waiting/ }).waitFor();
  assert.equal(await link(/^job$/).getAttribute("href"), waiting.replace(stack.url, ""));
  assert.equal(await page.getByRole("row", { name: /o-1 on checkouts/ }).count(), 1);
  assert.equal(await page.getByText("status 400").count(), 1); // of book, and not also of charge
  await shows("trace_paths: on");
  await checkPage("workflow-trace");
  await page.setViewportSize({ width: 390, height: 800 });
  const bar = await page.locator("#trace td.bars").last().boundingBox();
  assert.ok(bar.x + bar.width <= 390, `a bar ends at ${bar.x + bar.width} px`);
  await page.setViewportSize({ width: 360, height: 800 });
  await page.goto(waiting);
  const send = await button("Send signal").boundingBox();
  assert.ok(send.x + send.width <= 348, `the button ends at ${send.x + send.width} px`);
  if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, "signal-360.png"), fullPage: true });
  await page.setViewportSize({ width: 1280, height: 800 });
  await body.fill('{"by": "finance"}');
  await button("Send signal").click();
  await page.locator("#result").getByText("finance").waitFor();
});

// This comes before the next test's 100,000 jobs, all of which a preview would have to read.
test("a text that may be a filter gets no bulk action until it is chosen, and the action takes only whole words", async () => {
  stack.parley("job", "start", "reports", "--id", "note-1", "--delay", "1h", "--body", '{"note": "customer is null"}');
  stack.parley("job", "start", "reports", "--id", "note-2", "--delay", "1h", "--body", '{"note": "customer is nullable"}');
  await page.goto("/jobs/search?queue=reports&q=customer+is+null");
  await shows("Read as a filter on properties");
  assert.equal(await link("Cancel matches").count(), 0);
  await checkPage("job-search-ambiguous");
  await link("Search for these words").click();
  await shows("Searched for these words");
  assert.deepEqual(await page.locator("#jobs tbody a").allTextContents(), ["note-2", "note-1"]);
  await link("Cancel matches").click();
  await page.locator("#partial").getByText("nullable").waitFor();
  await checkPage("job-bulk-partial");
  await button("Cancel 1 job").click();
  await shows("The action leaves 1 result");
  await eventually("the cancel", () => stack.parley("job", "show", "reports", "note-1")[0].status === "cancelled");
  assert.equal(stack.parley("job", "show", "reports", "note-2")[0].status, "scheduled");
  stack.parley("job", "cancel", "reports", "note-2");
});

test("one customer's failed workflow is found among 100,000 jobs, read and rerun", async () => {
  stack.parley("job", "start", "checkouts", "--id", "o-2", "--prop", "customer=ada", "--body", '{"item": "piano"}');
  await eventually("the failure", () => stack.parley("job", "show", "checkouts", "o-2")[0].status === "failed");
  stack.parley("send", "reports", "--count", "100000", "--prop", "customer=bob", "--body", "{}");
  await page.goto("/");
  await link("Jobs", page.getByRole("navigation")).click();
  await page.getByLabel("Words, or a condition").fill("customer = 'ada'");
  await button("Search").click();
  await page.waitForURL(/q=/);
  // On a busy machine one page does not get through all jobs.
  while (!(await link(/^o-2$/).isVisible())) await page.goto(await link("Older").getAttribute("href"));
  await checkPage("job-search");
  await link(/^o-2$/).click();
  await page.locator("#input").getByText("piano").waitFor();
  await page.locator("#error").getByText("no truck for the piano").waitFor();
  await link("Show steps").click();
  await shows("sleep of the child");
  await checkPage("workflow-failed");
  await link("Rerun…").click();
  await checkPage("rerun-plan");
  await page.getByLabel("Input").fill('{"item": "lute"}');
  await button("ship").click();
  await page.getByRole("row", { name: /charge.*Kept/ }).waitFor();
  await page.getByRole("row", { name: /ship.*Runs again/ }).waitFor();
  assert.equal(await page.getByLabel("Input").inputValue(), '{"item": "lute"}');
  await page.getByLabel("Input").fill('{"item": "flute"}');
  await button("Rerun with these changes").click(); // not the changes that it shows, so it asks again
  await page.locator(".diff").getByText("flute").waitFor();
  await shows("came from the old input");
  await checkPage("rerun-corrected");
  await button("Rerun with these changes").click();
  await page.locator("#error").getByText("no truck for the flute").waitFor();
  await shows("This is a rerun of an earlier job, from ship.");
  await page.locator("#rerun").waitFor();

  await page.goto("/jobs/search?queue=checkouts&status=failed");
  await link("Rerun matches").click();
  await checkPage("job-bulk");
  await button("Rerun 1 job").click();
  await shows("Reran 1 of 1");
});

test("the error of one child among 200 is on the first screen, and a rerun names what they have committed", async () => {
  stack.parley("job", "start", "checkouts", "--id", "import-1", "--body", '{"rows": 200}');
  const show = () => stack.parley("job", "show", "checkouts", "import-1")[0];
  await page.goto("/queue/jobs?name=checkouts");
  const row = page.locator("#jobs tbody tr").first();
  await link("199 completed", row).waitFor();
  assert.equal(await row.getByRole("link").first().textContent(), "import-1");
  await link("1 waiting", row).waitFor();
  await checkPage("tree-list");

  stack.parley("job", "signal", "checkouts", show().steps.find((step) => step.child_status === "waiting").child.id, "check");
  await eventually("the failure", () => show().status === "failed");
  for (const [width, height] of [
    [390, 664],
    [1280, 720],
  ]) {
    await page.setViewportSize({ width, height });
    await page.goto("/queue/job?name=checkouts&id=import-1");
    for (const wanted of [page.getByText("row 137 has no e-mail address <xss>").first(), link("row 137")]) {
      const box = await wanted.boundingBox();
      assert.ok(box.y >= 0 && box.y + box.height <= height, `${wanted} ends at ${box.y + box.height} px of ${height}`);
    }
    if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `tree-first-screen-${width}.png`) });
  }
  assert.equal(await page.locator("#timeline tbody tr").count(), 6); // split, the fold, the failed child and its three entries
  await checkPage("tree-failed");
  await link("199 completed").click();
  await shows("1–50 of 199");
  await link("Rerun…").click();
  await shows('step "insert" of 200 children ("row 137", "row 1",');
  await checkPage("tree-rerun");
});

test("an e-mail address finds a failed order that has left Redis, which is read, corrected and rerun", async () => {
  const url = await stack.serveHistory();
  const id = "order-2026-11-0b6f3c1e-7a52-4d09-9c41-5e8d2f7a6b30";
  const order = (zip) => JSON.stringify({ email: "ada@example.com", zip, note: `100% ${MARKUP}` });
  stack.deadLetter("purchases", 1, "BadAddress", "no such zip code", "--id", id, "--type", "Order", "--body", order("0000"));
  stack.deadLetter("purchases", 1, "Declined", "1000 is too much", "--id", "other", "--body", '{"email": "bob@example.com"}');
  stack.parley("deadletter", "purge", "purchases", "--yes");
  await eventually("the eviction", () => stack.parley("job", "list", "purchases").length === 0);
  assert.equal(stack.parley("job", "show", "purchases", id, "-f", "history.yaml")[0].is_archived, true);

  const firstPage = page;
  const [{ token }] = stack.parley("token", "create", "support", "--role", "manage");
  page = await (await newContext()).newPage();
  await page.goto(url);
  await page.getByLabel("Access token").fill(token);
  await page.keyboard.press("Enter");
  await link("Jobs", page.getByRole("navigation")).click();
  await page.getByLabel("Queue", { exact: true }).fill("purchases");
  for (const words of ["100%", "</textarea><xss a=1>", "sys.MessageId LIKE 'order%'", "Ada@example.com"]) {
    await page.getByLabel("Words, or a condition").fill(words);
    await button("Search").click();
    await page.waitForURL((at) => at.searchParams.get("q") === words);
    assert.deepEqual(await page.locator("#jobs tbody a").allTextContents(), [id], words);
    assert.equal(await page.locator("xss").count(), 0);
  }
  await shows("Searched back to");
  await checkPage("history-search");
  await link(id).click();
  await page.locator("#error").getByText("no such zip code").waitFor();
  await page.locator("#input").getByText("ada@example.com").waitFor();
  await checkPage("history-job");
  await link("Rerun…").click();
  await page.getByLabel("Input").fill(order("8001"));
  await button("Rerun").click();
  await button("Rerun with these changes").click();
  await page.getByRole("heading", { name: "queued" }).waitFor();
  assert.equal(stack.parley("job", "show", "purchases", id)[0].input.zip, "8001");
  await page.goto(`${url}/queue/jobs?name=purchases`);
  await checkPage("history-list");
  assert.deepEqual(await page.locator("#jobs tbody a").allTextContents(), [id, "other", id]);
  stack.parley("job", "forget", "purchases", "other", "--yes", "-f", "history.yaml");
  assert.deepEqual(stack.parley("job", "list", "purchases", "--search", "bob@", "-f", "history.yaml"), []);
  await page.close();
  page = firstPage;
});

test("a conversation that was ended with error 127 is read in the archive", async () => {
  const url = stack.historyUrl ?? (await stack.serveHistory());
  const [{ conversation_handle: near, conversation_id: conversationID }] = stack.parley("dialog", "begin", "--from", "//shop/Workstation", "--to", "//shop/Claims");
  stack.parley("dialog", "send", near, "--body", '{"claim":7}');
  const [{ conversation_handle: handle }] = stack.parley("dialog", "receive", "claims");
  stack.parley("dialog", "send", handle, "--body", MARKUP);
  stack.parley("dialog", "send", near, "--body", "unreadable");
  stack.parley("receive", "claims", "--settle", "dead-letter", "--reason", "Unreadable");
  stack.parley("deadletter", "purge", "claims", "--yes");

  const firstPage = page;
  page = await logIn("read", "auditor", url);
  await link("Conversations", page.getByRole("navigation")).click();
  await link("Archive").click();
  await page.getByLabel("Service").fill("//shop/Other");
  await button("Filter").click();
  await shows("No archived conversations match");
  await page.getByLabel("Service").fill("//shop/Claims");
  await button("Filter").click();
  await shows("ended with error");
  await checkPage("archive");
  await link("//shop/Claims with //shop/Workstation").click();
  await shows("Received: DEFAULT");
  await shows("127: a message of the conversation was dead-lettered");
  assert.deepEqual(await page.locator("pre.body").allTextContents(), ['{\n  "claim": 7\n}', MARKUP]);
  const download = await page.request.get(new URL(await link("Download").getAttribute("href"), page.url()).href);
  assert.equal(await download.text(), '{"claim":7}');
  await checkPage("transcript");
  await link("Archive of claims").click();
  await page.getByLabel("Conversation handle or id").fill(conversationID);
  await button("Open").click();
  await shows("Received: DEFAULT");
  await page.context().close();
  page = firstPage;
});

test("three clicks from the overview show the one slow SQL statement among 1,000 jobs", async () => {
  await stack.serveLedger();
  stack.parley("send", "entries", "--count", "500", "--type", "Book", "--body", "quick");
  stack.parley("send", "entries", "--id", "entry-501", "--type", "Book", "--body", "slow");
  stack.parley("send", "entries", "--count", "499", "--type", "Refund", "--body", "quick");
  await eventually("the slow job's record", () => stack.parley("trace", "entry-501", "--queue", "entries").some((row) => row.step === "sql"));
  await page.goto("/");
  await link("Traces", page.getByRole("navigation")).click();
  await link("Slow").click();
  await page.locator("tr", { hasText: "entry-501" }).getByText("in SELECT pg_sleep").waitFor();
  await checkPage("slow-attempts");
  await link("entry-501").click();
  await shows("book <xss a=1>");
  assert.match(await page.locator("tr", { hasText: "pg_sleep" }).locator("td").nth(3).textContent(), /^([89]\d\d\sms|[\d.]+\ss)$/);
  await checkPage("slow-trace");
  await page.goto("/plugin?name=ledger");
  await link("Refund", page.locator("#types")).waitFor();
});

test("three clicks from the overview show the one unanswered conversation among 10,000, and one from its job", async () => {
  await stack.serveQuotes();
  stack.parley("send", "quotes", "--count", "99", "--type", "askMany");
  stack.parley("job", "start", "tenders", "--id", "tender-1", "--type", "tender", "--body", "{}");
  await eventually("the request", () => stack.parley("dialog", "list", "--queue", "tenders").length === 1);
  await eventually("all replies", () => stack.queue("quotes").oldest_enqueued_time === null, 180_000);
  await page.goto("/queue?name=quotes");
  await shows(/19,?999 open conversations/); // both sides, but for the workflow's
  await page.goto("/");
  await link("Conversations", page.getByRole("navigation")).click();
  await checkPage("many-conversations");
  await link(/^unanswered$/i).click();
  await link("parley/workflow/tenders → Quotes").waitFor();
  assert.equal(await page.locator("tbody tr", { hasText: "Quotes" }).count(), 1);
  await checkPage("unanswered");
  await link("→ Quotes").click();
  await link("tender-1").click();
  await link("quote", page.locator("#job-conversations")).click();
  await shows("Unanswered since");
  await checkPage("unanswered-conversation");
  await link("its trace").click();
  await link(/^job$/).click();
  await page.locator("#job-conversations").waitFor();
});

test("seven tabs all stay live", async () => {
  const tabs = await Promise.all(Array.from({ length: 7 }, () => page.context().newPage()));
  await Promise.all(tabs.map((tab) => tab.goto("/queues?q=payments")));
  for (const total of ["1,234", "2,468"]) {
    stack.parley("send", "payments", "--count", "1234", "--body", "x");
    await Promise.all(tabs.map((tab) => shows(total, tab)));
  }
  await Promise.all(tabs.map((tab) => tab.close()));
});

test("parley console logs in by link, remembers the theme, and outlasts an outage", async () => {
  const tab = await (await newContext()).newPage();
  await tab.goto(await stack.localConsole());
  await tab.getByRole("button", { name: "light and dark" }).click();
  await tab.reload();
  assert.equal(await tab.locator("html").getAttribute("data-theme"), "dark");
  await page.goto("about:blank");
  await stack.stopRedis();
  await shows("Redis is unreachable", tab);
  if (process.env.SCREENSHOTS) await tab.screenshot({ path: join(process.env.SCREENSHOTS, "outage.png") });
  await stack.startRedis();
  await tab.locator("#outage").waitFor({ state: "hidden" });
  errors = errors.filter((text) => !text.includes("status of 503"));
});
