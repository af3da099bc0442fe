// The same run until a time, with one more fault from then on.
import { field, fields, form } from "../components/form.js";
import { notice } from "../components/notices.js";
import { h } from "../dom.js";
import { go, route } from "../router.js";
import { t } from "../words.js";
import { quoted } from "./run_parts.js";

const FAULTS = [
  ["crash", t`Crash`],
  ["power-cut", t`Power cut`],
  ["partition", t`Partition`],
  ["pause", t`Pause`],
  ["slow-disk", t`Slow disk`],
  ["clock-skew", t`Clock off by an hour`],
  ["lose-disk", t`Lost disk`],
];

// The first and the last millisecond in which there can be a fault.
function stormOf(run) {
  const storm = run.events.find(({ area }) => area === "storm");
  const from = Math.ceil((storm?.t ?? 0) / 1e6);
  return [from, from + 1000 * (storm?.text.match(/([\d.]+) s$/)?.[1] ?? 0) - 2];
}

export function forkForm(run, number, { begin, runs, mayFork }) {
  const brokers = run.lanes.filter(({ name }) => name.endsWith("/broker"));
  const [from, to] = stormOf(run);
  const now = route().query.at - begin;
  const values = {
    fault: "crash",
    broker: brokers[0].machine,
    at: (now >= from && now <= to ? now : Math.round((from + to) / 2)) / 1000,
    lasts: 3,
  };
  const command = ({ fault, broker, at, lasts }) =>
    `rmq-sim fork ${quoted(runs[number].file)} --at ${at} --fault ${fault} --on ${quoted(broker)} --for ${lasts}`;
  const [min, max] = [from / 1000, to / 1000];
  const inMs = (seconds) => Math.round(seconds * 1000);
  form({
    title: t`Fork here`,
    submit: t`Fork`,
    view: () => [
      h("p", t`The run is the same until that time, and goes on with one more fault.`),
      fields(
        field(values, "fault", t`Fault`, { options: FAULTS }),
        field(values, "broker", t`Broker`, { options: brokers.map(({ machine }) => machine) }),
        field(values, "at", t`At second`, {
          min,
          max,
          step: "any",
          hint: t`The storm lasts from ${min} to ${max} s.`,
        }),
        field(values, "lasts", t`For seconds`, { min: 0, step: "any" }),
      ),
      h("pre", { tabindex: 0 }, command(values)),
      !mayFork &&
        notice(
          "info",
          t`This Console does not fork for you; the command does.`,
          t`It needs --simulator rmq-sim, and the role operator.`,
        ),
    ],
    request: ({ fault, broker, at, lasts } = values) =>
      mayFork && [
        "POST",
        ["recording", "forks"],
        { run: number, fault, broker, after: inMs(at), lasts: inMs(lasts) },
      ],
    done: (answer) => void go(["run", "compare"], { run: answer.run, with: number }),
  });
}
