// Brokers: their state, replicas and settings.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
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

const GET_BROKER_CONFIG = 26;
const { cluster, broker, client, server } = await openShop(0);
const other = await cluster.startBroker({ brokerName: "broker-b", fileReservedTime: 24 });
await until(async () => (await server.api("brokers")).total === 2);

const valueOf = async (key) =>
  (await client.ask(GET_BROKER_CONFIG)).body.match(`(?:^|\n)${key}=(.*)`)[1];

journey("row 3: a broker's status is searchable and explained", async (open) => {
  const page = await open(server, "brokers");
  await follow(page, "broker-a");
  await follow(page, "Status");
  await row(page, "bootTimestamp").waitFor();
  await page.getByRole("searchbox").fill("commitLogDisk");
  await misses(page, "bootTimestamp");
  assert.match(await row(page, "commitLogDiskRatio").locator("td").last().innerText(), /disk/i);
  await row(page, "commitLogDiskRatio", /^\d+ %$/).waitFor();
});

journey(
  "row 4: a setting is changed on one broker, is in its file, and is undone",
  async (open) => {
    const page = await open(server, `settings?server=${broker.address}`);
    await row(page, /^flushDiskType Whole replica group SYNC_FLUSH ack/, "At once").waitFor();
    await fill(page, { flushDiskType: "ASYNC_FLUSH" });
    await press(page, "Review");
    await row(page, "flushDiskType", "SYNC_FLUSH", "ASYNC_FLUSH").last().waitFor();
    const request = page.waitForRequest((request) => request.method() === "PATCH");
    await submit(page, "Apply");
    assert.deepEqual((await request).postDataJSON(), {
      set: { flushDiskType: "ASYNC_FLUSH" },
      servers: [broker.address],
    });
    assert.equal(await valueOf("flushDiskType"), "ASYNC_FLUSH");
    assert.match(readFileSync(broker.file, "utf8"), /flushDiskType=ASYNC_FLUSH/);
    assert.doesNotMatch(readFileSync(other.file, "utf8"), /flushDiskType/);

    await follow(page, "Audit");
    await press(page, "Undo");
    await submit(page, "Apply");
    assert.equal(await valueOf("flushDiskType"), "SYNC_FLUSH");
  },
);

journey("the audit shows a change by mqadmin with its old value, also in Chinese", async (open) => {
  for (const queues of [3, 7]) {
    const line = `updateTopic -n ${cluster.nameServer} -b ${broker.address} -t Scripted -r ${queues} -w 3`;
    assert.deepEqual(await cluster.run("mqadmin", ...line.split(" ")).ended, [0, null]);
  }
  await until(async () => (await server.api("audit?source=servers&q=Scripted")).total === 2);
  const page = await open(server, "audit?q=Scripted");
  const newest = page.locator("tbody tr").first();
  await sees(newest, "Created or changed the topic Scripted.");
  await sees(newest, "UPDATE_AND_CREATE_TOPIC");
  assert.match(await newest.innerText(), /Unsigned.*readQueueNums\s+3\s.*readQueueNums\s+7\s/s);
  await inspectInAllLooks(page, "audit-of-servers");
  await fill(page, { "Made with": "console" });
  await sees(page, "Nothing matches.");
  await sees(await open(server, "audit?q=Scripted", { locale: "zh-CN" }), "未签名");
  assert.ok((await server.api("topics/Scripted", "DELETE")).ok);
});

journey("the audit tells an undo, a purge and a recovery by mqadmin in sentences", async (open) => {
  async function mqadmin(line) {
    const command = cluster.run("mqadmin", ...line.split(" "), "-n", cluster.nameServer);
    assert.deepEqual(await command.ended, [0, null], command.output());
  }
  const idOf = async (kind) =>
    (await server.api("recoverable?q=Ledger")).items.find((item) => item.kind === kind).id;
  await client.createTopic("Ledger");
  await client.createGroup("auditors");
  await client.sendMany("Ledger", 2);
  await client.commit("auditors", "Ledger", 0, 0);
  await until(async () => (await server.api("topics/Ledger")).messages === 2);
  await mqadmin("resetOffsetByTime -g auditors -t Ledger -s now");
  await mqadmin(`recoverMessages -b ${broker.address} -i ${await idOf("CHANGED_OFFSETS")}`);
  await mqadmin(`purgeTopic -b ${broker.address} -t Ledger`);
  const purge = await idOf("PURGED_TOPIC");
  await mqadmin(`recoverMessages -b ${broker.address} -i ${purge}`);
  await until(async () => (await server.api(`audit?source=servers&q=${purge}`)).total > 0);

  const page = await open(server, "audit?q=auditors");
  await sees(page, "Undid a change of the offsets of the consumer group auditors.");
  await visit(page, "audit?source=servers");
  await sees(page, "Purged the topic Ledger.");
  await sees(page, /Started to recover the messages of .*Ledger/);
  assert.doesNotMatch(await page.locator("tbody").innerText(), /Sent the request|[{}[\]]/);
  assert.ok((await server.api("groups/auditors", "DELETE")).ok);
  assert.ok((await server.api("topics/Ledger", "DELETE")).ok);
});

journey(
  "row 4: each broker says why it refuses a value; one for the next start is marked",
  async (open) => {
    const page = await open(server, "settings?q=flushIntervalCommitLog");
    await fill(page, { flushIntervalCommitLog: "soon" });
    await press(page, "Review");
    await press(dialog(page), "Apply");
    for (const name of ["broker-a", "broker-b"])
      await sees(
        dialog(page).locator(".notice.bad", { hasText: name }),
        /flushIntervalCommitLog.*soon/,
      );
    await press(page, "Cancel");
    await press(page, "Discard");

    await page.getByRole("searchbox").fill("maxIndexNum");
    await fill(page, { maxIndexNum: "1000000" });
    await press(page, "Review");
    await submit(page, "Apply");
    await sees(page, "take effect at the next start");
    await sees(page, "runs with 20000000");
  },
);

journey(
  "a key of one server can't be edited for all, and a dangerous value says what it does",
  async (open) => {
    const page = await open(server, "settings?q=brokerRole");
    await sees(page.locator("tbody"), "One server at a time");
    assert.equal(await page.getByLabel("brokerRole", { exact: true }).count(), 0);
    await inspectInAllLooks(page, "settings_all");
    await fill(page, { Server: broker.address });
    await fill(page, { brokerRole: "SLAVE" });
    await press(page, "Review");
    await sees(dialog(page), "It stops being the master.");
    await inspectInAllLooks(page, "settings_danger");
    await press(page, "Cancel");
    assert.equal(await valueOf("brokerRole"), "MASTER");
  },
);

journey("a setting is found by its meaning, and keys without effect stand apart", async (open) => {
  const page = await open(server, "settings?q=whether+consumed");
  const group = (name) => page.getByRole("group", { name, exact: true });
  await sees(group("Settings"), "A CommitLog file expires");
  assert.match(await group("Settings").innerText(), /fileReservedTime.* hours/s);
  await page.getByRole("searchbox").fill("ThreadPoolNums");
  await sees(group("Keys without effect"), "sendMessageThreadPoolNums");
  assert.equal(await group("Settings").count(), 0);
  await page.getByRole("searchbox").fill("ActingMaster");
  await sees(
    group("Keys without effect"),
    /Only the default is accepted: .*never takes over for its/,
  );
  await inspectInAllLooks(page, "settings_without_effect");
});

journey("row 5: a key in which brokers differ is named, with the value of each", async (open) => {
  const page = await open(server, "settings?show=drift");
  await sees(page, "The servers differ in fileReservedTime.");
  await sees(page.locator("tbody"), `broker-b (${other.address}): 24`);
  assert.equal(await page.locator("tbody tr").count(), 1);
});

journey("row 9: writes to a broker are stopped and allowed again", async (open) => {
  const page = await open(server, "brokers/broker-a");
  await press(page, "Stop writes");
  await sees(dialog(page), "This applies to the whole replica group broker-a");
  await submit(page, "Stop writes");
  assert.equal(await valueOf("brokerPermission"), "4");
  await press(page, "Allow writes");
  await submit(page, "Allow writes");
  assert.equal(await valueOf("brokerPermission"), "6");
});

journey(
  "rows 29 and 52: with a broker that hangs the groups are listed, and marked incomplete",
  async (open) => {
    const page = await open(server, "groups");
    other.process.kill("SIGSTOP");
    try {
      await sees(page, "Incomplete");
      await page.reload();
      await sees(page.locator(".notice"), `broker-b (${other.address})`);
      await row(page, "billing").waitFor();
    } finally {
      other.process.kill("SIGCONT");
    }
    await misses(page, "Incomplete");
  },
);

journey(
  "row 2: a line from a broker to a group has the lag and the traffic there",
  async (open) => {
    const second = await cluster.client(other.address);
    await Promise.all([client, second].map((each) => each.createTopic("Spread", 1)));
    await Promise.all([client, second].map((each) => each.createGroup("audit")));
    await client.sendMany("Spread", 30, undefined, 1);
    await second.sendMany("Spread", 500, undefined, 1);
    await client.commit("audit", "Spread", 0, 7);
    const page = await open(server, "brokers");
    const edge = (name) => card(page, "Map").locator(".edge", { hasText: `${name} → audit` });
    await sees(edge("broker-a"), "Lag 23 · Out/s 0");
    await sees(edge("broker-b"), "Lag 500 ·");
    let offset = 0;
    await until(async () => {
      await second.commit("audit", "Spread", 0, ++offset);
      return /Out\/s [1-9]/.test(await edge("broker-b").innerText());
    });
    await sees(edge("broker-a"), "Lag 23 · Out/s 0");
    await inspectInAllLooks(page, "map_edges");
    assert.ok((await server.api("groups/audit", "DELETE")).ok);
  },
);

journey("row 1: the overview changes by itself, and a killed broker comes first", async (open) => {
  const page = await open(server);
  await sees(tile(page, "Lag"), /^180$/);
  await client.sendMany("Orders", 10);
  await sees(tile(page, "Lag"), /^200$/);
  await other.process.end();
  await row(page, "broker-b", "Down").waitFor();
  await sees(card(page, "Needs attention").locator(".notice.bad"), "broker-b");
  await sees(tile(page, "Brokers up"), "1 / 2");
});

journey(
  "row 2: the map has the NameServer, the brokers and the groups that read from them",
  async (open) => {
    const page = await open(server, "brokers");
    const map = card(page, "Map");
    await sees(map, cluster.nameServer);
    await sees(map.locator(".bad"), "broker-b");
    await follow(map, "billing");
    await page.getByRole("heading", { name: "billing" }).waitFor();
  },
);

journey("a broker that is down is forgotten on its page", async (open) => {
  const page = await open(server, "brokers/broker-a");
  await page.getByRole("button", { name: "Stop writes" }).waitFor();
  assert.equal(await page.getByRole("button", { name: "Forget" }).count(), 0);
  await visit(page, `brokers/${other.address}`);
  await press(page, "Forget");
  await submit(page, "Forget");
  await page.getByRole("heading", { name: "Brokers" }).waitFor();
  await row(page, "broker-a").waitFor();
  await misses(page, "broker-b");
});

journey(
  "row 52: without the Console the page keeps its data, says so, and comes back",
  async (open) => {
    const page = await open(server, "topics");
    await row(page, "Orders").waitFor();
    await server.process.end();
    await sees(page, "Offline");
    await row(page, "Orders").waitFor();
    await server.start();
    await sees(page, /^Live$/);
    await visit(page, "topics/Ordres");
    await sees(page.getByRole("alert"), /no topic Ordres.*not_found/);
  },
);

journey("a broker's page has charts of bytes, send latency, CPU and memory", async (open) => {
  const page = await open(server, `brokers/${broker.address}`);
  await until(async () => {
    await client.sendMany("Orders", 10, () => ["x".repeat(1000), {}]);
    const { series } = await server.api(`history?of=broker&name=${broker.address}`);
    return series.sendMs.filter((ms) => ms > 0).length > 2;
  });
  await sees(card(page, "Bytes a second"), /^In [\d.]+ [KM]iB$/);
  await sees(card(page, "Send latency"), /^Mean [\d.]+ ms$/);
  await sees(card(page, "CPU, in percent of one core").locator(".values"), "0 %");
  await sees(card(page, "Memory"), /^Resident [\d.]+ MiB$/);
  await inspectInAllLooks(page, "broker_load");
});

journey("the Disk tab follows the log, and sets one limit among others", async (open) => {
  await server.api("config/brokers", "PATCH", { set: { storedByteLimits: "User:*=5GiB" } });
  const page = await open(server, "brokers/broker-a/disk");
  await row(page, "Orders").waitFor();
  await client.createTopic("Growing");
  await client.send("Growing", "first");
  await press(row(page, "Growing"), "Set a limit");
  await submit(page, "Save", { Limit: "2 GiB" });
  await row(page, "Growing", "2 GiB").waitFor();
  assert.equal(await valueOf("storedByteLimits"), "User:*=5GiB,Topic:Growing=2GiB");
});
