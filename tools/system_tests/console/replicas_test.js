// Master and slave, a DLedger group, and changes that meet a failover.
import assert from "node:assert/strict";
import { after } from "node:test";
import { card, dialog, fill, follow, journey, press, row, sees, submit, visit } from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { BODIES, GROUPS, startConsumers } from "./consumers.js";
import { inspectInAllLooks } from "./inspection.js";

const [EARLY, LATE] = BODIES;

const cluster = new Cluster(1);
after(() => cluster.stop());
await cluster.startNameServer();
const server = await cluster.startConsole();

journey(
  "rows 2 and 6: a stopped slave falls behind; without its master it is promoted",
  async (open) => {
    const master = await cluster.startBroker({ brokerRole: "ASYNC_MASTER" });
    const slave = await cluster.startBroker({ brokerRole: "SLAVE", brokerId: 1 });
    const client = await cluster.client(master.address);
    await client.createTopic("Orders");
    await client.send("Orders", "first");
    const page = await open(server, `brokers/${master.address}`);
    await row(page, "In sync", "0 B").waitFor();
    slave.process.kill("SIGSTOP");
    await client.sendMany("Orders", 100, () => ["x".repeat(1000)]);
    await sees(card(page, "Replicas"), /^1\d\d KiB$/);
    slave.process.kill("SIGCONT");
    await row(page, "In sync", "0 B").waitFor();
    await follow(row(page, "broker-a #1", "slave"), "broker-a");
    await sees(card(page, "Replication"), "Replicates from");
    assert.equal(await page.getByRole("button", { name: "Make it the master" }).count(), 0);
    await visit(page, "brokers");
    await sees(card(page, "Map"), "1 of 1 replicas in sync");
    await sees(card(page, "Map").locator(".edge"), "Replication lag 0 B");
    await visit(page, `brokers/${master.address}`);
    await card(page, `Replication lag: ${slave.address}`).locator("svg").waitFor();
    await inspectInAllLooks(page, "replication");

    await master.process.end();
    await visit(page, `brokers/${slave.address}`);
    const epochs = card(page, "Epochs").locator("tbody tr");
    await epochs.first().waitFor();
    const before = await epochs.count();
    await press(page, "Make it the master");
    await submit(page, "Make it the master");
    await row(page, "master", "Up", slave.address).waitFor();
    await until(async () => (await epochs.count()) > before);
    assert.equal((await (await cluster.client(slave.address)).send("Orders", "next")).offset, "51");
  },
);

journey("row 7: a DLedger group shows its new leader, in a later term", async (open) => {
  const ports = [0, 1, 2].map(cluster.nextPort);
  const dLegerPeers = ports.map((port, i) => `n${i}-127.0.0.1:${port + 1}`).join(";");
  const members = ports.map((port, i) =>
    cluster.launchBroker(
      { brokerName: "raft", enableDLegerCommitLog: true, dLegerPeers, dLegerSelfId: `n${i}` },
      port,
    ),
  );
  const page = await open(server, "brokers");
  const term = async () => +(await page.locator('dt:text-is("Term") + dd').innerText());
  const leader = row(page, /^raft n\d$/, "leader", "Up");
  await until(async () => (await row(page, /^raft n\d$/, "follower").count()) === 2);
  // A new member that has not caught up can't help to elect a successor (DLEDGER-3).
  await sees(card(page, "Map"), /2 of 2 replicas in sync/);
  const first = await leader.locator("td", { hasText: "127.0.0.1" }).innerText();
  await follow(leader, "raft");
  const before = await term();
  await members.find(({ address }) => address === first).process.end();
  await follow(leader.filter({ hasNotText: first }), "raft");
  await until(async () => (await term()) > before);
  assert.ok(before >= 1);
  await row(page, first, "Down").waitFor();
  const votes = card(page, "Votes");
  const elected = await row(votes, "leader").getByRole("link").innerText();
  await row(votes, "follower", `${await term()}`, elected).waitFor();
  await inspectInAllLooks(page, "votes");
  await visit(page, "brokers");
  await sees(card(page, "Map"), /1 of 2 replicas in sync/);
  await inspectInAllLooks(page, "map");
});

journey(
  "resets, undos and resends reach running consumers at two replica groups, across a failover",
  async (open) => {
    const ports = [0, 1, 2].map(cluster.nextPort);
    const dLegerPeers = ports.map((port, i) => `n${i}-127.0.0.1:${port + 1}`).join(";");
    const members = ports.map((port, i) =>
      cluster.launchBroker(
        { brokerName: "three", enableDLegerCommitLog: true, dLegerPeers, dLegerSelfId: `n${i}` },
        port,
      ),
    );
    const single = await cluster.startBroker({ brokerName: "one" });
    const leaderWith = (replicas) =>
      until(async () => {
        const { items } = await server.api("brokers?q=three");
        const leader = items.find(
          ({ up, role, replicasInSync }) => up && role === "leader" && replicasInSync === replicas,
        );
        return members.find(({ address }) => address === leader?.address);
      });
    const leader = await leaderWith(2);
    const clients = await Promise.all(
      [leader, single].map(({ address }) => cluster.client(address)),
    );
    for (const client of clients) {
      await client.createTopic("Twice");
      for (const group of GROUPS) {
        await client.createGroup(group);
        await client.createTopic(`%RETRY%${group}`, 1);
        for (const queue of [0, 1]) await client.commit(group, "Twice", queue, 0);
      }
    }
    // One message for each queue of both replica groups.
    const sendToBoth = (body) =>
      Promise.all(clients.map((client) => client.sendMany("Twice", 2, () => [body])));
    const deadLetter = async (sent) => {
      for (const [i, client] of clients.entries())
        for (const group of GROUPS) await client.giveUp(group, sent[i][0]);
    };
    const early = await sendToBoth(EARLY);
    await until(async () => (await server.api("topics/Twice")).messages === 4);
    const countsOf = await startConsumers(cluster, "Twice");
    // Returns when each consumer group has got each body so often, and has committed all offsets.
    const consumed = (expected) =>
      until(async () => {
        for (const group of GROUPS) {
          assert.deepEqual([group, countsOf(group)], [group, expected]);
          assert.partialDeepStrictEqual(await server.api(`groups/${group}`), {
            lag: 0,
            members: 1,
          });
        }
        return true;
      }, 90);
    await consumed({ [EARLY]: 4 });

    const page = await open(server);
    for (const group of GROUPS) {
      await visit(page, `groups/${group}`);
      await press(page, "Reset offsets");
      await fill(dialog(page), { "Move to": "earliest" });
      await sees(dialog(page), "4 messages are consumed again, 0 are skipped.");
      await submit(page, "Reset offsets");
    }
    const late = await sendToBoth(LATE);
    await consumed({ [EARLY]: 8, [LATE]: 4 });

    async function resendAll(total) {
      for (const group of GROUPS) {
        await visit(page, `groups/${group}/dead`);
        await sees(page, `2 of ${total} are open.`);
        await press(page, "Resend all");
        await submit(page, "Resend");
        await sees(page, `0 of ${total} are open.`);
      }
    }
    await deadLetter(early);
    await resendAll(2);
    await consumed({ [EARLY]: 10, [LATE]: 4 });

    await deadLetter(late);
    await leader.process.end();
    await leaderWith(1);

    for (const group of GROUPS) {
      await visit(page, `recover?q=${group}`);
      const reset = `Offsets of consumer group ${group} Twice Queues: 2`;
      for (const name of ["one", "three"]) {
        await press(row(page, name, reset), "Undo");
        await sees(dialog(page), "2 messages are consumed again, 0 are skipped.");
        await submit(page, "Undo");
      }
    }
    await consumed({ [EARLY]: 10, [LATE]: 8 });
    await resendAll(4);
    await consumed({ [EARLY]: 10, [LATE]: 10 });
    for (const group of GROUPS)
      assert.deepEqual((await server.api(`groups/${group}`)).findings, []);
  },
  { seconds: 360 },
);
