// Submits every form of the console with a wrong value in each field, after its session has ended, and from a stale page.
// The text and the filter must survive, and nothing else may change. With SCREENSHOTS=DIR, it saves the answers there.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { globSync, readFileSync } from "node:fs";
import { createServer } from "node:http";
import { basename, join } from "node:path";
import { after, before, test } from "node:test";
import { chromium } from "playwright-core";
import { eventually, MARKUP, Stack } from "./stack.js";

const stack = new Stack();
const ledger = createServer((_, response) => response.writeHead(ledgerStatus).end());
let ledgerStatus = 200;
let browser;
let page;
let serial = 0;

const post = (action) => `main form[method=post][action^="/${action}"]`;
const filter = (field) => `main form:not([method]):has([name=${field}]:not([type=hidden]))`;
const TOO_LONG = "x".repeat(5000);

/** Stores a dead letter, and returns its number. */
function deadLetter(reason = "Timeout") {
  const [{ sequence_number }] = stack.parley("send", "payments", "--body", "{}");
  stack.parley("message", "dead-letter", "payments", String(sequence_number), "--reason", reason);
  return sequence_number;
}

/** Starts a workflow, and returns its id once it has that status. */
async function workflow(status, body = "{}") {
  const id = `order-${++serial}`;
  ledgerStatus = status === "failed" ? 400 : 200;
  stack.parley("job", "start", "checkouts", "--id", id, "--body", body);
  await eventually(`a job that is ${status}`, () => stack.parley("job", "show", "checkouts", id)[0].status === status);
  return id;
}

async function forceCancel(id) {
  stack.parley("job", "cancel", "checkouts", id, "--force");
  await eventually("the cancel", () => stack.parley("job", "show", "checkouts", id)[0].status === "cancelled");
}

/** Starts a resubmit that takes minutes, and returns its page. */
async function slowResubmit() {
  const reason = `Slow${++serial}`;
  deadLetter(reason);
  deadLetter(reason);
  await page.goto(`/deadletters/resubmit?queue=payments&reason=${reason}`);
  await page.getByLabel("Rate").fill("1/h");
  await page.getByRole("button", { name: "Resubmit 2" }).click();
  await page.getByText("Resubmitted 1 of 2").waitFor();
  return page.url();
}

async function cancelledResubmit() {
  const url = await slowResubmit();
  await page.getByRole("button", { name: "Cancel" }).click();
  await page.getByRole("button", { name: "Resume" }).waitFor();
  return url;
}

const purgeAll = () => stack.parley("deadletter", "purge", "payments", "--yes");
const parkedJob = (form) => ({ make: () => workflow("failed"), page: (id) => `/queue/job?name=checkouts&id=${id}`, form, stale: forceCancel });
const confirmation = (action) => ({
  in: "confirm",
  make: () => deadLetter("Declined"),
  page: `/deadletters/${action}?queue=payments&reason=Declined`,
  form: post(`deadletters/${action}`),
  stale: () => purgeAll() && deadLetter("Declined"), // which the page has not counted
  acceptsStale: true,
});

/**
 * Every form of the templates.
 * in: its template. make: creates what it needs, for page and stale. form: a selector. sharesItsTag: another entry has the same <form>.
 * valid: values for its text fields, which otherwise keep their own, or get MARKUP if they are empty.
 * wrong: a rejected value for each text field that has one. A filter gets MARKUP in each.
 * renames: the parameters that its target calls otherwise.
 * stale: outdates the page. acceptsStale: the form then does nothing, without an error. untested: why it is not submitted.
 */
const FORMS = [
  { ...confirmation("resubmit"), valid: { rate: "50/s" }, wrong: { rate: "50/z" } },
  { ...confirmation("purge"), sharesItsTag: true, valid: { confirm: "purge 1" }, wrong: { confirm: "purge all" }, make: () => purgeAll() && deadLetter("Declined") },
  {
    in: "edit",
    make: deadLetter,
    page: (seq) => `/message/edit?path=payments%2F%24DeadLetterQueue&seq=${seq}`,
    form: post("message/edit"),
    valid: { body: MARKUP, properties: "a=1" },
    wrong: { properties: "a=1\noops" },
    stale: (seq) => stack.parley("deadletter", "resubmit", "payments", String(seq)),
  },
  { in: "message", make: deadLetter, page: (seq) => `/message?path=payments&seq=${seq}`, form: post("deadletters/resubmit"), stale: purgeAll, acceptsStale: true },
  {
    in: "parts",
    make: () => stack.parley("send", "refunds", "--body", "x")[0].sequence_number,
    page: (seq) => `/message?path=refunds&seq=${seq}&view=hex`,
    form: post("message/deadletter"),
    stale: () => stack.parley("queue", "purge", "refunds", "--yes"),
  },
  {
    in: "parts",
    make: () => stack.parley("dialog", "begin", "--from", "//shop/Workstation", "--to", "//shop/Inventory")[0].conversation_handle,
    page: (handle) => `/conversation?handle=${handle}`,
    form: post("conversation/end"),
    valid: { code: "409", description: MARKUP },
    wrong: { code: "E17", description: "" },
    stale: (handle) => stack.parley("dialog", "end", handle, "--cleanup", "--force"),
  },
  { in: "parts", page: "/queue?name=workstations&tab=settings", form: post("queue/status"), stale: () => stack.parley("queue", "disable", "workstations") },
  {
    in: "queue",
    page: "/queue?name=audit&tab=send",
    form: post("queue/send"),
    valid: { type: "Note", content_type: "text/plain", session: "", delay: "1h", properties: "a=1" },
    wrong: { type: TOO_LONG, session: TOO_LONG, id: TOO_LONG, delay: "soon", properties: "oops" },
    stale: () => stack.parley("queue", "disable", "audit"),
  },
  {
    in: "rerun",
    make: () => workflow("failed", '{"item": "piano"}'),
    page: (id) => `/queue/job/rerun?name=checkouts&id=${id}&step=ship`,
    form: post("queue/job/rerun"),
    valid: { input: '{"item": "lute"}' },
    wrong: { input: '{"item": lute}' },
    stale: async (id) => {
      stack.parley("job", "rerun", "checkouts", id, "--yes");
      await eventually("the rerun", () => stack.parley("job", "show", "checkouts", id)[0].status === "failed");
    },
  },
  { in: "timeline", ...parkedJob(post("queue/job/signal")), make: () => workflow("waiting"), valid: { body: '{"by": "finance"}' }, wrong: { body: "{by" } },
  { in: "timeline", ...parkedJob("form.retry-step") },
  { in: "job", ...parkedJob("#retry") },
  { in: "job", ...parkedJob("#cancel"), acceptsStale: true },
  { in: "job", ...parkedJob("#force"), acceptsStale: true },
  {
    in: "bulkjobs",
    make: () => stack.parley("job", "start", "reports", "--id", "report-1", "--body", "{}"),
    page: "/jobs/bulk?do=cancel&prefix=report&queue=reports",
    form: post("jobs/bulk"),
    valid: { rate: "50/s" },
    wrong: { rate: "fast" },
    stale: () => stack.parley("job", "cancel", "reports", "report-1") && stack.parley("job", "start", "reports", "--id", "report-2", "--body", "{}"),
    acceptsStale: true,
  },
  { in: "bulkactions", make: cancelledResubmit, page: "/jobs", form: post("job/resume"), valid: { rate: "50/s" }, wrong: { rate: "fast" }, stale: purgeAll, acceptsStale: true },
  { in: "bulkaction", make: cancelledResubmit, page: (url) => url, form: post("job/resume"), stale: purgeAll, acceptsStale: true },
  { in: "bulkaction", make: slowResubmit, page: (url) => url, form: post("job/cancel"), stale: purgeAll, acceptsStale: true },
  {
    in: "schedules",
    make: () => stack.parley("schedule", "set", "hourly", "--cron", "@yearly", "--queue", "refunds"),
    page: "/schedules?name=hourly",
    form: post("schedule/pause"),
    stale: () => stack.parley("schedule", "delete", "hourly"),
  },
  {
    in: "plugin",
    make: () => stack.parley("plugin", "deploy", "shop", "--file", "canary.wasm", "--canary", "50%"),
    page: "/plugin?name=shop&versions=all",
    form: "#trial form",
    stale: () => stack.parley("plugin", "rollback", "shop"),
  },
  { in: "plugin", page: "/plugin?name=shop&versions=all", form: "#versions form", stale: () => stack.parley("plugin", "deploy", "shop", "--file", "fails.wasm") },
  {
    in: "plugintry",
    page: "/plugin/try?name=shop",
    form: post("plugin/try"),
    valid: { type: "Note", session: "", version: "", properties: "a=1" },
    wrong: { type: TOO_LONG, session: TOO_LONG, version: "ffffffff", properties: "oops" },
    stale: () => stack.parley("plugin", "rollback", "shop"),
    acceptsStale: true,
  },

  { in: "deadletters", page: "/deadletters?by=none&queue=payments", form: filter("q") },
  { in: "queue", page: "/queue?name=refunds&state=ready", form: filter("where") },
  { in: "parts", page: "/queues?sort=name", form: filter("q") },
  { in: "jobs", page: "/queue/jobs?name=reports&status=queued", form: filter("q"), renames: { name: "queue" } },
  { in: "jobsearch", page: "/jobs/search?status=failed", form: filter("q") },
  { in: "conversations", page: "/conversations?state=CO", form: filter("service") },
  { in: "conversations", page: "/conversations?state=CO", form: filter("handle") },
  { in: "archive", page: "/archive?queue=inventory", form: filter("service") },
  { in: "archive", page: "/archive?queue=inventory&since=1h", form: filter("handle") },
  { in: "attempts", page: "/trace?only=failed", form: filter("attribute") },
  { in: "attempts", page: "/trace", form: filter("id") },
  { in: "trace", page: "/trace?id=unknown", form: filter("id") },
  { in: "layout", page: "/", form: "search form" },
  { in: "events", page: "/events?type=queue_disabled", form: filter("queue") },
  { in: "pluginlogs", page: "/plugin/logs?level=warn&name=shop", form: filter("id") },
  { in: "schedules", page: "/schedules?queue=refunds", form: filter("name") },
  { in: "topic", page: "/topic?name=sales", form: filter("properties") },

  { in: "deadletters", untested: "it has only checkboxes, and a test of its own below" },
  { in: "deadletters", untested: "it stops or restarts a search, and takes no text" },
  { in: "trace", untested: "the same" },
  { in: "plugin", untested: "it changes a plan, takes no text, and is in billing_test.go" },
  { in: "plugin", untested: "it has only dates, and a test of its own below" },
  { in: "login", untested: "no page may repeat a token" },
  { in: "layout", untested: "it logs out" },
  { in: "layout", untested: "it closes a dialog" },
];

before(async () => {
  await stack.start();
  await once(ledger.listen(0, "127.0.0.1"), "listening");
  await stack.serveCheckout(`http://127.0.0.1:${ledger.address().port}`);
  const executablePath = execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim();
  browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
  page = await (await browser.newContext({ baseURL: stack.url })).newPage();
  await page.goto("/login");
  await page.getByLabel("Access token").fill(stack.parley("token", "create", "forms", "--role", "manage")[0].token);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Overview" }).waitFor();
});

after(async () => {
  await browser?.close();
  ledger.close().closeAllConnections();
  await stack.stop();
});

test("every form of the templates is listed", () => {
  const found = globSync(join(import.meta.dirname, "../templates/**/*.html")).flatMap((file) =>
    [...readFileSync(file, "utf8").matchAll(/<form\b/g)].map(() => basename(file, ".html")),
  );
  const listed = FORMS.filter((form) => !form.sharesItsTag).map((form) => form.in);
  assert.deepEqual(listed.sort(), found.sort());
});

/** What no rejected form may change. */
const state = () => stack.parley("queue", "list").map(({ name, status, counts }) => ({ name, status, counts }));

const TEXT_FIELDS = "input:not([type=hidden], [type=checkbox]), textarea";

/** Opens a form, fills it in, and stops the page's live updates. Returns the function that submits it, and what it has. */
async function fill(entry, url, values) {
  await page.unrouteAll();
  await page.goto(url);
  const form = page.locator(entry.form).first();
  await form.waitFor({ state: "attached" });
  await page.route("**", (route) => (route.request().headers()["parley-live"] ? route.abort() : route.continue()));
  const typed = await form.evaluate(
    (element, [selector, values, fallback]) =>
      Object.fromEntries(
        [...element.querySelectorAll(selector)].map((field) => {
          field.value = values[field.name] ?? (field.value || fallback);
          return [field.name, field.value];
        }),
      ),
    [TEXT_FIELDS, values, entry.stale ? MARKUP : ""],
  );
  const submit = async () => {
    const answered = page.waitForResponse((response) => response.request().isNavigationRequest() && response.status() !== 303);
    const loaded = page.waitForEvent("load");
    await form.evaluate((element) => {
      element.noValidate = true;
      element.requestSubmit(element.querySelector("button"));
    });
    await loaded;
    return (await answered).status();
  };
  return { typed, submit, from: new URL(page.url()) };
}

async function shoot(name) {
  for (const width of process.env.SCREENSHOTS ? [390, 1280] : []) {
    await page.setViewportSize({ width, height: 800 });
    await page.screenshot({ path: join(process.env.SCREENSHOTS, `form-${name}-${width}.png`), fullPage: true });
  }
}

/** Checks that the answer has each typed text in its field or among the leftovers, and that it is, or leads to, the page with the same filter. */
async function assertKept({ typed, from }, what) {
  const shown = await page.locator(`main :is(${TEXT_FIELDS})`).evaluateAll((fields) => fields.map((field) => [field.name, field.value]));
  for (const [name, text] of Object.entries(typed)) {
    assert.ok(text === "" || shown.some(([field, value]) => value === text && [name, ""].includes(field)), `${what} has lost the text of ${name}`);
  }
  const link = page.getByRole("link", { name: "Back to the page" });
  const back = (await link.count()) ? await link.getAttribute("href") : await page.locator("[name=back]").first().getAttribute("value");
  const query = new URL(back, from).searchParams;
  for (const [name, value] of from.searchParams) assert.equal(query.get(name), name in typed ? typed[name] || query.get(name) : value, `${what} has lost ${name}`);
  assert.equal(await page.locator("xss").count(), 0);
}

for (const entry of FORMS.filter((form) => form.stale)) {
  test(`${entry.in}: ${entry.form}`, async () => {
    await page.unrouteAll();
    const made = await entry.make?.();
    const url = typeof entry.page === "string" ? entry.page : entry.page(made);
    let before = state();
    for (const [name, value] of Object.entries(entry.wrong ?? {})) {
      const filled = await fill(entry, url, { ...entry.valid, [name]: value });
      assert.ok(name in filled.typed, `there is no field ${name}`);
      assert.ok((await filled.submit()) >= 400, `a wrong ${name} is accepted`);
      await assertKept(filled, `a wrong ${name}`);
      assert.ok(await page.locator(entry.form).first().isVisible(), `a wrong ${name} has lost the form`);
      assert.equal(await page.locator("#leftover").count(), 0);
      await shoot(`${entry.in}-wrong-${name}`);
    }

    let filled = await fill(entry, url, entry.valid ?? {});
    const cookies = await page.context().cookies();
    await page.context().clearCookies();
    const status = await filled.submit().finally(() => page.context().addCookies(cookies));
    assert.equal(status, 401);
    await assertKept(filled, "an ended session");
    assert.deepEqual(state(), before);

    filled = await fill(entry, url, entry.valid ?? {});
    await entry.stale(made);
    before = state();
    if ((await filled.submit()) >= 400) {
      await assertKept(filled, "a stale page");
      if (Object.keys(filled.typed).length > 0) await shoot(`${entry.in}-stale-${Object.keys(filled.typed)[0]}`);
    } else {
      assert.ok(entry.acceptsStale, "a stale page is accepted");
      await page.unrouteAll();
      await page.locator("[data-busy]").first().waitFor({ state: "detached" });
    }
    assert.deepEqual(state(), before);
  });
}

for (const entry of FORMS.filter((form) => form.form && !form.stale)) {
  test(`${entry.in}: ${entry.form}`, async () => {
    const names = Object.keys((await fill(entry, entry.page, {})).typed);
    assert.ok(names.length > 0);
    for (const name of names) {
      const filled = await fill(entry, entry.page, { [name]: MARKUP });
      for (const [old, renamed] of Object.entries(entry.renames ?? {})) {
        filled.from.searchParams.set(renamed, filled.from.searchParams.get(old));
        filled.from.searchParams.delete(old);
      }
      assert.ok((await filled.submit()) < 500);
      await assertKept(filled, `a wrong ${name}`);
    }
  });
}

test("Export takes the ticked dead letters, and Cancel returns to their filter", async () => {
  for (let i = 0; i < 5; i++) deadLetter("Ticked");
  await page.unrouteAll();
  await page.goto("/deadletters?by=none&queue=payments&reason=Ticked");
  await page.locator("[data-select]").nth(4).waitFor();
  for (const row of [0, 2, 4]) await page.locator("[data-select]").nth(row).check();
  await shoot("ticked");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("button", { name: "Export" }).click()]);
  assert.equal(readFileSync(await download.path(), "utf8").trim().split("\n").length, 3);
  await page.reload();
  await page.locator("[data-select]").first().check();
  await page.getByRole("button", { name: "Purge selected…" }).click();
  await page.getByRole("link", { name: "Cancel" }).click();
  await page.waitForURL("/deadletters?by=none&queue=payments&reason=Ticked");
});

test("days of usage that are rejected stay in their form", async () => {
  const filled = await fill({ form: "#usage form" }, "/plugin?name=shop&tab=usage", { from: "2001-02-03", to: "2001-02-01" });
  assert.ok((await filled.submit()) >= 400);
  await assertKept(filled, "a wrong day");
});

test("a live update leaves typed text alone, even if its form is gone", async () => {
  await page.unrouteAll();
  const id = await workflow("waiting");
  await page.goto(`/queue/job?name=checkouts&id=${id}`);
  const body = page.getByLabel("Body of the signal");
  await body.fill('{"by": "finance"}');
  await body.blur();
  await forceCancel(id);
  for (let i = 0; i < 2; i++) await page.waitForResponse(page.url());
  assert.equal(await body.inputValue(), '{"by": "finance"}');
});
