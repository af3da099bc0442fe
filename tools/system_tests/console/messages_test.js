// Finding, browsing and following messages, and one message's page.
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  card,
  dialog,
  downloadOf,
  exportedTrace,
  fill,
  follow,
  journey,
  press,
  row,
  sees,
  submit,
  visit,
} from "./browser.js";
import { until } from "./cluster.js";
import { inspectInAllLooks } from "./inspection.js";
import { openShop, order } from "./shop.js";

const { cluster, broker, client, server, orders, topicWith } = await openShop(3);
const routeOf = ({ topic, queue, offset }) => `messages/broker-a/${topic}/${queue}/${offset}`;
const places = (page) => page.locator("tbody td.dim").allInnerTexts();

journey("row 17: the one search box takes ids, a key, a place and a time", async (open) => {
  const page = await open(server, "messages");
  const search = async (q, topic, as, place) => {
    await page.getByRole("searchbox").fill(q);
    await fill(page, { "Topic (optional)": topic });
    await press(page, "Search");
    await sees(page, `found by ${as}`);
    await row(page, place).waitFor();
  };
  await search(orders[10].offsetId, "", "offsetId", "broker-a/0@5");
  await search(` ${orders[12].id} `, "", "id", "broker-a/0@6");
  await search("order-15", "", "key", "broker-a/1@7");
  await search("Orders/1@8", "", "place", "broker-a/1@8");
  await search("2020-01-01T00:00:00Z", "Orders", "time", "broker-a/0@0");
  await topicWith("Same", 70, () => ["same", { KEYS: "same" }]);
  await page.getByRole("searchbox").fill("same");
  await fill(page, { "Topic (optional)": "Same" });
  await until(
    async () => (await press(page, "Search"), page.getByText("There may be more").count()),
  );
  await page.getByRole("searchbox").fill("no-such-key");
  await press(page, "Search");
  await sees(page, "Nothing matches.");
});

journey("row 17: a time without a topic finds what all topics have stored since", async (open) => {
  await Promise.all([topicWith("North", 2), topicWith("South", 2)]);
  const since = Date.now() + 1;
  for (const [i, topic] of ["South", "North", "South"].entries()) {
    const sent = Date.now();
    await until(() => Date.now() > sent + 1);
    await client.send(topic, `later ${i}`, { queue: i % 2 });
  }
  const page = await open(server, "messages");
  const search = async (time) => {
    await page.getByRole("searchbox").fill(new Date(time).toISOString());
    await press(page, "Search");
  };
  await search(since);
  await sees(page, "3 found by time");
  assert.deepEqual(await page.locator("tbody code").allInnerTexts(), [
    "later 0",
    "later 1",
    "later 2",
  ]);
  await row(page, "North", "later 1").waitFor();
  await search(0);
  await sees(page, "50 found by time");
  await search(since + 3600e3);
  await sees(page, "Nothing has been stored since then.");
});

journey("row 18: browsing shows each message once, and filters", async (open) => {
  const page = await open(server, "topics/Orders/messages");
  const seen = [];
  for (;;) {
    await until(async () => (await places(page)).some((place) => !seen.includes(place)));
    seen.push(...(await places(page)));
    if (seen.length >= 200) break;
    await follow(page, "Next");
  }
  assert.deepEqual(
    seen.sort(),
    orders.map(({ queue, offset }) => `broker-a/${queue}@${offset}`).sort(),
  );
  await fill(page, { "Filter by": "sql", Filter: "price = 3", Order: "oldest" });
  await press(page, "Show");
  await sees(page, "20 of 200 scanned");
  await sees(page.locator("tbody tr").first(), "order-3");
  await fill(page, { Filter: "price =" });
  await press(page, "Show");
  await sees(page.getByRole("alert"), "bad_request");
});

test("row 18: pages of any size have each of 10,000 messages once, from both ends", async () => {
  await client.createTopic("Many", 5);
  await client.sendMany("Many", 10_000, undefined, 5);
  for (const from of ["oldest", "newest"]) {
    const seen = [];
    for (let cursor = "", limit = 1; cursor !== null; limit = ((limit * 37 + 11) % 499) + 1) {
      const page = await server.api(
        `topics/Many/messages?${new URLSearchParams({ from, cursor, limit })}`,
      );
      seen.push(...page.items.map(({ text }) => text));
      cursor = page.next;
    }
    assert.deepEqual([seen.length, new Set(seen).size], [10_000, 10_000]);
  }
});

journey("row 19: the live tail shows no more a second than is chosen", async (open) => {
  await topicWith("Capped", 0);
  const page = await open(server, "topics/Capped/tail");
  await fill(page, { "Shown at most": "2" });
  const opened = page.waitForResponse(/tail\?rate=2$/);
  await press(page, "Show");
  await opened;
  await sees(page, "0 scanned");
  const sizes = [];
  const tools = await page.context().newCDPSession(page);
  tools.on("Network.eventSourceMessageReceived", ({ data }) =>
    sizes.push(JSON.parse(data).items?.length ?? 0),
  );
  await tools.send("Network.enable");
  await client.sendMany("Capped", 200);
  await sees(page, "200 matched");
  await until(() => sizes.includes(1));
  assert.equal(Math.max(...sizes), 1);
});

journey("row 20: a body is MessagePack", async (open) => {
  const packed = "83a26964cf0020000000000001a16e95ffd1ff00c0c3cb3ff8000000000000a162c4020102";
  const [message] = await topicWith("Packed", 1, () => [Buffer.from(packed, "hex")]);
  const page = await open(server, routeOf(message));
  await fill(page, { "Show as": "msgpack" });
  const shown = async () =>
    (await card(page, "Body").locator("pre").textContent()).replace(/\s+/g, " ");
  await until(async () => (await shown()).startsWith("{"));
  assert.equal(
    await shown(),
    '{ "id": 9007199254740993, "n": [ -1, -256, null, true, 1.5 ], "b": <01 02> }',
  );
});

journey(
  "row 19: the live tail follows two topics with a filter, pauses, and bears a flood",
  async (open) => {
    await Promise.all([topicWith("Left", 0), topicWith("Right", 0)]);
    const page = await open(server, "topics/Left/tail?filter=refunded&also=Right");
    await sees(page, "0 scanned, 0 matched");
    await client.sendMany("Left", 4, order);
    await client.send("Right", "from the right", { TAGS: "refunded" });
    await sees(page, "5 scanned, 2 matched");
    await row(page, "Left", "order-0").waitFor();
    await row(page, "Right", "from the right").waitFor();
    await press(page, "Pause");
    await client.send("Right", "meanwhile", { TAGS: "refunded" });
    await sees(page, "6 scanned, 3 matched");
    assert.equal(await row(page, "meanwhile").count(), 0);
    await press(page, "Resume");
    await row(page, "meanwhile").waitFor();
    await client.sendMany("Left", 4000, order);
    await row(page, "order-3996").waitFor();
    assert.ok((await page.locator("tbody tr").count()) <= 100);
    await fill(page, { "Filter by": "sql", Filter: "price >" });
    await press(page, "Show");
    await sees(page.getByRole("alert"), "bad_request");
  },
);

journey(
  "row 20: a body is JSON, text, hex, base64 or protobuf, and a cut one is marked",
  async (open) => {
    const long = "long ".repeat(300_000);
    const [binary, big] = await topicWith("Bodies", 2, (i) => [
      i ? long : Buffer.from("08960112026869", "hex"),
    ]);
    const page = await open(server, routeOf(orders[1]));
    const shows = (text) =>
      until(async () => (await card(page, "Body").locator("pre").textContent()).includes(text));
    await shows('{\n  "order": 1,\n  "customer": 9007199254740993,');
    await fill(page, { "Show as": "text" });
    await shows(order(1)[0]);
    await visit(page, routeOf(binary));
    await shows("000000  08 96 01 12 02 68 69");
    await fill(page, { "Show as": "base64" });
    await shows("CJYBEgJoaQ==");
    await fill(page, { "Show as": "protobuf" });
    await shows('1: 150\n2: "hi"');
    await visit(page, routeOf(big));
    await sees(page, "Cut: 64 KiB of 1.4 MiB are shown.");
    assert.ok(
      (await downloadOf(page, () => page.getByRole("link", { name: "Download" }).click())) === long,
    );
  },
);

journey("row 21: system properties are explained", async (open) => {
  const page = await open(server, routeOf(orders[1]));
  await row(page, "UNIQ_KEY", orders[1].id, "The id that its producer gave it").waitFor();
});

journey(
  "row 22: a message shows where each group stands, is copied, and is handed to a member",
  async (open) => {
    await topicWith("Copies", 0);
    const page = await open(server, routeOf(orders[50]));
    await row(page, "billing", "Waiting").waitFor();
    await row(page, "shipping", "Consumed").waitFor();
    const consumer = cluster.run(
      "push_consumer",
      "--namesrv",
      cluster.nameServer,
      "--topic",
      "Copies",
      "--group",
      "archive",
    );
    await press(page, "Copy to a topic");
    await submit(page, "Send", { Topic: "Copies" });
    const deliveries = () => consumer.output().split(order(50)[0]).length - 1;
    await until(() => deliveries() === 1);
    await until(async () => (await server.api("groups/archive")).members === 1);
    await visit(page, "topics/Copies/messages");
    await row(page, "order-50").getByRole("link").click();
    await press(row(page, "archive"), "Consume directly");
    await submit(page, "Send");
    await sees(page, "CR_SUCCESS");
    assert.equal(deliveries(), 2);
  },
);

journey("row 23: messages are exported beyond a page, as lines of JSON or as CSV", async (open) => {
  await topicWith("Exported", 600, (i) => [
    i ? `${i}` : "0".repeat(5000),
    { TAGS: i === 7 ? "odd" : "usual", KEYS: i === 7 ? '=1+"2"' : "k" },
  ]);
  const page = await open(server, "topics/Exported/messages");
  await press(page, "Export");
  await inspectInAllLooks(page, "export");
  const lines = (await downloadOf(page, () => submit(page, "Export"))).trim().split("\n");
  const bodies = new Set(lines.map((line) => JSON.parse(line).text));
  assert.deepEqual([lines.length, bodies.size, bodies.has("0".repeat(5000))], [600, 600, true]);
  await visit(page, "topics/Exported/messages?filter=odd");
  await press(page, "Export");
  const [head, line, end] = (
    await downloadOf(page, () => submit(page, "Export", { Format: "csv" }))
  ).split("\r\n");
  assert.match(head, /^\ufeff"stored","place","id","tag","keys",/);
  assert.ok(line.includes(`,"odd","'=1+""2""",`) && end === "", line);
});

journey("row 24: a message says why a filter does not match it", async (open) => {
  const page = await open(server, routeOf(orders[3]));
  await fill(page, { "Filter by": "sql", Filter: "price > 5" });
  await press(page, "Explain the filter");
  await sees(card(page, "Would a filter match?").locator(".notice.info"), "price = 3");
  await follow(row(page, "shipping"), "Explain the filter");
  await card(page, "Would a filter match?").locator(".notice.good").waitFor();
});

journey("row 38: a message's life goes from its producer to the dead letter", async (open) => {
  await topicWith("Traced", 0);
  await cluster.run(
    "traced_producer",
    "--namesrv",
    cluster.nameServer,
    "--topic",
    "Traced",
    "--group",
    "checkout",
  ).ended;
  const [sent] = (await server.api("topics/Traced/messages")).items;
  await client.commit("billing", "Traced", sent.queue, 1);
  await client.traceConsumption("billing", sent, 250, false);
  await client.giveUp("billing", sent);
  await until(async () =>
    (await server.api(`messages/${sent.place}/life`)).events.some(({ kind }) => kind === "dead"),
  );
  const page = await open(server, routeOf(sent));
  await row(page, "Sent", "checkout").waitFor();
  await row(page, "Failed", "250 ms", "billing").waitFor();
  assert.deepEqual(await card(page, "Trace").locator("td:first-child").allInnerTexts(), [
    "Sent",
    "Network",
    "Stored",
    "Response",
    "In the queue",
    "Failed",
    "Sent back for retry",
    "Dead letter",
  ]);
  await sees(card(page, "Details"), /Synced|Written/);

  const { spans, groups } = await server.api(`messages/${sent.place}/life`);
  const way = spans.filter(({ kind }) => kind !== "answer");
  assert.equal(
    way.reduce((sum, { ms }) => sum + ms, 250),
    groups[0].ms,
  );
  // Row 39.
  const slices = await exportedTrace(page);
  const { ts, dur, ph } = slices.find(({ name }) => name === "Failed");
  assert.deepEqual([ph, ts, dur], ["X", 1000 * (way[0].ms + way[1].ms), 250_000]);
  await card(page, "Trace").getByRole("link").last().click();
  await page.getByRole("heading", { name: "%DLQ%billing" }).waitFor();
});

journey("markup in keys, tags, bodies, properties and client ids stays text", async (open) => {
  const markup = `"><img/src=x><b>bold</b></td>{0}$&`;
  const [message] = await topicWith("Markup", 1, () => [
    markup,
    { TAGS: markup, KEYS: markup, [markup]: markup, constructor: "c" },
  ]);
  await (await cluster.client(broker.address)).join("marked", markup, "Markup", markup, [0, 1]);
  await client.commit("marked", "Markup", 0, 0);
  await until(async () => (await server.api("groups/marked")).queueList[0].owner);
  const page = await open(server);
  const encoded = encodeURIComponent(markup);
  for (const route of [
    "topics/Markup/messages",
    routeOf(message),
    `messages?q=${encoded}`,
    "groups/marked",
    `groups/marked/members?member=${encoded}`,
    "brokers/broker-a/producers",
    `topics/${encoded}`,
  ]) {
    await visit(page, route);
    await sees(page.getByRole("main"), markup);
    assert.equal(await page.locator("img, b:text-is('bold')").count(), 0, route);
  }
  await visit(page, "topics/Markup/tail");
  await sees(page, "0 scanned");
  await client.send("Markup", markup);
  await row(page, markup).waitFor();
});

journey("a search in bodies shows its progress, pauses, and goes on", async (open) => {
  // The search must not reach the needle in its first two parts of 20,000 messages. One queue
  // ensures that, because messages of the same millisecond have no order across queues.
  await topicWith("Haystack", 40_100, (i) => [i === 5 ? "a Needle" : "hay", { queue: 0 }]);
  const page = await open(server, "messages?q=needle&topic=Haystack");
  let resolve;
  const paused = new Promise((done) => (resolve = done));
  await page.route(/cursor=/, async (route) => (await paused, route.continue()));
  await follow(page, "Search the bodies of Haystack");
  await sees(page, /^Searched [\d,]+ of 40,100 messages$/);
  await press(page, "Pause");
  resolve();
  await page.getByRole("button", { name: "Resume" }).waitFor();
  await sees(page, "Nothing found so far.");
  await inspectInAllLooks(page, "body_search");
  await press(page, "Resume");
  await row(page, "a Needle").waitFor();
  await sees(page, "1 of 40,100 scanned");
});
