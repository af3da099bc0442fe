// The Sites page: a switch, a takeover while the home does not respond, and the home's return
// (CONSOLE-115).
import assert from "node:assert/strict";
import { after } from "node:test";
import { dialog, fill, follow, journey, press, row, sees, submit, visit } from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { inspect, inspectInAllLooks } from "./inspection.js";

const cluster = new Cluster(14);
after(() => cluster.stop());

// Each site has one NameServer and one broker.
const westNameServer = await cluster.startNameServer();
const westAddress = cluster.nameServer;
await cluster.startNameServer();
cluster.nameServer = `${westAddress};${cluster.nameServer}`;
const ports = [0, 1].map(cluster.nextPort);
const dLegerPeers = `n0-127.0.0.1:${ports[0] + 1};n1-127.0.0.1:${ports[1] + 1}/learner`;
const [east, west] = ["east", "west"].map((zone, i) =>
  cluster.launchBroker(
    { enableDLegerCommitLog: true, dLegerPeers, dLegerSelfId: `n${i}`, zone },
    ports[i],
  ),
);
const server = await cluster.startConsole();

journey("a cluster is switched, taken over, and gets back what its old home had", async (open) => {
  const page = await open(server);
  await follow(page, "Sites");
  await row(page, east.address, "east", "Voter", "Leads").waitFor();
  await row(page, west.address, "west", "Learner", "Follows").waitFor();
  await sees(page, "Lag of west");
  await inspectInAllLooks(page, "sites");

  await press(page, "Switch to west");
  await row(dialog(page), "broker-a", "east", "Switch").waitFor();
  await submit(page, "Switch");
  await row(page, west.address, "Voter", "Leads").waitFor();
  await row(page, east.address, "Learner", "Follows").waitFor();

  const client = await cluster.client(west.address);
  await client.createTopic("Orders");
  await client.send("Orders", "at both sites");
  await until(async () => (await server.api("brokers")).items.some((b) => b.behindBytes === 0));
  await east.process.end("SIGTERM");
  await client.send("Orders", "only in the west");
  for (const process of [west.process, westNameServer]) process.kill("SIGSTOP");
  east.start();
  await sees(page, "If it is lost, order a takeover on the Sites page.");
  await press(page, "Take over at east");
  await row(dialog(page), "broker-a", "west", "Takeover", /^about \d+$/).waitFor();
  await sees(dialog(page), "is an estimate");
  assert.ok(await dialog(page).getByRole("button", { name: "Take over" }).isDisabled());
  await fill(dialog(page), { "Type the site to accept the loss": "east" });
  assert.deepEqual(await inspect(page, "takeover"), []);
  await page.setViewportSize({ width: 390, height: 740 });
  const loss = await dialog(page)
    .getByRole("cell", { name: /^about \d+$/ })
    .boundingBox();
  assert.ok(loss.x + loss.width <= 390);
  await page.setViewportSize({ width: 1360, height: 860 });
  await submit(page, "Take over");
  await row(page, east.address, "Voter", "Leads").waitFor();

  for (const process of [west.process, westNameServer]) process.kill("SIGCONT");
  await row(page, west.address, "Learner", "Follows").waitFor();
  await sees(page, "acknowledged messages that wait to be recovered");
  assert.deepEqual(await inspect(page, "sites-returned"), []);
  await follow(page.locator("main"), "Recover");
  await row(page, /^Records saved at/).waitFor();
  await visit(page, `brokers/${east.address}`);
  await sees(page, /^\d,000,000,\d{3}$/);
  assert.deepEqual(await inspect(page, "terms"), []);
  await visit(page, "audit?q=site.");
  await row(page, /^Let the site east take over the cluster DefaultCluster/)
    .first()
    .waitFor();

  const readOnly = await open(await cluster.startConsole("--read-only"), "sites", {
    locale: "zh-CN",
  });
  await row(readOnly, west.address, "学习者", "跟随中").waitFor();
  assert.equal(await readOnly.locator("main").getByRole("button").count(), 0);
});
