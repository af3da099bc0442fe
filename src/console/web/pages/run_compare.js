// Two runs side by side: where they part, and the faults and the script of each.
import { url } from "../api.js";
import { bar } from "../components/chart.js";
import { notice, say } from "../components/notices.js";
import { button, choice, facts, toned } from "../components/parts.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { route } from "../router.js";
import { whatHappened, whoseEvent } from "../run/texts.js";
import { t } from "../words.js";
import { eventLink, loadRun, quoted } from "./run_parts.js";

const BEFORE = 4;
const AFTER = 8;
const MOST_SCRIPT_LINES = 200;

// The number of the other run, and the list to choose it from.
function otherOf(number, { runs }) {
  const others = runs.map(({ title }, i) => [i, title]).filter(([i]) => i !== number);
  const [other] = others.find(([i]) => `${i}` === route().query.with) ?? others[0] ?? [];
  const list = others.length > 1 && h(".row", t`Beside`, choice(t`Beside`, "with", others));
  return [other, list];
}

const alone = (remedy) => notice("info", t`There is no second run.`, remedy);

// When an event ends, and whether it does, is left out: that happens later.
const signatureOf = (run, event) =>
  event && [event.t, event.kind, run.lanes[event.lane]?.name, event.text, event.bytes].join();

// What the simulator adds afterwards is no part of a run.
const eventsOf = (run) => run.events.filter(({ area }) => area !== "replay");

export async function comparison(number, recording) {
  const [other, list] = otherOf(number, recording);
  if (other === undefined)
    return alone(t`Fork this one, or start the Console with --beside and another recording.`);
  const numbers = [number, other];
  const runs = await Promise.all(numbers.map(loadRun));
  const events = runs.map(eventsOf);
  const length = Math.max(...events.map((all) => all.length));
  let same = 0;
  const differs = () =>
    signatureOf(runs[0], events[0][same]) !== signatureOf(runs[1], events[1][same]);
  while (same < length && !differs()) ++same;
  if (same === length)
    return [list, notice("ok", t`The runs are the same in all their ${count(same)} events.`)];
  const side = (run, i) => {
    const parting = events[i][same];
    const told = (event) => [
      h(event === parting ? "mark" : "span", whatHappened(event)),
      h("small", whoseEvent(run, event), event.bytes > 0 && ` · ${count(event.bytes)} B`),
    ];
    return h(
      "section.card",
      h("header.row", h("h2", recording.runs[numbers[i]].title)),
      table(`${i + 1}: ${run.title}`, events[i].slice(Math.max(same - BEFORE, 0), same + AFTER), [
        [t`Time`, (event) => eventLink(event, 9, { run: numbers[i] }), "number"],
        [t`Event`, told, "prose"],
      ]),
      !parting && h("p", h("mark", t`The run ends here.`)),
    );
  };
  return [
    list,
    notice(
      "info",
      t`The runs have ${count(same)} events in common. The first that differs is marked.`,
    ),
    h(".columns", runs.map(side)),
  ];
}

const scripts = new Map();

function scriptOf(number) {
  const read = (response) => (response.ok ? response.text() : Promise.reject());
  const forget = () => (scripts.delete(number), "");
  if (!scripts.has(number))
    scripts.set(
      number,
      fetch(url(["recording", "script"], { run: number }))
        .then(read)
        .catch(forget),
    );
  return scripts.get(number);
}

// corpus_test.cc runs each script of that folder, and demands that it is clean (REPLAY-7).
const asTest = (script) =>
  `cat > sim-tests/corpus/seed-${parseInt(script.slice(5))}.script <<'END'\n${script.replace(/^END$/gm, "#")}END\n`;

async function copy(text) {
  try {
    await navigator.clipboard.writeText(text);
    say(t`Copied. Paste it into a shell in the source tree; tools/test runs it.`);
  } catch {
    say(t`The browser does not allow copying here. Download the script.`);
  }
}

async function schedule(number, { runs }) {
  const [run, script] = await Promise.all([loadRun(number), scriptOf(number)]);
  const file = quoted(runs[number].file);
  const lines = script.split("\n").length - 1;
  const isShort = lines > 0 && lines <= MOST_SCRIPT_LINES;
  const [violation] = run.violations;
  const end = Math.max(1, violation?.t ?? 0, ...run.faults.map(({ until }) => until));
  const span = ({ t, until }) => bar(0.02 + (0.98 * (until - t)) / end, "warn", (0.98 * t) / end);
  const download = { href: url(["recording", "script"], { run: number }), download: "run.script" };
  return h(
    "section.card",
    h(
      "header.row",
      h("h2.grow", runs[number].title),
      isShort && button(t`Copy as a test`, () => copy(asTest(script))),
      lines > 0 && h("a.button", download, t`Download the script`),
    ),
    facts([
      [t`Faults`, count(run.faults.length)],
      [t`Messages`, count(run.messages.size)],
      [t`Events`, count(run.events.length)],
      [t`Violation`, violation ? toned(whatHappened(violation), "bad") : t`None.`],
      [t`Replay`, h("code", `rmq-sim replay ${file}`)],
      violation && !isShort && [t`Shrink`, h("code", `rmq-sim shrink ${file}`)],
    ]),
    table(`${t`Faults`} ${number}`, run.faults, [
      [t`Time`, (fault) => eventLink(fault, 3, { run: number }), "number"],
      [t`Timeline`, span],
      [t`Fault`, ({ text }) => text.replace("fault: ", ""), "prose"],
    ]),
    isShort && h("pre", { tabindex: 0 }, script),
  );
}

export async function schedules(number, recording) {
  const [other, list] = otherOf(number, recording);
  const numbers = other === undefined ? [number] : [number, other];
  return [
    list,
    h(".columns", await Promise.all(numbers.map((one) => schedule(one, recording)))),
    other === undefined &&
      alone(t`To see the shrunken run here, write a recording of it and name that with --beside.`),
  ];
}
