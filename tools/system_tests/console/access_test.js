// Who gets in, who may change things, and the Console inside of mqstandalone.
import assert from "node:assert/strict";
import { once } from "node:events";
import { chmodSync, copyFileSync, readdirSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { Validator } from "@seriousme/openapi-schema-validator";
import {
  dialog,
  fill,
  follow,
  journey,
  misses,
  press,
  row,
  sees,
  submit,
  visit,
} from "./browser.js";
import { until } from "./cluster.js";
import { breaches } from "./contract.js";
import { inspect, LOOKS } from "./inspection.js";
import { openShop } from "./shop.js";

const { cluster, client, server } = await openShop(6);
const users = join(cluster.directory, "users");
for (const [name, role] of [
  ["ann", "operator"],
  ["vic", "viewer"],
  ["ada", "admin"],
]) {
  const adding = cluster.run("mqconsole", "--users", users, "--add-user", name, "--role", role);
  adding.stdin.end(`${name}'s password\n`);
  assert.deepEqual(await adding.ended, [0, null], adding.output());
}
const guarded = await cluster.startConsole("--users", users);

test("twelve first calls at once with the right password are all answered", async () => {
  const headers = { Authorization: `Basic ${btoa("vic:vic's password")}` };
  const call = async () => (await fetch(`${guarded.url}api/v1/topics`, { headers })).status;
  assert.deepEqual(await Promise.all(Array.from({ length: 12 }, call)), Array(12).fill(200));
});

test("the users file and the token's hash can be read by their owner alone", async () => {
  await cluster.startConsole("--login");
  const token = await until(() =>
    readdirSync(cluster.directory, { recursive: true }).find((name) => name.endsWith("/token")),
  );
  for (const file of [users, join(cluster.directory, token)])
    assert.equal((statSync(file).mode & 0o777).toString(8), "600", file);
});

// CONSOLE-19.
test("a Console on all addresses prints a URL on loopback", async () => {
  const port = cluster.nextPort();
  const child = cluster.run("mqconsole", "-n", cluster.nameServer, "-l", `0.0.0.0:${port}`);
  await cluster.ready(child, () => child.output().includes("boot success"));
  await child.end();
  assert.match(child.output(), new RegExp(`boot success, http://127.0.0.1:${port}/`));
});

test("the start warns of a file of masks that has none", async () => {
  const warned = await cluster.startConsole("--masks", cluster.file("no-masks", "# none\n"));
  assert.match(warned.process.output(), /no-masks has no mask/);
});

test("the start warns of a users file that all may read", async () => {
  const readable = join(cluster.directory, "readable");
  copyFileSync(users, readable);
  chmodSync(readable, 0o644);
  const warned = await cluster.startConsole("--users", readable);
  assert.match(warned.process.output(), /chmod o-r .*readable/);
  assert.doesNotMatch(guarded.process.output(), /chmod/);
});

async function logIn(page, name, password = `${name}'s password`) {
  await fill(page, { User: name, Password: password });
  await press(page, "Log in");
}

// The buttons and settings' fields on all pages that have changing ones for an operator.
async function controls(page) {
  const found = new Set();
  for (const route of [
    "brokers/broker-a",
    "topics",
    "topics/Orders",
    "groups",
    "groups/billing/dead",
    "messages",
    "messages/broker-a/Orders/0/0",
    "settings",
    "settings/kv",
    "groups/billing/settings",
    "alerts",
    "audit",
  ]) {
    await visit(page, route);
    for (const text of await page.locator("main :is(button, td select, td input)").allInnerTexts())
      found.add(text);
  }
  return [...found].sort();
}
const HARMLESS = ["Explain the filter", "Export", "Refresh", "Search", "Show"];

const statusOfDeletion = (page) =>
  page.evaluate(
    async () =>
      (
        await fetch("api/v1/topics/Orders", {
          method: "DELETE",
          headers: { "X-Requested-With": (await (await fetch("api/v1/session")).json()).csrfToken },
        })
      ).status,
  );

journey(
  "row 40: a login leads to the page that was asked for, and ends with Log out",
  async (open) => {
    const page = await open(guarded, "groups/billing");
    await logIn(page, "ann", "wrong");
    await page.getByRole("alert").waitFor();
    await logIn(page, "ann");
    await sees(page, "Why it lags");
    await press(page, "Edit");
    await submit(page, "Save", { retryMaxTimes: "5" });
    await follow(page, "Audit");
    await sees(page.locator("tbody tr", { hasText: "ann" }), /^retryMaxTimes\s*5$/);
    await press(page, "Log out");
    await page.getByLabel("Password").waitFor();
    assert.equal(await page.getByLabel("Password").inputValue(), "");
  },
);

journey(
  "row 40: an operator sends and edits; only an admin deletes and changes settings",
  async (open) => {
    const [operator, admin] = [await open(guarded), await open(guarded)];
    await logIn(operator, "ann");
    await logIn(admin, "ada");
    for (const page of [operator, admin]) await sees(page, "Needs attention");
    const [few, all] = [await controls(operator), await controls(admin)];
    assert.ok(few.includes("Send a message") && few.includes("Edit"));
    assert.deepEqual([few.includes("Delete"), all.includes("Delete")], [false, true]);
    assert.equal(await statusOfDeletion(operator), 403);
    for (const page of [operator, admin]) await visit(page, "settings");
    assert.equal(await operator.getByLabel("flushDiskType").count(), 0);
    await admin.getByLabel("flushDiskType").waitFor();
  },
);

journey(
  "row 44: a change needs the session's token, and wrong logins are slowed down",
  async (open) => {
    const page = await open(await cluster.startConsole("--users", users));
    await logIn(page, "ada");
    await sees(page, "Needs attention");
    const refusal = await page.evaluate(async () => {
      const request = { method: "DELETE", headers: { "X-Requested-With": "any" } };
      return (await (await fetch("api/v1/topics/Orders", request)).json()).error.cause;
    });
    assert.match(refusal, /csrfToken/);
    await press(page, "Log out");
    for (let i = 0; i < 6; ++i) {
      const answered = page.waitForResponse((response) => response.request().method() === "POST");
      await logIn(page, "ada", `guess ${i}`);
      await answered;
    }
    await sees(page.getByRole("alert"), "too many wrong logins");
  },
);

test("row 46: the API's document is OpenAPI 3.1, and an answer that differs from it is noticed", async () => {
  const document = await server.api("openapi.json");
  assert.deepEqual(await new Validator().validate(document), { valid: true });
  assert.equal(document.openapi, "3.1.0");
  const answer = await server.api("topics/Orders");
  const faults = (changes) =>
    breaches({
      method: "GET",
      url: `${server.url}api/v1/topics/Orders`,
      answer: { ...answer, ...changes },
    }).join();
  assert.equal(faults({}), "");
  assert.match(faults({ queues: "2" }), /queues must be integer/);
  assert.match(faults({ perm: undefined }), /required property 'perm'/);
  assert.match(faults({ colour: "red" }), /additional.*colour/);
});

journey("row 40: a login that has ended brings the form back", async (open) => {
  const page = await open(guarded, "topics");
  await logIn(page, "ann");
  await row(page, "Orders").waitFor();
  await page.context().clearCookies();
  await logIn(page, "ann");
  await row(page, "Orders").waitFor();
});

journey("row 40: without users, the token that was printed lets in", async (open) => {
  const byToken = await cluster.startConsole("--login");
  const page = await open(byToken, "topics");
  await fill(page, { Token: byToken.process.output().match(/Token.*: (\S+)/)[1] });
  await press(page, "Log in");
  await row(page, "Orders").waitFor();
});

journey("row 51: axe finds nothing on the login page", async (open) => {
  for (const [look, options] of Object.entries(LOOKS))
    assert.deepEqual(await inspect(await open(guarded, "", options), `login-${look}`), []);
});

journey("row 41: a viewer and a read-only Console show no changing control", async (open) => {
  const viewer = await open(guarded);
  await logIn(viewer, "vic");
  for (const page of [viewer, await open(await cluster.startConsole("--read-only"))]) {
    await sees(page, "Read-only");
    assert.deepEqual(await controls(page), HARMLESS);
    assert.equal(await statusOfDeletion(page), 403);
  }
});

journey("row 41: an operator can put the changing controls away", async (open) => {
  const page = await open(server);
  assert.ok((await controls(page)).includes("Delete"));
  await press(page, "Options");
  await submit(page, "Close", { Mode: "look" });
  assert.deepEqual(await controls(page), HARMLESS);
  await page.keyboard.press("Control+k");
  await sees(dialog(page), "Overview");
  await misses(dialog(page), "New topic");
});

journey(
  "row 44: inline scripts are forbidden, and scripts can't read the login's cookie",
  async (open) => {
    const policy = (await fetch(guarded.url)).headers.get("content-security-policy");
    assert.match(policy, /default-src 'self'/);
    assert.doesNotMatch(policy, /unsafe/);
    const page = await open(guarded);
    await logIn(page, "ann");
    await sees(page, "Needs attention");
    const [{ httpOnly, sameSite }] = await page.context().cookies();
    assert.deepEqual([httpOnly, sameSite], [true, "Strict"]);
  },
);

journey("row 44: a page of another origin can't send a message", async (open) => {
  const site = createServer((_, answer) =>
    answer.setHeader("content-type", "text/html").end("<h1>Elsewhere</h1>"),
  );
  await once(site.listen(cluster.nextPort(), "127.0.0.1"), "listening");
  try {
    const page = await open({
      url: `http://127.0.0.1:${site.address().port}/`,
      mayAsk: server.url,
    });
    const target = `${server.url}api/v1/topics/Orders/messages`;
    await page.evaluate(async (target) => {
      const request = { method: "POST", body: '{"body":"forged"}' };
      await fetch(target, { ...request, mode: "no-cors" }).catch(() => {});
      await fetch(target, { ...request, headers: { "X-Requested-With": "x" } }).catch(() => {});
    }, target);
    assert.deepEqual(
      [await client.end("Orders", 0), await client.end("Orders", 1)],
      ["100", "100"],
    );
  } finally {
    site.close();
  }
});

journey("the link that mqstandalone prints shows the messages it has just sent", async (open) => {
  const [nameServer, broker, own] = [0, 1, 2].map(cluster.nextPort);
  const standalone = cluster.run(
    "mqstandalone",
    "--demo",
    20,
    "--namesrv-port",
    nameServer,
    "--broker-port",
    broker,
    "--console-port",
    own,
  );
  const link = () => standalone.output().match(/(http:\S+\/)#\/(\S+)/);
  await cluster.ready(standalone, link);
  await sees(await open({ url: link()[1] }, link()[2]), "20 of 20 scanned");
});

journey("an edit that was not applied ends with the login", async (open) => {
  const page = await open(guarded, "settings");
  await logIn(page, "ada");
  await fill(page, { fileReservedTime: "1" });
  await sees(page, "Changes: 1");
  await press(page, "Log out");
  await logIn(page, "ada");
  assert.notEqual(await page.getByLabel("fileReservedTime").inputValue(), "1");
});

journey("the login and the Users page tell the two kinds of users apart", async (open) => {
  const page = await open(guarded, "users");
  await sees(page, "The brokers' users, which clients sign with, cannot log in here.");
  await logIn(page, "ada");
  await sees(page, "They cannot log in to the Console");
});

journey("an admin's header is one line at 1280 px", async (open) => {
  const page = await open(guarded, "", { viewport: { width: 1280, height: 720 } });
  await logIn(page, "ada");
  await page.getByRole("button", { name: "Log out" }).waitFor();
  assert.ok((await page.getByRole("banner").boundingBox()).height < 60);
  const overflow = (tabs) => tabs.scrollWidth - tabs.clientWidth;
  assert.equal(await page.locator(".top .tabs").evaluate(overflow), 0);
});
