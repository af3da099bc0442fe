// The overview and a broker's page while controllers and brokers are down.
import assert from "node:assert/strict";
import { after } from "node:test";
import { card, follow, journey, row, sees, tile, visit } from "./browser.js";
import { Cluster } from "./cluster.js";
import { inspectInAllLooks } from "./inspection.js";

const cluster = new Cluster(12);
after(() => cluster.stop());

const START = 1_800_000_000_000;

// What a member of a controller pair reports when it reaches the controllers of these sites.
const member = (name, id, address, sites, missingReplicas) => ({
  address,
  survey: {
    version: "1",
    now: START,
    name,
    id,
    mode: "CONTROLLER",
    permission: 6,
    status: { brokerControllerId: `${id || 1}` },
  },
  ha: {
    missingReplicas,
    controllers: [0, 1, 2].map((n) => {
      const reachable = sites.includes(n ? 1 : 2);
      const addr = n ? `10.0.1.${n}:9878` : "10.0.2.1:9878";
      const error = reachable ? "" : "connection refused";
      return { addr, id: `n${n}`, reachable, hasInSyncSet: reachable, error };
    }),
  },
});
const down = (address) => ({ address, why: "no response within 3 s" });

// Site 1 (10.0.1.*) has two controllers, the master of broker-a and the slave of broker-b.
const before = [
  member("broker-a", 0, "10.0.1.1:10911", [1, 2]),
  member("broker-a", 2, "10.0.2.1:10911", [1, 2]),
  member("broker-b", 0, "10.0.2.2:10911", [1, 2]),
  member("broker-b", 2, "10.0.1.2:10911", [1, 2]),
];
const afterLoss = [
  down("10.0.1.1:10911"),
  member("broker-a", 2, "10.0.2.1:10911", [2]),
  member("broker-b", 0, "10.0.2.2:10911", [2], [{ addr: "10.0.1.2:10911", replicaId: "2" }]),
  down("10.0.1.2:10911"),
];
const frames = [before, afterLoss].map((observations, i) => ({
  at: START + i * 10_000,
  observations,
}));
const recording = JSON.stringify({ consoleRecording: 1, title: "a lost site", frames });
const server = await cluster.startConsole("--recording", cluster.file("site.recording", recording));

journey("a lost site is named on the first screen, above its consequences", async (open) => {
  const page = await open(server, `?at=${START + 10_000}`);
  const attention = card(page, "Needs attention");
  const cause = attention.locator("> .notice");
  await sees(
    cause,
    "4 of 7 servers are down. No server responds on these hosts: 10.0.1.1, 10.0.1.2.",
  );
  assert.equal(await cause.count(), 1);
  const consequences = attention.getByRole("group", { name: "Consequences" });
  await sees(consequences, "Controller 10.0.1.2:9878");
  await sees(consequences, "no failover is possible for broker-a, broker-b");
  await sees(consequences, "broker-a has no master");
  const { y, height } = await consequences.boundingBox();
  assert.ok(y + height <= page.viewportSize().height);
  await sees(tile(page, "Controllers up"), "1 / 3");
  await inspectInAllLooks(page, "lost_site");

  await follow(attention, "Show more");
  await sees(
    consequences,
    "No broker reaches the controller at 10.0.1.1:9878: connection refused.",
  );
  await visit(page, `brokers/10.0.2.1:10911?at=${START + 10_000}`);
  await row(card(page, "Controllers"), "n1", "Unreachable", "connection refused").waitFor();
  await row(card(page, "Controllers"), "n0", "Up").waitFor();
  await inspectInAllLooks(page, "controllers");
});

journey("a Chinese browser gets the cause of an outage in Chinese", async (open) => {
  const page = await open(server, `?at=${START + 10_000}`, { locale: "zh-CN" });
  await sees(page, "7 个服务中有 4 个不可用。这些主机上没有任何服务响应：10.0.1.1, 10.0.1.2。");
  await sees(page, "请启动不可用的 Controller。选主需要多数 Controller。");
});
