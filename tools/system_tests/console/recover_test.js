// The Recover page: a skipped backlog, a deleted topic and a purge are taken back (CONSOLE-110).
import assert from "node:assert/strict";
import { dialog, fill, follow, journey, press, row, sees, submit } from "./browser.js";
import { until } from "./cluster.js";
import { inspect } from "./inspection.js";
import { openShop } from "./shop.js";

const { cluster, client, server, topicWith } = await openShop(13);

journey("a reset of offsets is undone", async (open) => {
  const queues = [{ topic: "Orders", broker: "broker-a", queue: 0, to: "100" }];
  assert.ok((await server.api("groups/billing/offsets", "PUT", { queues })).ok);
  const page = await open(server);
  await follow(page, "Recover");
  await press(row(page, /^Offsets of consumer group billing/), "Undo");
  await submit(page, "Undo");
  await row(page, /^Offsets of consumer group billing/, "Undone").waitFor();
  assert.equal(await client.committed("billing", "Orders", 0), "10");
});

journey("an undo shows the queues that it moves, and restores them all", async (open) => {
  const page = await open(server, "groups/billing");
  await press(page, "Reset offsets");
  await submit(page, "Reset offsets", { "Move to": "latest" });
  await follow(page, "Recover");
  await press(page.locator("tbody tr").first(), "Undo");
  await sees(dialog(page), "180 messages are consumed again, 0 are skipped.");
  await submit(page, "Undo");
  for (const queue of [0, 1])
    assert.equal(await client.committed("billing", "Orders", queue), "10");

  // The undo is a change of its own.
  await page.locator("tbody tr").nth(1).getByText("Undone").waitFor();
  await press(page.locator("tbody tr").first(), "Undo");
  await sees(dialog(page), "0 messages are consumed again, 180 are skipped.");
});

journey("the list has a pager and a filter", async (open) => {
  const page = await open(server, "recover");
  await sees(page, "1–4 of 4");
  await fill(page, { Filter: (await server.api("recoverable")).items[0].id });
  await sees(page, "1–1 of 1");
});

journey("a deleted topic comes back with its messages and offsets", async (open) => {
  assert.ok((await server.api("topics/Orders", "DELETE")).ok);
  const page = await open(server, "recover");
  const deleted = row(page, /^Deleted topic Orders/, "200", "Can be recovered");
  await deleted.waitFor();
  await inspect(page, "recover");
  await press(deleted, "Recover");
  await submit(page, "Recover", { "Messages of ordered topics may come after newer ones": true });
  await row(page, /^Deleted topic Orders/, "Recovered").waitFor();
  await until(async () => (await server.api("topics/Orders")).messages === 200);
  await until(async () => (await server.api("groups/billing")).lag === 180);
});

journey("a purge is given up only with its id, and only by an admin", async (open) => {
  await topicWith("Drafts", 4, (i) => [`draft ${i}`, {}]);
  assert.ok((await server.api("topics/Drafts/messages", "DELETE")).ok);
  const [{ id }] = (await server.api("recoverable")).items;
  const readOnly = await cluster.startConsole("--read-only");
  for (const [path, method] of [["recoverable"], [`recoverable/broker-a/${id}`, "DELETE"]])
    assert.equal((await readOnly.api(path, method)).error.code, "forbidden");

  const page = await open(server, "recover", { locale: "zh-CN" });
  await press(row(page, /^已清空的主题 Drafts/), "放弃");
  await sees(dialog(page), "它的 4 条消息将无法再恢复。");
  assert.ok(await dialog(page).getByRole("button", { name: "放弃" }).last().isDisabled());
  await submit(page, "放弃", { "输入 ID 以确认": id });
  await row(page, /^已清空的主题 Drafts/, "已放弃").waitFor();
  const again = await server.api("recoverable/broker-a/none", "POST", {});
  assert.equal(again.error.code, "not_found");
});
