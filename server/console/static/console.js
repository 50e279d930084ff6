// Progressive enhancement for the console: live updates, selection, chart readouts and keyboard shortcuts.
// Every page works without it.

const LIVE_MS = 2000;
const BUSY_MS = 500; // while a scan or a job is running
const HIDDEN_MS = 15000;
const TIMEOUT_MS = 10000;
const DOUBLE_CLICK_MS = 1000;
const AIMING_MS = 1000; // rows stay in place this long after the pointer has moved over them

let pointerMovedAt = -Infinity;
document.addEventListener("pointermove", (event) => {
  pointerMovedAt = event.timeStamp;
});

// A reload cancels a navigation that is under way, such as the one that logs out. A download begins like one, and never leaves.
let navigationBeganAt = -Infinity;
const isNavigating = () => performance.now() - navigationBeganAt < TIMEOUT_MS;
for (const type of ["submit", "beforeunload"]) {
  addEventListener(type, (event) => {
    navigationBeganAt = event.timeStamp;
  });
}

/**
 * @template {Element} T
 * @param {string} selector
 * @param {new () => T} type
 * @returns {T[]}
 */
function all(selector, type) {
  return [...document.querySelectorAll(selector)].flatMap((element) => (element instanceof type ? [element] : []));
}

/**
 * Makes `current` look like `next`, keeping the nodes that match so that focus and scroll positions survive.
 * @param {Node} current
 * @param {Node} next
 */
function morph(current, next) {
  if (current.isEqualNode(next)) return;
  if (!(current instanceof Element && next instanceof Element) || current.tagName !== next.tagName || current.id !== next.id) {
    current.parentNode?.replaceChild(next, current);
    return;
  }
  for (const name of current.getAttributeNames()) {
    if (name !== "open" && !next.hasAttribute(name)) current.removeAttribute(name);
  }
  for (const { name, value } of next.attributes) {
    if (name !== "open" && current.getAttribute(name) !== value) current.setAttribute(name, value);
  }
  const [old, fresh] = [[...current.childNodes], [...next.childNodes]];
  for (const [i, child] of fresh.entries()) {
    const counterpart = old[i];
    if (counterpart) morph(counterpart, child);
    else current.append(child);
  }
  for (const child of old.slice(fresh.length)) child.remove();
}

/**
 * Reports whether a form that posts has text which an update or a reload could lose.
 * @param {ParentNode} within
 */
function hasTypedText(within) {
  return [...within.querySelectorAll("form[method=post] :is(input:not([type=hidden]), textarea)")].some(
    (field) => (field instanceof HTMLInputElement || field instanceof HTMLTextAreaElement) && field.value !== field.defaultValue,
  );
}

/**
 * Reports whether an update would disturb what the user is doing in a region.
 * @param {Element} region
 */
function inUse(region) {
  if (hasTypedText(region)) return true;
  if (performance.now() - pointerMovedAt < AIMING_MS && region.querySelector("tbody:hover")) return true;
  const selection = getSelection();
  if (selection && !selection.isCollapsed && region.contains(selection.anchorNode)) return true;
  return region.querySelector("input:checked, :is(input:not([type=checkbox]), textarea, select):focus, .plot:hover") !== null;
}

/** @param {string} text the reason, or "" when the data is current again */
function showOutage(text) {
  const banner = document.getElementById("outage");
  const reason = document.getElementById("outage-reason");
  if (!banner || !reason) return;
  banner.hidden = text === "";
  if (reason.textContent !== text) reason.textContent = text;
  document.body.classList.toggle("stale", text !== "");
}

// Pages poll instead of holding a stream open, because browsers allow only six HTTP/1.1 connections per origin.
async function refresh() {
  let response;
  let page;
  try {
    response = await fetch(location.href, { headers: { "Parley-Live": "1" }, signal: AbortSignal.timeout(TIMEOUT_MS) });
    page = new DOMParser().parseFromString(await response.text(), "text/html");
  } catch {
    showOutage("The console does not answer.");
    return;
  }
  const isOutdated = response.status === 401 || response.redirected || (response.ok && document.querySelector("[data-retry]"));
  if (isOutdated && !hasTypedText(document)) {
    if (!isNavigating()) location.reload();
    return;
  }
  if (!response.ok) {
    showOutage(`${page.querySelector("[data-error]")?.textContent ?? `The console answered with status ${response.status}`}.`);
    return;
  }
  showOutage("");
  localizeTimes(page);
  for (const region of all("[data-live]", HTMLElement)) {
    const next = page.getElementById(region.id);
    if (next && !inUse(region)) morph(region, next);
  }
  updateSelection();
}

function startLiveUpdates() {
  if (document.body.hasAttribute("data-posted")) return;
  let timer = 0;
  let running = false;
  const schedule = () => {
    if (!document.querySelector("[data-live], [data-retry]")) return;
    const interval = document.querySelector("[data-busy]") ? BUSY_MS : LIVE_MS;
    timer = setTimeout(run, document.hidden ? HIDDEN_MS : interval);
  };
  const run = async () => {
    if (running) return;
    clearTimeout(timer);
    running = true;
    try {
      await refresh();
    } finally {
      running = false;
      schedule();
    }
  };
  document.addEventListener("visibilitychange", () => !document.hidden && timer !== 0 && run());
  schedule();
}

/**
 * Shows clock times in the browser's time zone. The server writes UTC.
 * @param {Document} page
 */
function localizeTimes(page) {
  for (const time of page.querySelectorAll("time[data-clock]")) {
    time.textContent = clock(time.getAttribute("datetime") ?? "", false);
  }
}

/**
 * @param {string} timestamp
 * @param {boolean} seconds
 */
function clock(timestamp, seconds) {
  return new Date(timestamp).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", second: seconds ? "2-digit" : undefined, hourCycle: "h23" });
}

function updateSelection() {
  const boxes = all("input[data-select]", HTMLInputElement);
  const count = boxes.filter((box) => box.checked).length;
  for (const button of all("button[data-needs-selection]", HTMLButtonElement)) button.disabled = count === 0;
  for (const label of all("[data-selected-count]", HTMLElement)) label.textContent = count > 0 ? `${count} selected; live updates are paused` : "";
  for (const box of all("input[data-select-all]", HTMLInputElement)) {
    box.checked = count > 0 && count === boxes.length;
    box.indeterminate = count > 0 && count < boxes.length;
  }
}

document.addEventListener("change", ({ target }) => {
  if (target instanceof HTMLInputElement && target.hasAttribute("data-select-all")) {
    for (const box of all("input[data-select]", HTMLInputElement)) box.checked = target.checked;
  }
  updateSelection();
});

// A field for JSON is checked as it is typed.
document.addEventListener("input", ({ target }) => {
  if (!(target instanceof HTMLInputElement && target.hasAttribute("data-json"))) return;
  try {
    JSON.parse(target.value.trim() || "null");
    target.setCustomValidity("");
  } catch {
    target.setCustomValidity('Enter JSON, such as {"by": "finance"}, or leave this empty.');
  }
});

// A double click posts a form once.
/** @type {WeakMap<EventTarget, number>} */
const submittedAt = new WeakMap();
document.addEventListener("submit", (event) => {
  if (!event.target) return;
  if (event.timeStamp - (submittedAt.get(event.target) ?? -Infinity) < DOUBLE_CLICK_MS) event.preventDefault();
  else submittedAt.set(event.target, event.timeStamp);
});

// A chart's legend shows the values under the pointer, and the latest ones otherwise.
document.addEventListener("pointerover", ({ target }) => {
  for (const chart of all(".chart", HTMLElement)) {
    const point = target instanceof SVGElement && chart.contains(target) ? target.dataset : {};
    const values = point.values?.split(" ");
    for (const [i, value] of [...chart.querySelectorAll(".legend b")].entries()) {
      value.textContent = values?.[i] ?? value.getAttribute("data-latest");
    }
    const time = chart.querySelector("[data-readout-time]");
    if (time) time.textContent = point.time ? `at ${clock(point.time, true)}` : "";
  }
});

document.addEventListener("click", ({ target }) => {
  if (!(target instanceof Element)) return;
  if (target.closest("[data-shortcuts]")) all("#shortcuts", HTMLDialogElement)[0]?.showModal();
  const toggle = target.closest("[data-theme-toggle]");
  if (toggle) {
    const root = document.documentElement;
    const dark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
    root.dataset.theme = dark ? "light" : "dark";
    // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API is missing on plain HTTP
    document.cookie = `parley_theme=${root.dataset.theme}; path=${toggle.getAttribute("data-theme-toggle")}; max-age=31536000; samesite=lax`;
  }
});

/** @param {number} step 1 for the next row, -1 for the previous one */
function focusRow(step) {
  const rows = all("main tbody tr:has(a)", HTMLElement);
  const at = rows.findIndex((row) => row.contains(document.activeElement));
  rows[Math.min(Math.max(at + step, 0), rows.length - 1)]?.querySelector("a")?.focus();
}

let previousKey = "";
document.addEventListener("keydown", (event) => {
  const typing = event.target instanceof Element && event.target.matches("input:not([type=checkbox]), textarea, select");
  if (typing || event.ctrlKey || event.metaKey || event.altKey) return;
  const chord = previousKey === "g";
  previousKey = chord ? "" : event.key;
  if (chord) {
    all("nav a[data-key]", HTMLAnchorElement)
      .find((link) => link.dataset.key === event.key)
      ?.click();
  } else if (event.key === "/") {
    event.preventDefault();
    all("input[type=search]", HTMLInputElement).at(-1)?.focus();
  } else if (event.key === "j" || event.key === "k") {
    focusRow(event.key === "j" ? 1 : -1);
  } else if (event.key === "x") {
    all("tr:focus-within input[data-select]", HTMLInputElement)[0]?.click();
  } else if (event.key === "?") {
    all("#shortcuts", HTMLDialogElement)[0]?.showModal();
  }
});

for (const element of all("[data-needs-script]", HTMLElement)) element.hidden = false;
document.querySelector(".side nav [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
localizeTimes(document);
updateSelection();
startLiveUpdates();
