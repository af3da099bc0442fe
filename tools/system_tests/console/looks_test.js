// What holds for all pages: screen readers, themes, small screens, the keyboard, languages.
import assert from "node:assert/strict";
import { dialog, fill, follow, journey, press, row, sees, visit } from "./browser.js";
import { inspect, LOOKS } from "./inspection.js";
import { openShop } from "./shop.js";
import { PAGES as SOURCES } from "./sources.js";

const { client, server, orders } = await openShop(5);
await client.traceConsumption("shipping", orders[1], 40, true);
await server.api("config/brokers", "PATCH", { set: { fileReservedTime: "48" } });

const PAGES = {
  overview: "",
  brokers: "brokers",
  broker: "brokers/broker-a",
  status: "brokers/broker-a/status?q=disk",
  producers: "brokers/broker-a/producers",
  topics: "topics?kind=all",
  topic: "topics/Orders",
  browse: "topics/Orders/messages?by=sql&filter=price%3D3",
  tail: "topics/Orders/tail",
  groups: "groups",
  group: "groups/billing",
  members: "groups/shipping/members?member=10.0.0.8@shipping",
  dead: "groups/billing/dead",
  group_settings: "groups/billing/settings",
  messages: "messages",
  found: "messages?q=order-7",
  message: "messages/broker-a/Orders/1/0?filter=paid",
  settings: "settings",
  nameserver_settings: "settings/nameservers",
  sites: "sites",
  recover: "recover",
  audit: "audit",
  error: "topics/Ordres",
};

// Route, button, and a text that the dialog has in the end.
const DIALOGS = {
  new_topic: ["topics", "New topic", "Permission"],
  send: ["topics/Orders", "Send a message", "Body"],
  delete: ["topics/Orders", "Delete", "deleted"],
  edit_group: ["groups/billing", "Edit", "retryMaxTimes"],
  reset: ["groups/billing", "Reset offsets", "consumed again"],
  options: ["groups/billing", "Options", "Theme"],
  palette: ["groups/billing", /^Go to/, "Overview"],
};

for (const [look, options] of Object.entries(LOOKS)) {
  journey(`row 51: axe finds nothing on any page or dialog, ${look}`, async (open) => {
    const page = await open(server, "", options);
    const found = [];
    for (const [name, route] of Object.entries(PAGES)) {
      await visit(page, route);
      assert.equal(await page.getByRole("alert").count(), name === "error" ? 1 : 0, name);
      found.push(...(await inspect(page, `${name}-${look}`)));
    }
    for (const [name, [route, button, text]] of Object.entries(DIALOGS)) {
      await visit(page, route);
      await press(page, button);
      await sees(dialog(page), text);
      found.push(...(await inspect(page, `${name}-${look}`)));
      await page.keyboard.press("Escape");
    }
    assert.deepEqual(found, []);
  });
}

journey("the label of a notice keeps its distance from the text in a wide font", async (open) => {
  const page = await open(server, "groups/billing");
  const gap = await page
    .locator(".notice.warn")
    .first()
    .evaluate((notice) => {
      notice.style.fontFamily = "DejaVu Sans, Verdana";
      const label = document.createRange();
      label.selectNodeContents(notice.firstChild);
      return notice.lastChild.getBoundingClientRect().left - label.getBoundingClientRect().right;
    });
  assert.ok(gap >= 6, `${gap} px`);
});

journey("a narrow screen shows each tab, and a setting's whole field", async (open) => {
  const page = await open(server, "", LOOKS.narrow);
  for (const [route, selector] of [
    [PAGES.broker, "main .tabs a"],
    [PAGES.group, "main .tabs a"],
    [PAGES.settings, ".settings input"],
  ]) {
    await visit(page, route);
    const { x, width } = await page.locator(selector).last().boundingBox();
    assert.ok(x + width <= LOOKS.narrow.viewport.width, route);
  }
});

journey("row 47: the theme follows the system until one is chosen", async (open) => {
  const page = await open(server, "", LOOKS.dark);
  const isDark = () =>
    page.evaluate(() => getComputedStyle(document.body).backgroundColor.match(/\d+/)[0] < 50);
  assert.equal(await isDark(), true);
  await page.emulateMedia({ colorScheme: "light" });
  assert.equal(await isDark(), false);
  await press(page, "Options");
  await fill(dialog(page), { Theme: "dark" });
  await page.reload();
  await page.locator("h1").waitFor();
  assert.equal(await isDark(), true);
});

journey(
  "row 48: the keyboard alone finds a group, a topic and a message, and sends one",
  async (open) => {
    const page = await open(server);
    const keys = async (...all) => {
      for (const key of all) await page.keyboard.press(key);
    };
    const heading = (name) => page.getByRole("heading", { name, level: 1 }).waitFor();
    const palette = async (text) => {
      await keys("Control+k");
      await page.keyboard.type(text);
      await keys("Enter");
    };
    await keys("g", "g");
    await heading("Consumer groups");
    await keys("j", "j", "k", "Enter");
    await heading("billing");
    await keys("g", "t");
    await heading("Topics");
    await keys("/");
    await page.keyboard.type("jg t");
    await sees(page, "Nothing matches.");
    await palette("shipp");
    await heading("shipping");
    await palette("order-7");
    await row(page, "order-7").waitFor();
    await keys("?");
    await sees(dialog(page), "Next row");
    await keys("Escape");
    await palette("send a");
    await sees(dialog(page), "Copies");
    await page.keyboard.type("Orders");
    await keys("Tab", "Tab");
    await page.keyboard.type("by keys");
    await keys("Tab", "Enter");
    await sees(page, "Sent: 1");
  },
);

journey("row 50: a Chinese browser gets Chinese, and can choose English", async (open) => {
  const page = await open(server, "groups/billing", { locale: "zh-CN" });
  await sees(page, "堆积原因");
  await sees(page, /没有消费者连接，\d+ 条消息在等待。/);
  await sees(page, "排除原因后重发或忽略死信。");
  assert.equal(await page.getAttribute("html", "lang"), "zh");
  assert.deepEqual(await inspect(page, "group-chinese"), []);
  await press(page, "选项");
  await fill(dialog(page), { 语言: "en" });
  await sees(page, "Why it lags");
});

journey("row 50: errors and the sentences of answers are Chinese, too", async (open) => {
  const page = await open(server, "topics/Ordres", { locale: "zh-CN" });
  await sees(page.getByRole("alert"), "主题 Ordres 不存在");
  await sees(page.getByRole("alert"), "请在主题列表中查找。");
  await visit(page, "topics/Orders/messages?by=sql&filter=price%3E");
  await sees(page.getByRole("alert"), "第 7 个字符处: 条件不完整，缺少属性、数字或文本");
  await visit(page, "messages?q=Orders/0@999");
  await sees(page, /中没有消息 999.*其中有 0 到 \d+。/);
  await visit(page, "messages/broker-a/Orders/1/0");
  await sees(page, "该组的位点 100 已越过它。");
  assert.deepEqual(await inspect(page, "message-chinese"), []);
  await visit(page, "brokers/broker-a/status?q=保留");
  await sees(page, "消息保留的小时数");
  await visit(page, "settings?q=flushIntervalCommitLog");
  await fill(page, { flushIntervalCommitLog: "Sent by me" });
  await page.locator(".pending .primary").click();
  await dialog(page).locator(".primary").click();
  await sees(dialog(page).getByRole("alert"), "flushIntervalCommitLog=Sent by me: 不是整数");
});

journey("row 54: a page turns pale only when the next one is slow", async (open) => {
  const page = await open(server, "groups");
  await page.clock.install();
  await page.clock.pauseAt(Date.now() + 60_000);
  const look = () =>
    page.evaluate(() => [
      getComputedStyle(document.querySelector("main")).opacity,
      document.getAnimations().length,
    ]);
  let release;
  const released = new Promise((done) => (release = done));
  await page.route("**/api/v1/groups/billing", (request) =>
    released.then(() => request.continue()),
  );
  await follow(page, "billing");
  await page.locator("main[aria-busy]").waitFor();
  assert.deepEqual(await look(), ["1", 0]);
  await page.clock.runFor(400);
  assert.deepEqual(await look(), ["0.6", 0]);
  release();
  await sees(page, "Why it lags");
  assert.deepEqual(await look(), ["1", 0]);
});

journey("row 53: times are local, UTC or relative", async (open) => {
  const { stored } = await server.api("messages/broker-a/Orders/0/0");
  const printed = (ms) => new Date(ms).toISOString().slice(0, -1).replace("T", " ");
  const page = await open(server, "messages/broker-a/Orders/0/0");
  await sees(page, printed(stored + 8 * 3600e3));
  await press(page, "Options");
  await fill(dialog(page), { Time: "utc" });
  await sees(page, `${printed(stored)} UTC`);
  await fill(dialog(page), { Time: "relative" });
  await visit(page, "topics");
  await row(page, "Orders", / ago$/).waitFor();
});

journey("a dialog's table needs no scrolling on a narrow screen", async (open) => {
  const page = await open(server, "settings?q=storedByteLimits", LOOKS.narrow);
  await fill(page, { storedByteLimits: "Topic:Orders=20GiB,User:shop=100GiB" });
  await press(page, "Review");
  const overflow = (table) => table.scrollWidth - table.clientWidth;
  assert.equal(await dialog(page).locator(".scroll").evaluate(overflow), 0);
});

journey("the meanings of settings are Chinese, and the filter searches them", async (open) => {
  const page = await open(server, "settings?q=是否已被消费", { locale: "zh-CN" });
  await row(page, /^fileReservedTime CommitLog 文件/).waitFor();

  const { default: chinese } = await import(`${SOURCES}/zh_meanings.js`);
  const configs = await Promise.all(
    ["brokers", "nameservers"].map((of) => server.api(`config/${of}`)),
  );
  const english = configs.flatMap(({ keys }) =>
    keys.flatMap((key) => [key.meaning, key.unsupported]),
  );
  assert.deepEqual(Object.keys(chinese).sort(), [...new Set(english)].filter(Boolean).sort());
});
