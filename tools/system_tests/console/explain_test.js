// The page of `rmq-sim explain`, with the run of sim-tests/explain/example.json.
/* global readColors */
import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after } from "node:test";
import { pathToFileURL } from "node:url";
import { dialog, journey } from "./browser.js";
import { until } from "./cluster.js";
import { PAGES } from "./sources.js";

// Puts the page together as sim-tests/CMakeLists.txt and the program do.
function pageText() {
  const read = (...names) => names.map((name) => readFileSync(join(PAGES, name), "utf8")).join("");
  const viewer = readdirSync(`${PAGES}/run`).filter((name) => name.endsWith(".js"));
  const modules = ["dom.js", "components/dialog.js", "components/keys.js"];
  const code = read(...modules, ...viewer.sort().map((name) => `run/${name}`));
  const explain = "../../../sim-tests/explain";
  const parts = {
    "/*STYLESHEET*/": read("console.css", "run/viewer.css"),
    "/*COMPONENTS*/": code.replace(/^(import [^;]*;|export )/gm, ""),
    "/*RUN*/null": read(`${explain}/example.json`).replaceAll("<", "\\u003c"),
  };
  return Object.entries(parts).reduce(
    (text, [marker, part]) => {
      assert.equal(text.split(marker).length, 2, `timeline.html has ${marker} once`);
      return text.replace(marker, () => part);
    },
    read(`${explain}/timeline.html`),
  );
}

const directory = mkdtempSync(join(tmpdir(), "explain-test-"));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, "page.html");
writeFileSync(file, pageText());

const drawn = (page) =>
  page.evaluate(
    () => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done))),
  );

// A journey that gets `show(address)`. The page is so high that its list shows all events.
const explained = (name, steps) =>
  journey(name, (open) =>
    steps(async (address = "#") => {
      const viewport = { width: 1400, height: 3000 };
      const page = await open({ url: pathToFileURL(file).href }, address, { viewport });
      await drawn(page);
      return page;
    }),
  );

const texts = async (page, selector) => (
  await drawn(page),
  page.locator(selector).allTextContents()
);
const listed = (page) => texts(page, "#events .text");
const chosenRule = (page) => texts(page, "#verdict .chosen b");
const has = (list, item) => assert.ok(list.includes(item), `${item} is not in ${list}`);
const lacks = (list, item) => assert.ok(!list.includes(item), `${item} is in ${list}`);

// The points of the screen where the picture has a colour of the style sheet, or nearly: thin lines
// are blended with what is behind them. With `lane`, only those in its row.
const pixels = (page, colour, lane) =>
  page.evaluate(
    ([colour, lane]) => {
      const picture = document.getElementById("picture");
      const wanted = readColors(picture)[colour].match(/\d+/g).map(Number);
      const { width, height } = picture;
      const { data } = picture.getContext("2d").getImageData(0, 0, width, height);
      const { left, top } = picture.getBoundingClientRect();
      const found = [];
      for (let i = 0; i < data.length; i += 4) {
        if (wanted.every((value, part) => Math.abs(data[i + part] - value) < 30))
          found.push([left + ((i / 4) % width), top + Math.floor(i / 4 / width)]);
      }
      const row = [...document.querySelectorAll("#lanes button")]
        .find(({ textContent }) => textContent === lane)
        ?.getBoundingClientRect();
      return lane ? found.filter(([, y]) => y > row.top + 3 && y < row.bottom - 3) : found;
    },
    [colour, lane],
  );

const WHOLE_RUN = "#from=0&to=14000000000";

explained("it shows processes and violations, and opens at the first", async (show) => {
  const page = await show();
  assert.deepEqual(await texts(page, "#lanes button"), [
    "ns-0/namesrv",
    "broker-a/broker",
    "broker-b/broker",
    "producer-0/client",
    "concurrent-0/client",
    "operator/operator",
  ]);
  const verdict = await texts(page, "#verdict li .text");
  assert.equal(verdict.length, 3);
  has(verdict[0], "'p0/1#17' was acked at broker-a/t0/3 offset 0 and is not there");
  assert.deepEqual(await chosenRule(page), ["I1"]);
  const chosen = await texts(page, "#events .chosen .text");
  assert.equal(chosen.length, 1);
  has(chosen[0], "I1: 'p0/1#17'");
});

explained("it draws what happened, unless that is hidden", async (show) => {
  const all = await show(`${WHOLE_RUN}&hide=log`);
  const hidden = await show(`${WHOLE_RUN}&hide=log,frame,file,client,fault`);
  for (const kind of ["frame", "file", "client", "fault"]) {
    assert.ok((await pixels(all, kind)).length > 0, kind);
    assert.equal((await pixels(hidden, kind)).length, 0, kind);
  }
  assert.ok((await pixels(hidden, "violation")).length > 1000, "lines through everything");
});

explained("an arrow crosses the rows between, unless its frame is lost", async (show) => {
  // From producer-0 over broker-b to broker-a; there are no texts in the row of broker-b.
  const arrives = await show("#from=2000050000&to=2000420000&hide=client");
  assert.ok((await pixels(arrives, "frame", "broker-b/broker")).length > 10);
  const lost = await show("#from=3000050000&to=3000420000&hide=client,fault");
  assert.ok((await pixels(lost, "violation", "producer-0/client")).length > 10);
  assert.deepEqual(await pixels(lost, "violation", "broker-a/broker"), []);
});

explained("it finds a message by its whole name, with the answers", async (show) => {
  const found = await listed(await show(`${WHOLE_RUN}&find=p0/1%231`));
  assert.deepEqual(found.slice(0, 6), [
    "sends p0/1#1 to t0",
    "SEND_MESSAGE_V2 t0/1",
    "SUCCESS (to SEND_MESSAGE_V2 t0/1)",
    "p0/1#1 acked at broker-b/t0/1 offset 0",
    "PULL_MESSAGE t0/1",
    "SUCCESS (to PULL_MESSAGE t0/1)",
  ]);
  lacks(found, "sends p0/1#17 to t0");
});

explained("a name leads to all that is about it", async (show) => {
  const page = await show("#from=12400000000&to=12500000000");
  await page.locator("#details dd").getByRole("button", { name: "p0/1#17", exact: true }).click();
  assert.equal((await listed(page))[0], "sends p0/1#17 to t0");
});

explained("it finds the requests and files of a queue", async (show) => {
  const found = await listed(await show(`${WHOLE_RUN}&find=broker-b/t0/1`));
  has(found, "PULL_MESSAGE t0/1");
  has(found, "/store/consumequeue/t0/1/00000000000000000000: write at 0");
  lacks(found, "PULL_MESSAGE t0/3");
});

explained("it leaves out processes and kinds", async (show) => {
  const senders = async (more) =>
    texts(await show(WHOLE_RUN + more), "#events .event > :nth-child(4)");
  const all = await senders("");
  has(all, "producer-0 → broker-a");
  has(all, "producer-0 → broker-b");
  const some = await senders("&without=broker-a/broker,ns-0/namesrv");
  lacks(some, "producer-0 → broker-a");
  has(some, "producer-0 → broker-b");
  const few = await senders("&hide=frame,life");
  lacks(few, "producer-0 → broker-b");
  has(few, "producer-0");
});

explained("Why tells what happened to the message and its broker", async (show) => {
  // The broker answers before it writes, and dies.
  const essential = [
    "sends p0/1#17 to t0",
    "SEND_MESSAGE_V2 t0/3",
    "SUCCESS (to SEND_MESSAGE_V2 t0/3)",
    "/store/commitlog/00000000000000000000: write at 0, never ended",
    "p0/1#17 acked at broker-a/t0/3 offset 0",
    "killed",
    "fault: kill broker, broker-a, 3.000 s",
    "starts",
    "the log was truncated to 0",
  ];
  const page = await show("#why=yes");
  const story = await listed(page);
  assert.deepEqual(
    story.filter((text) => essential.includes(text)),
    essential,
  );
  const reasons = await texts(page, "#events .reason");
  assert.equal(reasons[story.indexOf(essential[3])], "after the request");
  has(story.at(-1), "'p0/1#17' was acked");
  assert.ok(story.length < 25);
  for (const other of ["sends p0/1#1 to t0", "UPDATE_AND_CREATE_TOPIC t1", "REGISTER_BROKER"])
    lacks(story, other);
});

explained("Why follows frames and files back from any event", async (show) => {
  // The log line of a failed write leads to the operator who asked for it.
  const page = await show(`${WHOLE_RUN}&find=persisting`);
  await page.locator("#events .error").first().click();
  await page.keyboard.press("w");
  const story = await listed(page);
  has(story, "/store/config/topics.json: write at 0, failed");
  has(story, "UPDATE_AND_CREATE_TOPIC t1");
  assert.equal(story.at(-1), "persisting topics: kIoError: write: EIO");
});

explained("a click on an arrow shows the request and its answer", async (show) => {
  const page = await show("#from=2000050000&to=2001000000&hide=client");
  const [arrow] = await pixels(page, "frame", "broker-b/broker");
  await page.mouse.move(...arrow);
  assert.deepEqual(await texts(page, "#hint:not([hidden])"), [
    "2.000100 s  producer-0 → broker-a  SEND_MESSAGE_V2 t0/3",
  ]);
  await page.mouse.click(...arrow);
  const details = await texts(page, "#details dd");
  has(details, "producer-0/client");
  has(details, "broker-a/broker");
  assert.deepEqual(await texts(page, "#events :is(.chosen, .related) .text"), [
    "SEND_MESSAGE_V2 t0/3",
    "SUCCESS (to SEND_MESSAGE_V2 t0/3)",
  ]);
});

explained("wheel and keys zoom, and go to violations", async (show) => {
  const page = await show(WHOLE_RUN);
  const all = (await listed(page)).length;
  await page.locator("#picture").hover({ position: { x: 400, y: 100 } });
  await page.mouse.wheel(0, -800);
  await until(async () => (await listed(page)).length < all / 2);
  await page.keyboard.press("0");
  assert.equal((await listed(page)).length, all);
  const chosen = [];
  for (const key of "nnnp") {
    await page.keyboard.press(key);
    chosen.push(...(await chosenRule(page)));
  }
  assert.deepEqual(chosen, ["I6", "I15", "I1", "I15"]);
});

explained("a question mark lists the keys in the Console's dialog", async (show) => {
  const page = await show();
  await page.keyboard.press("?");
  has(await texts(page, "dialog[open] kbd"), "w");
  assert.equal(await dialog(page).evaluate((node) => getComputedStyle(node).borderRadius), "10px");
});

explained("the address leads to the same view", async (show) => {
  const view = async (page) => [await listed(page), await chosenRule(page)];
  const page = await show("#find=broker-a&hide=file&without=ns-0/namesrv");
  await page.keyboard.press("n");
  await page.keyboard.press("-");
  assert.deepEqual(await chosenRule(page), ["I6"]);
  // The address is written a moment after the last change.
  await until(async () => {
    assert.deepEqual(await view(await show(new URL(page.url()).hash)), await view(page));
    return true;
  }, 10);
});
