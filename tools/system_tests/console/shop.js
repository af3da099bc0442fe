// A small cluster with something of everything, for the tests of one file.
import { after } from "node:test";
import { Cluster, until } from "./cluster.js";

export const order = (i) => [
  `{"order":${i},"customer":9007199254740993,"items":[{"sku":"A-${i % 7}","price":${i % 10}}]}`,
  { TAGS: i % 4 ? "paid" : "refunded", KEYS: `order-${i}`, price: i % 10 },
];

// Orders has 200 messages in two queues. `billing` has read 20 of them, has no member and three dead
// letters; `shipping` has a member, and has read all.
export async function openShop(number) {
  const cluster = new Cluster(number);
  after(() => cluster.stop());
  await cluster.startNameServer();
  const broker = await cluster.startBroker();
  const client = await cluster.client(broker.address);
  await Promise.all([
    client.createTopic("Orders"),
    client.createGroup("billing"),
    client.createGroup("shipping"),
  ]);
  const orders = await client.sendMany("Orders", 200, order);
  for (const queue of [0, 1]) {
    await client.commit("billing", "Orders", queue, 10);
    await client.commit("shipping", "Orders", queue, 100);
  }
  for (const message of orders.slice(0, 3)) await client.giveUp("billing", message);
  await client.join("shipping", "10.0.0.8@shipping", "Orders", "*", [0, 1]);
  const server = await cluster.startConsole();
  await until(async () => (await server.api("groups/billing")).deadLetters === 3);

  // A topic with messages, once the Console knows it.
  async function topicWith(name, count, make) {
    await client.createTopic(name);
    const sent = await client.sendMany(name, count, make);
    await until(async () => (await server.api(`topics/${name}`)).messages === count);
    return sent;
  }
  return { cluster, broker, client, server, orders, topicWith };
}
