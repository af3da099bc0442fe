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
  await sees(dialog(page), "Its 200 messages are lost.");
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
    await sees(page, "1–1 of 1");
    const { user, action, subject } = JSON.parse(
      await downloadOf(page, () => press(page, "Export")),
    );
    assert.deepEqual([user, action, subject], ["local", "message.send", "Pasted"]);
  },
);

journey("row 49: a reload keeps filter, order, tab and time span", async (open) => {
  const page = await open(server, "topics");
  await fill(page, { Show: "all", Filter: "billing" });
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

journey("row 12: of 10,000 topics one page is shown, and the filter finds any", async (open) => {
  await client.createTopics(Array.from({ length: 10_000 }, (_, i) => `bulk-${i}`));
  const page = await open(server, "topics?q=bulk-");
  await sees(page, "1–50 of 10,000");
  await follow(page, "Next");
  await sees(page, "51–100 of 10,000");
  assert.equal(await page.locator("tbody tr").count(), 50);
  await page.getByRole("searchbox").fill("BULK-9999");
  await row(page, "bulk-9999").waitFor();
  await page.getByRole("searchbox").fill("DLQ");
  await sees(page, "Nothing matches.");
  await fill(page, { Show: "dlq" });
  await row(page, "%DLQ%billing").waitFor();
});
