// ConsumerGroups: why they lag, their members, offsets and dead letters.
import assert from "node:assert/strict";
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

const GET_SUBSCRIPTIONGROUP_CONFIG = 352;
const POP_MESSAGE = 200050;
const ACK_MESSAGE = 200051;
const { cluster, broker, client, server, topicWith } = await openShop(4);

// A queue counts as stuck after a minute, so these stand while the other tests run.
await topicWith("Jammed", 10);
const jammed = await cluster.client(broker.address);
await jammed.join("jam", "10.0.0.7@jam", "Jammed", "*", [0, 1]);
await jammed.commit("jam", "Jammed", 0, 1);
await jammed.commit("jam", "Jammed", 1, 3);

const offsets = (group, topic = "Orders") =>
  Promise.all([0, 1].map((queue) => client.committed(group, topic, queue)));

journey("the first page says why a group lags, and one click shows its queues", async (open) => {
  const page = await open(server);
  await sees(card(page, "Needs attention"), "No consumer is connected");
  await follow(card(page, "Needs attention"), "billing");
  await sees(card(page, "Why it lags"), "No consumer is connected");
  await row(page, "Orders", "0", "90", "nobody").waitFor();
});

journey(
  "row 29: the list has lag in messages and seconds, members and the reason",
  async (open) => {
    const page = await open(server, "groups");
    await row(page, "shipping", "0", "1", "push").waitFor();
    await row(page, "billing", "180", /^[\d.]+ m?s$/, /No consumer/).waitFor();
    await sees(page.locator("tbody tr").first(), "billing");
  },
);

journey("row 30: queues have their owner, and the chart follows the lag", async (open) => {
  await topicWith("Parcels", 40);
  const member = await cluster.client(broker.address);
  await member.join("courier", "10.0.0.9@van", "Parcels", "*", [0, 1]);
  await member.commit("courier", "Parcels", 0, 20);
  await member.commit("courier", "Parcels", 1, 5);
  const page = await open(server, "groups/courier");
  await row(page, "Parcels", "1", "15", "10.0.0.9@van", "5", "20").waitFor();
  await sees(card(page, "Lag"), "Messages 15");
  await member.commit("courier", "Parcels", 1, 12);
  await sees(card(page, "Lag"), "Messages 8");
  await card(page, "Lag")
    .locator("svg")
    .hover({ position: { x: 2, y: 50 } });
  await misses(card(page, "Lag"), "Messages 8");
});

journey("row 31: a reset does what its preview shows, by target and by queue", async (open) => {
  const page = await open(server, "groups/billing");
  await press(page, "Reset offsets");
  await sees(dialog(page), "20 messages are consumed again, 0 are skipped.");
  await fill(dialog(page), { "Move to": "latest" });
  await sees(dialog(page), "0 messages are consumed again, 180 are skipped.");
  assert.deepEqual(await offsets("billing"), ["10", "10"]);
  await fill(dialog(page), { "Orders broker-a 1": "4" });
  await sees(dialog(page), "6 messages are consumed again, 90 are skipped.");
  await submit(page, "Reset offsets");
  assert.deepEqual(await offsets("billing"), ["100", "4"]);
  await sees(tile(page, "Lag"), /^96$/);
});

journey(
  "row 31: a reset to a time, in the browser's zone, lands on the first message since",
  async (open) => {
    await topicWith("Timed", 4);
    await client.createGroup("clock");
    const second = Math.ceil((Date.now() + 1) / 1000) * 1000;
    await until(() => Date.now() > second);
    await client.sendMany("Timed", 6);
    for (const queue of [0, 1]) await client.commit("clock", "Timed", queue, 5);
    await until(async () => (await server.api("groups/clock")).topics.length);
    const page = await open(server, "groups/clock");
    await press(page, "Reset offsets");
    await fill(dialog(page), {
      Time: new Date(second + 8 * 3600e3).toISOString().slice(0, 19).replace(/:00$/, ""),
    });
    await sees(dialog(page), "6 messages are consumed again, 0 are skipped.");
    await submit(page, "Reset offsets");
    assert.deepEqual(await offsets("clock", "Timed"), ["2", "2"]);
  },
);

journey("row 34: the matrix has each queue's owner, now and by another strategy", async (open) => {
  await client.createTopic("Shared", 4);
  await (await cluster.client(broker.address)).join("sharers", "a@1", "Shared", "*", [0, 1]);
  await (await cluster.client(broker.address)).join("sharers", "b@2", "Shared", "*", [2, 3]);
  await until(async () => (await server.api("groups/sharers")).members === 2);
  const page = await open(server, "groups/sharers");
  await follow(page, "Allocation");
  await sees(page, "0 of 4 queues would move");
  await fill(page, { Strategy: "circle" });
  await sees(page, "2 of 4 queues would move");
  assert.deepEqual(
    (await row(page, "broker-a/1").locator("td").allInnerTexts()).map((text) => text.trim()),
    ["broker-a/1", "now", "planned"],
  );
  await fill(page, { Members: "5" });
  await sees(page, "Members without a queue: 1.");
  await inspectInAllLooks(page, "allocation");
});

journey("row 35: a retry policy is set, and the broker has it", async (open) => {
  const stored = async () =>
    JSON.parse((await client.ask(GET_SUBSCRIPTIONGROUP_CONFIG, { group: "shipping" })).body)
      .groupRetryPolicy;
  const page = await open(server, "groups/shipping/settings");
  await sees(card(page, "Retry policy"), "delay levels");
  await press(page, "Change the policy");
  await fill(dialog(page), { Type: "EXPONENTIAL", Multiplier: "3" });
  await inspectInAllLooks(page, "retry_policy");
  await submit(page, "Save");
  await sees(page, "5 s × 3 … 2 h");
  assert.equal((await stored()).exponentialRetryPolicy.multiplier, 3);
  await press(page, "Change the policy");
  await submit(page, "Save", { Type: "CUSTOMIZED", "Delays in ms": "1000, 60000" });
  await sees(page, "Custom delays: 1 s, 1 min");
});

journey("queues that stand still lead to the messages that block them", async (open) => {
  await jammed.join("jam", "10.0.0.7@jam", "Jammed", "*", [0, 1]);
  await until(async () => (await server.api("groups/jam")).findings[0].code === "stuck_queue", 90);
  const page = await open(server);
  await sees(card(page, "Needs attention"), "broker-a/Jammed/0@1");
  await follow(card(page, "Needs attention"), "jam");
  const why = card(page, "Why it lags");
  await sees(why, "2 queues have stood");
  await sees(why, "skipped messages are never delivered");
  assert.doesNotMatch(await why.innerText(), /orderly/);
  await inspectInAllLooks(page, "stuck");
  await follow(why, "broker-a/Jammed/1@3");
  await sees(page, "message 7");
  await row(page, "jam", "It is number 1 of those that wait in its queue.").waitFor();
});

journey("row 31: a running consumer gets the messages again", async (open) => {
  await topicWith("Again", 6);
  const consumer = cluster.run(
    "push_consumer",
    "--namesrv",
    cluster.nameServer,
    "--topic",
    "Again",
    "--group",
    "reader",
  );
  const deliveries = () => consumer.output().match(/message \d/g)?.length;
  await until(() => deliveries() === 6);
  const page = await open(server, "groups/reader");
  await until(async () => `${await offsets("reader", "Again")}` === "3,3");
  await sees(tile(page, "Members"), /^1$/);
  await press(page, "Reset offsets");
  await fill(dialog(page), { "Move to": "earliest" });
  await sees(dialog(page), "6 messages are consumed again");
  await submit(page, "Reset offsets");
  await until(() => deliveries() === 12);
});

journey("row 32: a member tells its subscription, cached messages and threads", async (open) => {
  const page = await open(server, "groups/shipping/members");
  await follow(row(page, "Orders *"), "10.0.0.8@shipping");
  await row(page, "Orders", "1", "32").waitFor();
  await follow(page, "Threads");
  await sees(page, "main: waits");
});

journey("row 33: members that subscribe to different tags are flagged", async (open) => {
  await (await cluster.client(broker.address)).join("mixed", "one", "Orders", "paid", [0]);
  await (await cluster.client(broker.address)).join("mixed", "two", "Orders", "refunded", [1]);
  const page = await open(server, "groups/mixed/members");
  await sees(card(page, "Needs attention").or(card(page, "Why it lags")), "Members disagree");
  await sees(card(page, "Different subscriptions"), /paid: one\s*refunded: two/);
  await sees(page.locator(".toned.warn").first(), "paid");
  await sees(page.locator(".toned.warn").last(), "refunded");
  await inspectInAllLooks(page, "different_subscriptions");
});

journey("row 35: a group is made, changed, given another's offsets, and deleted", async (open) => {
  const page = await open(server, "groups");
  await press(page, "New consumer group");
  await submit(page, "Create", { Name: "twin", retryMaxTimes: "3" });
  await page.getByRole("heading", { name: "twin" }).waitFor();
  await press(page, "Edit");
  await submit(page, "Save", { consumeEnable: false });
  await follow(page.getByRole("main"), "Settings");
  await sees(page.locator(".facts"), /consumeEnable\s*false/);
  await sees(page.locator(".facts"), /retryMaxTimes\s*3/);
  await press(page, "Reset offsets");
  await fill(dialog(page), { Topic: "Orders", "Move to": "group", "Consumer group": "shipping" });
  await submit(page, "Reset offsets");
  assert.deepEqual(await offsets("twin"), ["100", "100"]);
  await press(page, "Delete");
  await submit(page, "Delete", { "Type the name to confirm": "twin" });
  await row(page, "billing").waitFor();
  await misses(page.locator("tbody"), "twin");
});

journey("row 35: the offsets of a group that pops skip no pending message", async (open) => {
  await topicWith("Popped", 8);
  for (const group of ["popper", "heir"]) await client.createGroup(group);
  const queue = { consumerGroup: "popper", topic: "Popped", queueId: 0 };
  const pop = { ...queue, maxMsgNums: 4, invisibleTime: 600e3, pollTime: 0, initMode: 0 };
  const { popTime, reviveQid } = (await client.ask(POP_MESSAGE, pop)).extFields;
  for (const offset of [0, 2, 3]) {
    const extraInfo = `0 ${popTime} ${pop.invisibleTime} ${reviveQid} 0 broker-a 0 ${offset}`;
    await client.ask(ACK_MESSAGE, { ...queue, offset, extraInfo });
  }
  await until(async () => (await server.api("groups/popper")).queueList[0]?.committed === "3");
  const page = await open(server, "groups/heir");
  await press(page, "Reset offsets");
  await fill(dialog(page), { Topic: "Popped", "Move to": "group", "Consumer group": "popper" });
  await sees(dialog(page), "0 messages are consumed again, 1 are skipped.");
  await submit(page, "Reset offsets");
  assert.equal(await client.committed("heir", "Popped", 0), "1");
});

journey("row 35: a reset names a broker that withholds the other group's offsets", async (open) => {
  await client.createGroup("follower");
  const page = await open(server, "groups/follower");
  const missing = [{ server: "broker-a", address: "127.0.0.1:1", why: "no response in time" }];
  await page.route("**/groups/billing/reset", (route) =>
    route.fulfill({ json: { missing, lagBefore: 0, lagAfter: 0, queues: [] } }),
  );
  await press(page, "Reset offsets");
  await fill(dialog(page), { Topic: "Orders", "Move to": "group", "Consumer group": "billing" });
  await sees(dialog(page), "Incomplete: not all servers have responded.");
});

journey("row 36: dead letters are resent once, dismissed and reopened", async (open) => {
  const page = await open(server, "groups/billing/dead");
  await press(row(page, "order-1"), "Resend");
  await submit(page, "Resend");
  await press(row(page, "order-2", "Open"), "Mark");
  await submit(page, "Save", { State: "dismissed" });
  await sees(page, "1 of 3 are open.");
  await row(page, "order-2", "Dismissed").waitFor();
  await inspectInAllLooks(page, "dead_marked");
  await press(page, "Resend all");
  await submit(page, "Resend", { "Messages a second": "2" });
  await sees(page, "1 of 1 resent");
  await sees(tile(page, "Dead letters"), /^0$/);
  assert.equal(await client.end("%RETRY%billing", 0), "2");

  await press(row(page, "order-1", "Resent"), "Mark");
  await submit(page, "Save", { State: "open" });
  await sees(page, "1 of 3 are open.");
  await press(page, "Dismiss all");
  await submit(page, "Dismiss");
  await fill(page, { State: "dismissed" });
  await press(page, "Show");
  await sees(page, "2 of 3 scanned");
});

journey("row 53: an offset above 2^53 keeps each digit, to the broker and back", async (open) => {
  const page = await open(server, "groups/shipping");
  await press(page, "Reset offsets");
  await fill(dialog(page), { "Orders broker-a 0": `${2n ** 53n + 101n}` });
  await sees(dialog(page), "9,007,199,254,740,993 are skipped");
  await press(dialog(page), "Reset offsets");
  await sees(dialog(page).getByRole("alert"), "9007199254741093");
});

journey("a resend that another page has made already is not called done", async (open) => {
  const places = ["broker-a/%25DLQ%25billing/0/0"];
  await server.api("groups/billing/marks", "PUT", { places, mark: "open" });
  const page = await open(server, "groups/billing/dead");
  await press(row(page, "order-0"), "Resend");
  await server.api("groups/billing/resend", "POST", { places });
  await submit(page, "Resend");
  await sees(page, "Nothing was resent, because this dead letter is no longer open.");
});

journey("a row of the audit is a sentence, without JSON or encoded names", async (open) => {
  const places = ["broker-a/%25DLQ%25billing/0/0"];
  await server.api("groups/billing/marks", "PUT", { places, mark: "dismissed" });
  const page = await open(server, "audit?source=console");
  const newest = page.locator("tbody tr").first();
  await sees(newest, "Marked dead letters of the consumer group billing.");
  await sees(newest, "broker-a/%DLQ%billing/0/0");
  assert.doesNotMatch(await page.locator("tbody").innerText(), /[{}]|%25/);
});
