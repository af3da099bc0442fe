// A run of the simulator on the Console's pages.
import assert from "node:assert/strict";
import { join } from "node:path";
import { after } from "node:test";
import { card, follow, journey, row, sees, tile, visit } from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { inspect, LOOKS } from "./inspection.js";

const cluster = new Cluster(7);
after(() => cluster.stop());

// What a seed does changes with the code, so the first one is taken in which a broker is seen down.
// Some even seeds have replicas, of which there are no recordings.
async function recordOutage() {
  for (let seed = 17; seed < 60; seed += 2) {
    const file = join(cluster.directory, `${seed}.recording`);
    const simulator = cluster.run("rmq-sim", "recording", "--seed", seed, "--out", file);
    assert.deepEqual(await simulator.ended, [0, null], simulator.output());
    const server = await cluster.startConsole("--recording", file);
    const { times, events } = await server.api("recording");
    const states = [];
    for (const at of times) states.push(await server.api(`overview?at=${at}`));
    const outage = states.findIndex(({ brokers }) => brokers.some(({ up }) => !up));
    if (outage > 0 && states.some(({ lag }) => lag > 0))
      return { server, times, events, states, outage };
  }
  throw new Error("no seed has both a broker that is down and a lag");
}
const { server, times, events, states, outage } = await recordOutage();
const worst = states.findIndex(({ lag }) => lag === Math.max(...states.map(({ lag }) => lag)));
const [laggard] = states[worst].laggards;

journey("row 56: the slider puts each page at its time, and links keep it", async (open) => {
  const page = await open(server);
  const slider = page.getByRole("slider");
  await slider.fill(`${outage}`);
  await row(page, "Down").first().waitFor();
  await slider.press("ArrowLeft");
  await until(async () => (await row(page, "Down").count()) === 0);
  await slider.fill(`${worst}`);
  await sees(tile(page, "Lag"), new RegExp(`^${states[worst].lag.toLocaleString("en")}$`));
  await follow(card(page, "Groups furthest behind"), laggard.name);
  await page.getByRole("heading", { name: laggard.name, level: 1 }).waitFor();
  await page.reload();
  await sees(tile(page, "Lag"), new RegExp(`^${laggard.lag.toLocaleString("en")}$`));
  assert.equal(await slider.inputValue(), `${worst}`);
  assert.equal(await page.getByRole("main").getByRole("button").count(), 0);
});

journey("row 56: an event leads to the first state after it", async (open) => {
  const page = await open(server);
  const index = events.findIndex(({ kind }) => kind !== "start");
  await page.getByRole("combobox", { name: "Events" }).selectOption({ index });
  await page.waitForURL(new RegExp(`at=${times.find((time) => time >= events[index].at)}`));
  await sees(page.getByRole("main"), events[index].text);
});

journey("row 51: axe finds nothing in a recording", async (open) => {
  const found = [];
  for (const [look, options] of Object.entries(LOOKS)) {
    const page = await open(server, `?at=${times[outage]}`, options);
    found.push(...(await inspect(page, `recording-${look}`)));
    await visit(page, `groups/${laggard.name}?at=${times[worst]}`);
    found.push(...(await inspect(page, `recorded_group-${look}`)));
  }
  assert.deepEqual(found, []);
});
