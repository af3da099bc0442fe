// Chromium, and the words in which tests speak of a page.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, test } from "node:test";
import { launch } from "./chromium.js";
import { breaches } from "./contract.js";

const browser = await launch();
after(() => browser.close());

// Adds to `troubles` what of the API's answers and events differs from the OpenAPI document.
async function watchApi(page, troubles) {
  page.on("response", async (response) => {
    const [url, request] = [response.url(), response.request()];
    if (!url.includes("/api/v1/") || response.headers()["content-type"] !== "application/json")
      return;
    const answer = await response.json().catch(() => null); // The page may have gone meanwhile.
    const exchange = { method: request.method(), url, status: response.status(), answer };
    if (answer) troubles.push(...breaches({ ...exchange, sent: request.postDataJSON() }));
  });
  const tools = await page.context().newCDPSession(page);
  const urls = {};
  tools.on(
    "Network.requestWillBeSent",
    ({ requestId, request }) => (urls[requestId] = request.url),
  );
  tools.on("Network.eventSourceMessageReceived", ({ requestId, data }) => {
    const event = { url: urls[requestId], type: "text/event-stream", answer: JSON.parse(data) };
    troubles.push(...breaches({ method: "GET", ...event }));
  });
  await tools.send("Network.enable");
}

// A test that gets `open(server, route, options of the browser)`. It fails if a page throws, breaks
// its content security policy, asks another host for anything, or gets an answer that the OpenAPI
// document does not describe.
export function journey(name, steps, { seconds = 120 } = {}) {
  test(name, { timeout: seconds * 1000 }, async () => {
    const pages = [];
    const troubles = [];
    async function open({ url, login, mayAsk = url }, route = "", options = {}) {
      const page = await browser.newPage({
        viewport: { width: 1360, height: 860 },
        locale: "en-GB",
        timezoneId: "Asia/Shanghai",
        extraHTTPHeaders: login,
        ...options,
      });
      pages.push(page);
      page.setDefaultTimeout(20_000);
      page.on("pageerror", (error) => troubles.push(error.stack));
      page.on(
        "console",
        (line) => /Content.Security.Policy/i.test(line.text()) && troubles.push(line.text()),
      );
      page.on(
        "request",
        (request) =>
          [url, mayAsk].some((own) => request.url().includes(own)) || troubles.push(request.url()),
      );
      await watchApi(page, troubles);
      await page.goto(route.startsWith("#") ? url + route : `${url}#/${route}`);
      await page.locator("h1").waitFor();
      return page;
    }
    try {
      await steps(open);
    } catch (error) {
      const shown = await pages.at(-1)?.innerText("body");
      throw new Error(
        `${error.message}\n${troubles.join("\n")}\nThe page shows:\n${shown?.replace(/\s+/g, " ").slice(0, 1500)}`,
        { cause: error },
      );
    } finally {
      await Promise.all(pages.map((page) => page.context().close()));
    }
    assert.deepEqual([...new Set(troubles)], []);
  });
}

export const sees = (within, text) =>
  within.getByText(text).filter({ visible: true }).first().waitFor();

export const misses = (within, text) =>
  within.getByText(text).first().waitFor({ state: "detached" });

// The rows that have each of the texts as a cell.
export function row(within, ...cells) {
  const page = within.page?.() ?? within;
  return cells.reduce(
    (rows, name) => rows.filter({ has: page.getByRole("cell", { name, exact: true }) }),
    within.locator("tbody tr"),
  );
}

export const card = (page, name) =>
  page.locator("section", { has: page.getByRole("heading", { name, exact: true }) });

export const tile = (page, name) => page.locator(`.tiles dt:text-is("${name}") + dd`);

export const press = (within, name) => within.getByRole("button", { name, exact: true }).click();

export const follow = (within, name) =>
  within.getByRole("link", { name, exact: true }).first().click();

// Goes to a route without loading the page again.
export async function visit(page, route) {
  await page.evaluate(
    (hash) =>
      new Promise((done) => {
        if (location.hash === hash) return done();
        addEventListener("hashchange", done, { once: true });
        location.hash = hash;
      }),
    `#/${route}`,
  );
  await page.locator("main:not([aria-busy])").waitFor();
}

// Sets controls by their labels.
export async function fill(within, values) {
  for (const [label, value] of Object.entries(values)) {
    const control = within
      .getByLabel(label, { exact: true })
      .and(within.locator("input, select, textarea"));
    if (typeof value === "boolean") await control.setChecked(value);
    else if (await control.evaluate((node) => node.tagName === "SELECT"))
      await control.selectOption(value);
    else await control.fill(value);
  }
}

export async function downloadOf(page, start) {
  const [download] = await Promise.all([page.waitForEvent("download"), start()]);
  return readFileSync(await download.path(), "utf8");
}

export const dialog = (page) => page.getByRole("dialog");

// Fills in the open dialog, submits it, and waits until it has closed.
export async function submit(page, button, values = {}) {
  await fill(dialog(page), values);
  await press(dialog(page), button);
  await dialog(page).waitFor({ state: "detached" });
}

// The events of the file that a message's life is exported as.
export async function exportedTrace(page) {
  const [file] = await Promise.all([
    page.waitForEvent("download"),
    follow(page, "Export as a trace"),
  ]);
  assert.match(file.suggestedFilename(), /\.trace\.json$/);
  return JSON.parse(readFileSync(await file.path(), "utf8")).traceEvents;
}
