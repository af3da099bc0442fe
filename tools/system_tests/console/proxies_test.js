// Proxies in the Console.
import { card, follow, journey, row, sees, visit } from "./browser.js";
import { inspectInAllLooks } from "./inspection.js";
import { openShop } from "./shop.js";

const { cluster, server } = await openShop(7);

journey("proxies are listed, and the stop of the last one needs attention", async (open) => {
  const [first, second] = ["edge-1", "edge-2"].map((name) => cluster.launchProxy(name));
  const page = await open(server, "proxies");
  await row(page, first.name, "Up").waitFor();
  await row(page, second.name, "Up").waitFor();
  await first.process.end("SIGTERM");
  await row(page, first.name, "Stopped").waitFor();
  await inspectInAllLooks(page, "proxies");

  await second.process.end("SIGTERM");
  await visit(page, "");
  await follow(card(page, "Needs attention"), second.name);
  await sees(page, "No other proxy is up.");
  await inspectInAllLooks(page, "proxy");
});
