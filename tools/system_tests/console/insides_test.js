// The store, alerts, several clusters, keys and values, masks, timers and transactions.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import {
  card,
  dialog,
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

const GET_KV_CONFIG = 101;
const CHECK_TRANSACTION_STATE = 39;
const END_TRANSACTION = 37;
const { cluster, broker, client, server, orders, topicWith } = await openShop(8);
const positionOf = ({ offsetId }) => BigInt(`0x${offsetId.slice(16)}`);

journey("a broker shows its bytes on disk by topic", async (open) => {
  const page = await open(server, "brokers/broker-a");
  await follow(page, "Disk");
  await sees(row(card(page, "Bytes on disk by topic"), "Orders"), /\d KiB\s*\d+ %/);
  await sees(card(page, "Free space"), /At the present rate.*The oldest log file/);
  await inspectInAllLooks(page, "disk");
});

journey(
  "row 8: the store has its files, and a unit leads to its record, field by field",
  async (open) => {
    const page = await open(server, "brokers/broker-a");
    await follow(page, "Store");
    await sees(tile(page, "Not synced"), "0 B");
    await row(card(page, "Files of CommitLog"), "00000000000000000000", "64 MiB").waitFor();
    await fill(page, { Topic: "Orders", Queue: "1", Offset: "3" });
    await press(page, "Show");
    await sees(card(page, "Files of ConsumeQueue"), "consumequeue/Orders/1");
    await follow(page, positionOf(orders[7]).toLocaleString("en"));
    await row(page, "magicCode", "da a3 20 a7", "version 1").waitFor();
    await row(page, "20", "queueOffset", "00 00 00 00 00 00 00 03", "3").waitFor();
    await row(page, "topic", "4f 72 64 65 72 73", "Orders").waitFor();
    await sees(row(page, "properties"), "KEYS=order-7");
    await sees(page, "The checksum fits");
    await inspectInAllLooks(page, "store");
    await follow(page, "Next record");
    await sees(row(page, "properties"), "KEYS=order-8");
    await fill(page, { "Position in the log": "5" });
    await press(page, "Show the record");
    await sees(page.getByRole("alert"), "no readable record begins at 5");
  },
);

journey("row 24: a filter is taken apart, with the values of one message", async (open) => {
  const page = await open(server, "messages/broker-a/Orders/1/1");
  await follow(page, "Record and filters");
  await sees(row(page, "properties"), "KEYS=order-3");
  await fill(page, {
    "Filter by": "sql",
    Filter: "TAGS = 'paid' AND (price > 5 OR region = 'EU')",
  });
  await press(page, "Explain the filter");
  await row(page, "· TAGS = 'paid'", "true", "TAGS = paid").waitFor();
  await row(page, "· · price > 5", "false", "price = 3").waitFor();
  await row(page, "· · region = 'EU'", "unknown", "region = NULL").waitFor();
  await inspectInAllLooks(page, "filter_steps");
  await fill(page, { "Filter by": "tag", Filter: "refunded || paid" });
  await press(page, "Explain the filter");
  await row(page, "· · tagsCode = 3433164", "true").waitFor();
});

journey("row 10: a NameServer's key is made, changed and deleted", async (open) => {
  const key = { namespace: "shop", key: "a/../b" };
  const stored = async () => (await cluster.routes.ask(GET_KV_CONFIG, key)).extFields.value;
  const page = await open(server, "settings");
  await follow(page, "Keys and values");
  await press(page, "New key");
  await submit(page, "Save", { Namespace: key.namespace, Key: key.key, Value: "<b>1</b>" });
  await row(page, key.key, "<b>1</b>").waitFor();
  await inspectInAllLooks(page, "key_values");
  await follow(page, "ORDER_TOPIC_CONFIG");
  await sees(page, "None.");
  await follow(page, "shop");
  await press(page, "Edit");
  await submit(page, "Save", { Value: "二" });
  assert.equal(await stored(), "二");
  await press(page, "Delete");
  await submit(page, "Delete");
  await assert.rejects(stored, /No config item/);
});

journey("row 37: a rule fires, the webhook is told, and it is told of the end", async (open) => {
  const posts = [];
  const hook = createServer(
    async (request, answer) => (posts.push(await json(request)), answer.end()),
  );
  await once(hook.listen(cluster.nextPort(), "127.0.0.1"), "listening");
  try {
    const told = (state) =>
      until(() =>
        posts
          .flatMap(({ alerts }) => alerts)
          .find((alert) => alert.rule === "late" && alert.state === state),
      );
    const page = await open(
      await cluster.startConsole("--webhook", `http://127.0.0.1:${hook.address().port}/hook`),
    );
    await follow(page, "Alerts");
    await press(page, "New rule");
    await fill(dialog(page), {
      Name: "late",
      When: "lag",
      Above: "100",
      "Duration in seconds": "1",
    });
    await inspectInAllLooks(page, "alert_rule");
    await submit(page, "Save");
    await row(page, "Firing", "late", "billing", "lag is 180, above 100.").waitFor();
    assert.equal((await told("firing")).name, "billing");
    await sees(page, /[1-9] delivered, 0 lost/);
    await inspectInAllLooks(page, "alerts");
    await press(row(card(page, "Rules"), "late"), "Edit");
    await submit(page, "Save", { Above: "1000" });
    await told("resolved");
    await press(row(card(page, "Rules"), "late"), "Delete");
    await submit(page, "Delete");
    await misses(page, /^late$/);
  } finally {
    hook.close();
    hook.closeAllConnections();
  }
});

journey("row 25: masked fields and properties are hidden", async (open) => {
  const masks = cluster.file("masks", "Orders field customer\nOrders property price\n");
  const page = await open(await cluster.startConsole("--masks", masks), "topics/Orders/messages");
  await sees(row(page, "order-199"), '"customer":"***"');
  await row(page, "order-199").getByRole("link").click();
  await row(page, "price", "***").waitFor();
  await follow(page, "Record and filters");
  await row(page, "body", "***").waitFor();
  assert.doesNotMatch(await page.innerText("main"), /9007199254740993/);
});

journey("row 26: timers are counted by when they are due, and one is recalled", async (open) => {
  await topicWith("Later", 0);
  await server.api("config/brokers", "PATCH", { set: { recallMessageEnable: "true" } });
  const [soon] = await Promise.all(
    [30, 40, 600].map((minutes) =>
      client.send("Later", `in ${minutes}`, { TIMER_DELIVER_MS: Date.now() + minutes * 60e3 }),
    ),
  );
  const page = await open(server, "messages");
  await row(page, "≤ 1 h", "2").waitFor();
  await row(page, "≤ 1 d", "1").waitFor();
  await inspectInAllLooks(page, "timers");
  await follow(card(page, "Timers"), "Messages");
  await press(row(page, "in 30"), "Recall");
  await submit(page, "Recall");
  await sees(page, `Recalls ${soon.id}`);
  await inspectInAllLooks(page, "timer_list");
});

journey(
  "a message that is held back is found by its key, and says what became of it",
  async (open) => {
    await topicWith("Held", 0);
    const due = Date.now() + 3600e3;
    await client.send("Held", "timed", { TIMER_DELIVER_MS: due, KEYS: "held-1" });
    const half = await client.send("Held", "half", {
      sysFlag: 4,
      TRAN_MSG: true,
      PGROUP: "shop",
      KEYS: "held-2",
    });
    await client.ask(END_TRANSACTION, {
      producerGroup: "shop",
      tranStateTableOffset: half.offset,
      commitLogOffset: BigInt(`0x${half.offsetId.slice(16)}`),
      commitOrRollback: 12,
      msgId: half.id,
    });
    const page = await open(server, "messages?q=held-1&topic=Held", { timezoneId: "UTC" });
    await row(page, "timed").getByRole("link").first().click();
    await sees(page, `Due at ${new Date(due).toISOString().slice(0, -1).replace("T", " ")}.`);
    await inspectInAllLooks(page, "scheduled");
    await visit(page, "messages?q=held-2&topic=Held");
    await row(page, "half").getByRole("link").first().click();
    await sees(page, /^Rolled back$/);
    await inspectInAllLooks(page, "rolled_back");
  },
);

journey(
  "rows 17 and 27: an open transaction is found by its id, listed, and checked at once",
  async (open) => {
    await topicWith("Payments", 0);
    const producer = await cluster.client(broker.address);
    const half = await producer.send("Payments", "half", {
      sysFlag: 4,
      TRAN_MSG: true,
      PGROUP: "shop",
      KEYS: "pay-1",
    });
    await producer.join("payers", "10.0.0.7@till", "Payments");
    for (const topic of ["", "Payments"])
      await until(
        async () =>
          (await server.api(`search?q=${half.id}&topic=${topic}`)).items[0].text === "half",
      );
    const page = await open(server, `messages?q=${half.id}&topic=Payments`);
    await row(page, "half").waitFor();
    await visit(page, "messages");
    await follow(card(page, "Open transactions"), "1");
    await row(page, "Payments", "shop", "pay-1", "0").waitFor();
    await inspectInAllLooks(page, "transactions");
    client.close(); // The other producer of the group.
    await press(page, "Check now");
    await submit(page, "Check now");
    const { extFields } = await until(() =>
      producer.told.find(({ code }) => code === CHECK_TRANSACTION_STATE),
    );
    assert.equal(extFields.transactionId, half.id);
    await producer.ask(END_TRANSACTION, {
      ...extFields,
      producerGroup: "shop",
      commitOrRollback: 8,
      fromTransactionCheck: true,
    });
    await misses(page, "pay-1");
    await follow(page, "Commit and rollback records");
    await until(async () => (await press(page, "Show"), await row(page, "d", "0,").count()));
  },
);

journey("row 11: the header chooses among clusters, and the browser remembers", async (open) => {
  const first = cluster.nameServer;
  await cluster.startNameServer();
  const other = await cluster.client(
    (await cluster.startBroker({ brokerName: "broker-t" })).address,
  );
  await other.createTopic("Trials");
  const file = cluster.file("clusters", `prod=${first}\n测试 & co=${cluster.nameServer}\n`);
  const both = await cluster.startConsole("--clusters", file);
  const page = await open(both, "topics");
  await row(page, "Orders").waitFor();
  assert.match(page.url(), /\?cluster=prod#\/topics$/);
  await fill(page, { Cluster: "测试 & co" });
  await row(page, "Trials").waitFor();
  assert.equal(await row(page, "Orders").count(), 0);
  await inspectInAllLooks(page, "clusters");
  await page.goto(`${both.url}#/topics/Trials`);
  await press(page, "Send a message");
  await submit(page, "Send", { Body: "hello" });
  assert.deepEqual([await other.end("Trials", 0), await other.end("Trials", 1)].sort(), ["0", "1"]);
  await visit(page, "audit");
  await sees(page, "测试 & co: message.send");
  await page.goto(`${both.url}?cluster=gone#/topics`);
  await sees(page.getByRole("alert"), "there is no cluster gone");
  await fill(page, { Cluster: "prod" });
  await row(page, "Orders").waitFor();
});

journey("a new rule begins with a limit that fits its measure", async (open) => {
  const page = await open(server, "alerts");
  await press(page, "New rule");
  await fill(dialog(page), { Name: "errors", When: "diskPercent" });
  assert.equal(await dialog(page).getByLabel("Above").inputValue(), "80");
  await press(dialog(page), "Save");
  await sees(dialog(page).getByRole("alert"), "there is a rule errors already");
});
