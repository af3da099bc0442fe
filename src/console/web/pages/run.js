// A simulated run, event by event. Each tab is loaded when it is opened.
import { bar } from "../components/chart.js";
import { badge, button, card, heading, link, tabs } from "../components/parts.js";
import { recorded } from "../components/slider.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { percent } from "../format.js";
import { lazy } from "../router.js";
import { t } from "../words.js";
import { atSecond, eventLink, loadRun } from "./run_parts.js";

await new Promise((done) => {
  const sheet = { rel: "stylesheet", href: "run/viewer.css", onload: done, onerror: done };
  document.head.append(Object.assign(document.createElement("link"), sheet));
});

const timeline = lazy("pages/run_timeline", "timeline");
const forkForm = lazy("pages/run_fork", "forkForm");
const comparison = lazy("pages/run_compare", "comparison");
const schedules = lazy("pages/run_compare", "schedules");
const lives = lazy("pages/run_life", "lives");

// spec/sim/oracle.md. A last element of true: only runs with replicas check it.
// Few runs check I18 and I19, which are listed only when they are broken.
const INVARIANTS = [
  ["I1", t`What was answered SEND_OK is there`],
  ["I2", t`A queue offset means one message, for good`],
  ["I3", t`Queues and index say what the log says`],
  ["I4", t`Nobody reads what may still be lost`],
  ["I5", t`Committed offsets lie behind what was handled, and are kept`],
  ["I6", t`Every message reaches every group that wants it`],
  ["I7", t`Without faults no message comes twice`],
  ["I8", t`An orderly group handles a queue in its order`],
  ["I9", t`A delayed message is delivered on time, and once`],
  ["I10", t`What was committed is visible once, and nothing else`],
  ["I11", t`A term has one leader, and replicas have equal logs`, true],
  ["I12", t`NameServers list the brokers that run`],
  ["I13", t`Servers start and stay`],
  ["I14", t`Answered changes of topics and groups are kept`],
  ["I15", t`Nothing is stuck or late`],
  ["I16", t`Nothing is kept for clients that have gone`],
  ["I17", t`Retention deletes only the oldest messages`],
  ["I20", t`No input crashes a server`],
  ["I21", t`Each error and each dropped message has a cause`],
];

// What a run with real clients checks: spec/sim/serve.md.
const OF_SERVED_RUNS = ["I1", "I2", "I3", "I4", "I11", "I13", "I21"];

async function invariants(run) {
  const checked = INVARIANTS.filter(
    ([name, , ofReplicas]) =>
      (!ofReplicas || run.hasReplicas) && (!run.isServed || OF_SERVED_RUNS.includes(name)),
  );
  const demands = new Map(checked);
  const names = new Set([...demands.keys(), ...run.violations.map(({ checker }) => checker)]);
  const rows = [...names].map((name) => ({
    name,
    broken: run.violations.find(({ checker }) => checker === name),
  }));
  const lane = ({ broken }) => {
    const x = Math.min((100 * (broken?.t ?? run.end)) / run.end, broken ? 99 : 100);
    return h(
      "svg.bar.span.good",
      { viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
      h("rect", { width: x, height: 1 }),
      h("rect.broken", { x, width: 100 - x, height: 1 }),
    );
  };
  const cause = ({ broken }) =>
    broken && [
      h("span.toned.bad", broken.text),
      " ",
      link(t`Why?`, ["run"], { event: broken.number, why: "yes" }),
    ];
  return [
    card(
      t`Invariants`,
      table(t`Invariants`, rows, [
        [t`Name`, ({ name }) => h("b", name)],
        [t`Timeline`, lane],
        [
          t`State`,
          ({ broken }) => (broken ? badge(t`Broken`, "bad") : badge(t`No violation`, "good")),
        ],
        [t`Time`, ({ broken }) => broken && eventLink(broken), "number"],
        [t`Requires`, (row) => [demands.get(row.name), h("p", cause(row))], "prose"],
      ]),
      h(
        "small",
        t`A violation has the time at which it was noticed. The run of a record ends with its failure.`,
      ),
    ),
    run.violations.length > 0 && !run.isServed && card(t`When did it go wrong?`, odds(run)),
  ];
}

const odds = ({ noReturn, odds }) => [
  noReturn && h("p", t`The failure was inevitable from here on:`, " ", eventLink(noReturn)),
  odds.length > 0 && h("p.dim", t`Runs that go on by chance and fail`),
  table(
    t`When did it go wrong?`,
    odds,
    [
      [t`Rewound to`, (row) => atSecond(row.t), "number"],
      [t`Odds`, ({ failed, runs }) => bar(failed / runs, "span bad")],
      [
        t`Failed`,
        ({ failed, runs }) => `${failed} / ${runs} · ${percent(failed / runs)}`,
        "number",
      ],
    ],
    { empty: t`A recording written with --odds 10 says how likely the failure was at each time.` },
  ),
];

export async function run({ query }) {
  const recording = await recorded();
  const number = +(query.run ?? 0);
  const run = await loadRun(number);
  const broken = new Set(run.violations.map(({ checker }) => checker));
  return [
    heading(
      recording.title,
      broken.size
        ? badge(t`Breaks ${[...broken].join(", ")}`, "bad")
        : badge(t`No violation`, "good"),
      !run.isServed && button(t`Fork here`, () => forkForm(run, number, recording)),
    ),
    await tabs(t`Run`, ["run"], {
      timeline: [t`Timeline`, () => timeline(run, recording)],
      invariants: [t`Invariants`, () => invariants(run)],
      messages: [t`Messages`, () => lives(run, recording)],
      schedule: [t`Schedule`, () => schedules(number, recording)],
      compare: [t`Compare`, () => comparison(number, recording)],
    }),
  ];
}
