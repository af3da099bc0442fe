// A simulated run event by event: timeline, invariants, messages, forks, two runs side by side.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import {
  card,
  dialog,
  exportedTrace,
  fill,
  follow,
  journey,
  press,
  row,
  sees,
  submit,
  tile,
  visit,
} from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { inspect, LOOKS } from "./inspection.js";

const cluster = new Cluster(9);
after(() => cluster.stop());

async function simulate(command, code = 0) {
  const simulator = cluster.run("rmq-sim", ...command.split(" "));
  assert.deepEqual(await simulator.ended, [code, null], simulator.output());
  return simulator.output();
}
const show = (flags) => cluster.startConsole("--recording", ...flags.split(" "));

// Scripts mean the same after most changes of the code, and seeds do not. This one has 19 messages
// and two faults. No promise covers a lost disk, so with one the oracle finds what it would of a bug.
const sends = Array.from({ length: 19 }, (_, i) => `send 0/${20 + 10 * i}: happens = 1\n`);
const script = (second) => `seed 17
cluster: sync flush = 1
added: happens = 1, kind = 3, broker = 1, time = 3000000000, duration = 1000000000
added 1/0: happens = 1, kind = 0, broker = 1, time = ${second}000000000, duration = 2000000000
${sends.join("")}`;
cluster.file("green.script", script(9));
cluster.file("later.script", script(10));
await simulate("recording green.script --out green.recording");
await simulate("recording later.script --out later.recording");
await simulate("fork green.recording --at 12 --fault lose-disk --on broker-a --out red.recording");
await simulate("shrink red.recording --out small.script");
await simulate("recording small.script --odds 2 --out small.recording");
const send = `${join(process.env.BIN, "mqadmin")} sendMessage -t orders -p hello`;
const sent = await simulate(`serve --faults none --save served.run -- ${send}`);
await simulate("recording served.run");
const green = await show(
  `green.recording --beside later.recording --simulator ${join(process.env.BIN, "rmq-sim")}`,
);
const red = await show("red.recording --beside small.recording");
const served = await show("served.run.recording");

const chosen = (page) => page.getByRole("option", { selected: true }).and(page.locator(".event"));
const inView = async (page) =>
  +(await page.locator("#listed-what").innerText()).match(/[\d,]+/)[0].replaceAll(",", "");
const steps = (page) => card(page, "Trace").locator("td:first-child").allInnerTexts();

journey("row 55: a red run opens with its first violation chosen", async (open) => {
  const { events } = await red.api("recording");
  const page = await open(red, "brokers");
  await page.goto(red.url);
  await sees(chosen(page), events.find(({ kind }) => kind === "violation").text);
  for (const lane of ["ns-0", "broker-a", "broker-b", "producer-0"])
    await page.locator("#lanes").getByRole("button", { name: lane }).first().waitFor();

  const clean = await open(green, "brokers");
  await clean.goto(green.url);
  await clean.getByRole("heading", { name: "Overview" }).waitFor();
});

journey("a served run traces a message by its id, and shows only its own checks", async (open) => {
  const page = await open(served, `run/messages?q=${sent.match(/SEND_OK +(\w+)/)[1]}`);
  await until(async () => (await steps(page)).includes("To a replica"));
  await follow(page, "Invariants");
  await row(page, "I11", "No violation").waitFor();
  assert.equal(await row(page, "I14").count(), 0);
  assert.equal(await page.getByRole("button", { name: "Fork here" }).count(), 0);
});

journey("row 55: zoom, step and bookmarks, all in the address", async (open) => {
  const page = await open(green, "run?from=0&to=20000000000");
  await sees(page, "events in view");
  const all = await inView(page);
  await press(page, "Zoom in");
  await until(async () => (await inView(page)) < all);
  await page.getByRole("searchbox").fill("fault:");
  await press(page, "The whole run");
  await page.locator(".event", { hasText: "pause broker" }).click();
  await page.keyboard.press("*");
  await page.keyboard.press("ArrowDown");
  await sees(chosen(page), "kill broker, broker-b, 2.000 s");
  await sees(page.locator("#details"), "2 s, until 11.0");
  await page.waitForURL(/marks=\d/);
  await until(async () => (await page.locator(".recording code").innerText()).startsWith("9."));
  await page.reload();
  await sees(chosen(page), "kill broker");
  await press(page, "★ 3.000 s");
  await sees(chosen(page), "pause broker");
});

journey("row 56: an event leads to the cluster as it was then", async (open) => {
  const page = await open(green, "run?find=fault: kill");
  await page.locator(".event", { hasText: "kill broker" }).click();
  await follow(page, "The cluster then");
  await row(page, "broker-b", "Down").waitFor();
  await page.getByRole("combobox", { name: "Run" }).selectOption("later.script");
  await row(page, "broker-b", "Down").waitFor({ state: "detached" });
});

journey("row 56: the lag at a time is what the log of events has", async (open) => {
  const { begin, times } = await green.api("recording");
  const { events, lanes } = await green.api("recording/timeline");
  const at = times.find((time) => time > begin + 5500);
  const before = events.filter(({ t }) => t < (at - begin) * 1e6);
  const committed = new Map();
  for (const { text, target } of before) {
    const [, queue, offset] =
      text.match(/^UPDATE_CONSUMER_OFFSET (t0\S+) commitOffset=(\d+)/) ?? [];
    if (queue) committed.set(`${lanes[target].name.split("/")[0]}/${queue}`, +offset);
  }
  const acked = before.filter(({ text }) => / acked at [^/]+\/t0\b/.test(text));
  const lag = [...committed.values()].reduce((left, offset) => left - offset, acked.length);
  assert.ok(lag > 0);
  const page = await open(green, `groups/g0?at=${at}`);
  await sees(tile(page, "Lag"), new RegExp(`^${lag}$`));
});

journey("row 57: a broken invariant turns red, and leads to what broke it", async (open) => {
  const page = await open(green, "run/invariants");
  await row(page, "I1", "No violation").waitFor();
  await row(page, "I14", "No violation").waitFor();
  assert.equal(await row(page, "Broken").count(), 0);

  const broken = await open(red, "run/invariants");
  await row(broken, "I13", "No violation").waitFor();
  assert.ok((await row(broken, "I1", "Broken").locator(".broken").getAttribute("width")) > 0);
  await follow(row(broken, "I1", "Broken"), "Why?");
  await sees(broken, "events that may have led there");
  const list = broken.getByRole("listbox", { name: "Events" });
  await sees(list, /^sends p0\/1#\d+ to t0/);
  await until(async () => {
    await list.evaluate((node) => (node.scrollTop += 60));
    return list.getByText("fault: lose disk, broker-a").count();
  });
});

journey("rows 61, 39: a message's life has the broker's steps, which add up", async (open) => {
  const page = await open(green, "run/messages");
  await follow(page, "p0/1#1");
  await row(page, "Consumed").waitFor();
  const way = ["In the producer", "Network", "Waits in the broker", "Append"];
  const toProducer = [...way, "Waits for a flush", "Flush", "In the broker", "Response"];
  const toConsumer = [...way, "In the queue", "Pull", "In the consumer"];
  const names = await steps(page);
  for (const name of [...toProducer, ...toConsumer, "ConsumeQueue"])
    assert.ok(names.includes(name), `${name} in ${names}`);

  const trace = await exportedTrace(page);
  const first = (name) => trace.find((event) => event.name === name);
  const sum = (names) => names.reduce((all, name) => all + first(name).dur, 0);
  assert.ok(Math.abs(sum(toProducer) - first("Acknowledged").ts) < 1, "to a microsecond");
  assert.ok(Math.abs(sum(toConsumer) - first("Consumed").ts) < 1, "to a microsecond");

  await page.getByRole("slider").fill("0");
  await sees(page, `Steps after the slider's time: ${names.length}.`);
  await follow(page, "Show all");
  await row(page, "Append").getByRole("link").click();
  await sees(chosen(page), /commitlog.*write at/);
});

journey("row 61: with replicas, a message's life has their writes", async (open) => {
  await simulate("recording --seed 4 --out replicas.recording");
  const server = await show("replicas.recording");
  const { events } = await server.api("recording/timeline");
  const name = events.find(({ text }) => / handled from broker-b/.test(text)).about[0];
  const page = await open(server, `run/messages?q=${name}`);
  await row(page, "To a replica").first().waitFor();
  const writers = await row(page, "Append").locator("td:nth-child(5)").allInnerTexts();
  assert.ok(new Set(writers).size > 1, `${writers}`);
  assert.deepEqual(await inspect(page, "run_life_of_replicas"), []);
  await visit(page, "run/invariants");
  await row(page, "I11", "No violation").waitFor();
});

journey("row 58: a change of one line is found as the first event that differs", async (open) => {
  const page = await open(green, "run/compare");
  const marked = card(page, "green.script").locator("tr", { has: page.locator("mark") });
  await sees(marked, /^9\.000\d+ s$/);
  await sees(marked, /broker-b/);
  await marked.getByRole("link").click();
  await sees(chosen(page), /^9\.000/);

  const same = await open(await show("green.recording --beside green.recording"), "run/compare");
  await sees(same, "The runs are the same in all");
  assert.match(await same.getByRole("combobox", { name: "Run" }).innerText(), /green.recording/);
});

journey(
  "row 59: a fork is the same run until its time, and goes on with the fault",
  async (open) => {
    const page = await open(green, "run");
    await press(page, "Fork here");
    await fill(dialog(page), { Fault: "crash", Broker: "broker-b", "At second": "10" });
    await press(dialog(page), "Fork");
    await sees(dialog(page), "broker-b can't have that fault at that time");
    await submit(page, "Fork", { Fault: "partition", Broker: "broker-a", "At second": "5.55" });
    const fork = card(page, "seed 17, partition of broker-a at 5.55 s");
    await sees(fork.locator("mark"), "fault: isolate broker, broker-a, 3.000 s");
    await sees(fork.locator("tr", { has: page.locator("mark") }), /^5\.550\d+ s$/);
  },
);

journey("row 59: without a simulator, the page has the command that forks", async (open) => {
  const page = await open(red, "run");
  await press(page, "Fork here");
  await fill(dialog(page), { "At second": "2" });
  assert.equal(await dialog(page).getByRole("button", { name: "Fork" }).isDisabled(), true);
  const command = await dialog(page).locator("pre").innerText();
  assert.match(await simulate(command.replace("rmq-sim ", "")), /kill broker x2/);
});

test("row 59: a fork needs an operator, a simulator that starts, and a broker of the run", async () => {
  const wish = { fault: "crash", broker: "broker-a", after: 5000 };
  const refusal = async (server, more) =>
    (await server.api("recording/forks", "POST", { ...wish, ...more })).error.cause;
  assert.match(await refusal(red), /has no simulator/);
  assert.match(await refusal(green, { broker: "broker-x" }), /no broker broker-x/);
  assert.match(await refusal(green, { run: 99 }), /run/);
  assert.match(await refusal(green, { after: 500_000 }), /the storm begins, and lasts/);
  assert.match(await refusal(await show("green.recording --simulator ./none")), /can't be started/);
  assert.match(
    await refusal(await show("green.recording --simulator ./none --read-only")),
    /changes nothing/,
  );
});

journey("row 59: the odds of a failure rise from none to all", async (open) => {
  const page = await open(red, "run/invariants?run=1");
  await sees(page, "The failure was inevitable from here on");
  const odds = await card(page, "When did it go wrong?").locator("td:last-child").allInnerTexts();
  assert.deepEqual([odds[0], odds.at(-1)], ["0 / 2 · 0 %", "2 / 2 · 100 %"]);
});

journey("row 60: the shrunken schedule stands beside the full one, and is a test", async (open) => {
  const permissions = ["clipboard-read", "clipboard-write"];
  const page = await open(red, "run/schedule", { permissions });
  const [full, small] = [page.locator("section.card").first(), card(page, "small.script")];
  await sees(row(small), "lose disk, broker-a");
  assert.equal(await row(full).count(), 3);
  assert.ok((await row(small).count()) < 3);
  await press(small, "Copy as a test");
  await sees(page, "Copied.");
  mkdirSync(join(cluster.directory, "sim-tests/corpus"), { recursive: true });
  const input = await page.evaluate(() => navigator.clipboard.readText());
  execFileSync("sh", { input, cwd: cluster.directory });
  assert.match(await simulate("replay sim-tests/corpus/seed-17.script", 1), /it still fails/);
});

journey(
  "row 54: the pages of a run are fetched when they are opened, in Chinese too",
  async (open) => {
    const page = await open(green, "", { locale: "zh-CN" });
    // The folder run/ does not count: the message page needs a part of it, and is loaded ahead.
    const fetched = async () => {
      const names = await page.evaluate(() =>
        performance.getEntriesByType("resource").map(({ name }) => name),
      );
      return names.filter((name) => /pages\/run|zh_run/.test(name)).length;
    };
    assert.equal(await fetched(), 0);
    await visit(page, "run");
    await sees(page, "调试日志");
    assert.ok((await fetched()) > 0);
  },
);

journey("row 54: a run in Chinese loads no translations of answers", async (open) => {
  const page = await open(green, "run", { locale: "zh-CN" });
  await sees(page, "调试日志");
  const fetched = await page.evaluate(() =>
    performance.getEntriesByType("resource").flatMap(({ name }) => name.match(/zh\w*\.js/) ?? []),
  );
  assert.deepEqual(fetched.sort(), ["zh.js", "zh_findings.js", "zh_run.js"]);
});

const PAGES = {
  timeline: "run",
  why: "run?why=yes",
  invariants: "run/invariants?run=1",
  messages: "run/messages",
  life: "run/messages?q=p0/1%230",
  schedule: "run/schedule",
  compare: "run/compare",
};
for (const [look, options] of Object.entries(LOOKS)) {
  journey(`row 51: axe finds nothing on the pages of a run, ${look}`, async (open) => {
    const page = await open(red, "brokers", options);
    const found = [];
    for (const [name, route] of Object.entries(PAGES)) {
      await visit(page, route);
      if (!route.includes("/")) await sees(page, name === "why" ? "led there" : "events in view");
      assert.equal(await page.getByRole("alert").count(), 0, name);
      found.push(...(await inspect(page, `run_${name}-${look}`)));
    }
    await press(page, "Fork here");
    found.push(...(await inspect(page, `run_fork-${look}`)));
    assert.deepEqual(found, []);
  });
}
