// How long pages take in Chromium, for tools/bench_console: node page_times.js URL ROUTE…
// A time is taken in the page, from the change of the address to the frame that shows the answer.
import { launch } from "./chromium.js";

const [url, ...routes] = process.argv.slice(2);
const ROUNDS = 10;
const browser = await launch();
const viewport = { width: 1360, height: 860 };

// `shown()` resolves with the time at which the next finished page has been painted.
function watch() {
  const painted = (done) => requestAnimationFrame(() => setTimeout(() => done(performance.now())));
  window.shown = () =>
    new Promise((done) => {
      const observer = new MutationObserver(() => {
        if (!document.querySelector("main:not([aria-busy]) h1")) return;
        observer.disconnect();
        painted(done);
      });
      observer.observe(document, { subtree: true, childList: true, attributes: true });
    });
  window.firstPage = shown();
}

function print(name, times) {
  times.sort((a, b) => a - b);
  const figures = [times[times.length >> 1], times.at(-1)].map((ms) => ms.toFixed(1).padStart(8));
  console.log(name.padEnd(40), ...figures);
}

// Each page has a context of its own, and so an empty cache.
async function open() {
  const page = await browser.newPage({ viewport });
  await page.addInitScript(watch);
  await page.goto(url);
  return [page, await page.evaluate(() => firstPage)];
}

const loads = [];
for (let round = 0; round < ROUNDS; ++round) {
  const [page, ms] = await open();
  loads.push(ms);
  await page.context().close();
}
print("the first load, with an empty cache", loads);

const [page] = await open();
const times = new Map(routes.map((route) => [route, []]));
for (let round = 0; round < ROUNDS; ++round) {
  for (const route of routes) {
    await page.waitForTimeout(100); // The page before has settled.
    const ms = await page.evaluate(async (hash) => {
      const begin = performance.now();
      await new Promise((done) => {
        addEventListener("hashchange", done, { once: true });
        location.hash = hash;
      });
      return (await shown()) - begin;
    }, `#/${route}`);
    if (await page.getByRole("alert").count()) throw new Error(await page.innerText("main"));
    times.get(route).push(ms);
  }
}
for (const [route, all] of times) print(`#/${route}`, all);

// From `act` on the list of topics to the frame that has the topic.
async function timeOfList(act, value, name) {
  await page.waitForTimeout(100);
  return page.evaluate(
    async ([act, value, name]) => {
      const begin = performance.now();
      if (act === "scroll") document.querySelector(".long").scrollTop = value;
      else
        Object.assign(document.querySelector("[type=search]"), { value }).dispatchEvent(
          new Event("input"),
        );
      let end;
      do end = await shown();
      while (!document.querySelector(`main a[href$="/${name}"]`));
      return end - begin;
    },
    [act, value, name],
  );
}

await page.goto(`${url}#/topics`);
await page.locator(".long").waitFor();
const { total } = await (await fetch(`${url}api/v1/topics`)).json();
const [jumps, filters] = [[], []];
const nameAt = async (row) =>
  (await (await fetch(`${url}api/v1/topics?sort=name&offset=${row}`)).json()).items[0].name;
const rows = Array.from({ length: ROUNDS }, (_, i) => Math.floor((total * (i + 1)) / (ROUNDS + 1)));
for (const row of rows) jumps.push(await timeOfList("scroll", row * 32, await nameAt(row)));
for (const row of rows) {
  const name = await nameAt(row);
  filters.push(await timeOfList("filter", name.slice(0, -2), `${name.slice(0, -2)}00`));
}
print("a jump in the list of topics", jumps);
print("a change of its filter", filters);
await browser.close();
