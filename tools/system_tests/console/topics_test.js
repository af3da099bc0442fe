// Topics: the list, making, changing, deleting, sending.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import {
  card,
  dialog,
  downloadOf,
  fill,
  follow,
  journey,
  misses,
  press,
  row,
  sees,
  submit,
  tile,
  visit,
} from "./browser.js";
import { until } from "./cluster.js";
import { inspectInAllLooks } from "./inspection.js";
import { openShop } from "./shop.js";

const { client, server, topicWith } = await openShop(2);

journey("row 13: a topic is made, changed and deleted", async (open) => {
  const page = await open(server, "topics");
  await press(page, "New topic");
  await fill(dialog(page), { Name: "no spaces" });
  await press(dialog(page), "Create");
  await sees(dialog(page).getByRole("alert"), "no spaces");
  await submit(page, "Create", {
    Name: "Invoices",
    Type: "FIFO",
    "Read queues": "3",
    "Write queues": "3",
  });
  await row(page, "broker-a", "FIFO", "RW", "3").waitFor();
  await press(page, "Edit");
  await submit(page, "Save", { Permission: "R" });
  await row(page, "broker-a", "FIFO", "R", "3").waitFor();
  await press(page, "Delete");
  assert.ok(await dialog(page).getByRole("button", { name: "Delete" }).isDisabled());
  await submit(page, "Delete", { "Type the name to confirm": "Invoices" });
  await row(page, "Orders").waitFor();
  await misses(page.locator("tbody"), "Invoices");
});

journey("row 13: deleting says what is lost and who consumes it", async (open) => {
  const page = await open(server, "topics/Orders");
  await press(page, "Delete");
  await sees(dialog(page), "Its 200 messages are deleted. The Recover page has them");
  await sees(dialog(page), "billing, shipping");
});

journey("row 14: a topic shows its route, queues and groups", async (open) => {
  const page = await open(server, "topics/Orders");
  await row(page, "broker-a", "RW", "2").waitFor();
  await row(page, "billing", "180").waitFor();
  await follow(row(page, "broker-a", "1", "100"), "0");
  await row(page, "broker-a/1@0").waitFor();
  assert.equal(await row(page, "broker-a/0@0").count(), 0);
});

journey(
  "row 15: messages are sent with tag, keys and properties, and again as a template",
  async (open) => {
    await topicWith("Tests", 0);
    const page = await open(server, "topics/Tests/messages");
    await press(page, "Send a message");
    await submit(page, "Send", {
      Body: "héllo 世界",
      Tag: "try",
      Keys: "k1 k2",
      Properties: "a=3\nb = x=y",
      Copies: "3",
    });
    await sees(page, "3 of 3 scanned");
    await row(page, "try", "k1 k2", "héllo 世界").first().getByRole("link").click();
    await row(page, "a", "3").waitFor();
    await row(page, "b", "x=y").waitFor();
    await press(page, "Edit and send");
    await submit(page, "Send", { Tag: "again" });
    await visit(page, "topics/Tests/messages");
    await row(page, "again", "k1 k2", "héllo 世界").waitFor();
  },
);

journey("rows 26 and 27: timers, delays and open transactions are counted", async (open) => {
  await topicWith("Later", 0);
  const page = await open(server, "topics/Later");
  await press(page, "Send a message");
  await submit(page, "Send", { Body: "later", "Delay level": "16", Copies: "2" });
  await client.send("Later", "tomorrow", { TIMER_DELIVER_MS: Date.now() + 864e5 });
  await client.send("Later", "half", { sysFlag: 4, TRAN_MSG: true, PGROUP: "shop" });

  await follow(page.getByRole("banner"), "Messages");
  await row(page, "broker-a", "16", "2").waitFor();
  await row(page, "broker-a", "Later", "1").waitFor();
  await follow(card(page, "Open transactions"), "Messages");
  await row(page, "half").waitFor();
});

journey(
  "rows 42 and 45: a form's command does what the form would, and is in the audit",
  async (open) => {
    await topicWith("Pasted", 0);
    const page = await open(server, "topics/Pasted");
    const body = `it's "$HOME" \\ \`x\``;
    await press(page, "Send a message");
    await fill(dialog(page), { Body: body });
    await page.getByText("As a command").click();
    execFileSync("sh", ["-c", await dialog(page).locator("pre").innerText()], {
      stdio: "ignore",
      env: { PATH: process.env.PATH },
    });
    await press(page, "Cancel");
    await sees(tile(page, "Stored"), /^1$/);
    await follow(page.getByRole("main"), "Messages");
    await row(page, body).waitFor();
    await visit(page, "audit");
    await sees(page.locator("tbody tr").first(), "Pasted");
    await page.getByRole("searchbox").fill("Pasted");
    await sees(page, "1–2 of 2"); // The topic was created by another tool.
    const lines = (await downloadOf(page, () => press(page, "Export"))).trim().split("\n");
    assert.equal(lines.length, 2);
    const { user, subject } = lines
      .map((line) => JSON.parse(line))
      .find(({ action }) => action === "message.send");
    assert.deepEqual([user, subject], ["local", "Pasted"]);
  },
);

journey("row 49: a reload keeps filter, order, tab and time span", async (open) => {
  const page = await open(server, "topics");
  await fill(page, { Show: "all", Filter: "billing" });
  await page.locator('th a[href*="q=billing"]', { hasText: "Stored" }).waitFor();
  await follow(page, "Stored");
  await page.reload();
  await page.locator("th[aria-sort=descending]", { hasText: "Stored" }).waitFor();
  assert.equal(await page.getByRole("searchbox").inputValue(), "billing");
  await follow(page.locator("tbody tr").first(), "%DLQ%billing");
  await fill(page, { "Time span": "3600" });
  await page.reload();
  assert.equal(await page.getByLabel("Time span").inputValue(), "3600");
  await follow(page.getByRole("main"), "Messages");
  await page.reload();
  await sees(page, "3 of 3 scanned");
});

journey("an update keeps focus, typed text, selection and scroll", async (open) => {
  const page = await open(server, "topics?kind=all&sort=-messages", {
    viewport: { width: 900, height: 300 },
  });
  await topicWith("Rising", 1);
  const rising = row(page, "Rising").getByRole("link");
  await rising.focus();
  await rising.evaluate((link) => getSelection().selectAllChildren(link));
  await client.sendMany("Rising", 500);
  await sees(page.locator("tbody tr").first(), "Rising");
  assert.deepEqual(
    await page.evaluate(() => [document.activeElement.textContent, `${getSelection()}`]),
    ["Rising", "Rising"],
  );

  await visit(page, "topics/Rising/messages");
  await page.getByRole("searchbox").fill("half typed");
  await page.evaluate(() => scrollTo(0, 500));
  await client.send("Rising", "one more");
  await sees(tile(page, "Stored"), "502");
  assert.deepEqual(await page.evaluate(() => [document.activeElement.value, scrollY]), [
    "half typed",
    500,
  ]);
});

journey(
  "row 12: the list has type, permission, queues and for how long messages are kept",
  async (open) => {
    await server.api("config/brokers", "PATCH", { set: { fileReservedTime: "120" } });
    await row(await open(server, "topics"), "Orders", "UNSPECIFIED", "RW", "2", "5 d").waitFor();
  },
);

const bulk = (i) => `bulk-${`${i}`.padStart(4, "0")}`;
let made;
async function openBulk(open, query = "") {
  await (made ??= client.createTopics(Array.from({ length: 10_000 }, (_, i) => bulk(i))));
  const page = await open(server, `topics?q=bulk-${query}`);
  await sees(page, "of 10,000");
  return page;
}

// Waits until the topic is not only in the document, but on the screen and uncovered.
const showsTopic = (page, name) =>
  page.waitForFunction(
    (wanted) =>
      [...document.querySelectorAll("tbody a")].some((link) => {
        const { x, y, height } = link.getBoundingClientRect();
        return link.text === wanted && document.elementFromPoint(x + 2, y + height / 2) === link;
      }),
    name,
  );

journey("row 12: 10,000 topics scroll as one list, of which few rows are drawn", async (open) => {
  const page = await openBulk(open);
  await row(page, bulk(3)).hover();
  await page.mouse.wheel(0, 5000 * 32);
  await showsTopic(page, bulk(5000));
  await sees(page, "5,001–5,019 of 10,000");
  assert.ok((await page.locator("tbody tr").count()) < 50);
  assert.equal(await page.getByRole("table").getAttribute("aria-rowcount"), "10001");
  assert.equal(await row(page, bulk(5000)).getAttribute("aria-rowindex"), "5002");
  await inspectInAllLooks(page, "long_list");
  await page.waitForURL(/offset=5000/);
  await follow(page, bulk(5007));
  await page.getByRole("heading", { name: bulk(5007) }).waitFor();
  await page.goBack();
  await showsTopic(page, bulk(5000));
  await follow(page, "Next");
  await showsTopic(page, bulk(5037));

  await page.getByRole("searchbox").fill("BULK-99");
  await showsTopic(page, bulk(9900));
  await page.getByRole("searchbox").fill("DLQ");
  await sees(page, "Nothing matches.");
  await fill(page, { Show: "dlq" });
  await row(page, "%DLQ%billing").waitFor();
  await visit(page, "topics?q=bulk-&offset=20000");
  await showsTopic(page, bulk(9999));
});

journey(
  "row 12: the keyboard goes through 10,000 topics, row by row or to the end",
  async (open) => {
    const page = await openBulk(open, "&offset=30");
    const hasFocus = (name) => page.locator(`a:focus:text-is("${name}")`).waitFor();
    for (let i = 30; i < 90; ++i) {
      await row(page, bulk(i)).waitFor();
      await page.keyboard.press(i < 60 ? "j" : "Tab");
      await hasFocus(bulk(i));
    }
    await showsTopic(page, bulk(89));
    await page.keyboard.press("End");
    await showsTopic(page, bulk(9999));
    await sees(page, "9,982–10,000 of 10,000");
    await page.locator(".long:focus").waitFor();
    await page.keyboard.press("j");
    await hasFocus(bulk(9981));
    await page.keyboard.press("Home");
    await showsTopic(page, bulk(0));
  },
);

journey("an edited dead letter goes to its topic with all its properties", async (open) => {
  const properties = { REGION: "eu", note: "one\ntwo=2", __SHARDINGKEY: "user-1" };
  const [sent] = await topicWith("Edited", 1, () => ["old", properties]);
  await client.createGroup("editor");
  await client.giveUp("editor", sent);
  await until(async () => (await server.api("groups/editor")).deadLetters === 1);
  const page = await open(server, "messages/broker-a/%25DLQ%25editor/0/0");
  await press(page, "Copy to a topic");
  assert.equal(await dialog(page).getByLabel("Topic").inputValue(), "Edited");
  await press(dialog(page), "Cancel");

  await press(page, "Edit and send");
  const lines = await dialog(page).getByLabel("Properties").inputValue();
  await submit(page, "Send", { Body: "new", Properties: `${lines}\nadded=1` });

  const { items } = await server.api("topics/Edited/messages?body=new");
  assert.partialDeepStrictEqual(items[0].properties, { ...properties, added: "1" });
});
