// The life of a message, of a cluster or of a simulated run: a row and a bar for each step.
//
// A step is {name, at, ms, who, text}, with times in ms; `ms` is null for an instant. With a `tone`
// it is something that happened, without one the time between two such. `leadsTo` and `whoLeadsTo`
// are addresses for `text` and `who`.
import { h } from "../dom.js";
import { duration } from "../format.js";
import { TimeAxis } from "../run/axis.js";
import { t } from "../words.js";
import { bar } from "./chart.js";
import { badge, card } from "./parts.js";
import { table } from "./table.js";

// It is negative where two clocks differ.
export function took(ms) {
  if (ms < 0) return `−${took(-ms)}`;
  return ms > 0 && ms < 1 ? `${+(ms * 1000).toPrecision(3)} µs` : duration(ms);
}

// The Trace Event Format, which Perfetto and chrome://tracing open: a process for each `who`.
// Slices of a thread must nest, so those that overlap get threads of their own.
function traceOf(title, steps, begin) {
  const owners = [...new Set(steps.map(({ who }) => who ?? title))];
  const busyUntil = owners.map(() => []);
  const events = steps
    .toSorted((a, b) => a.at - b.at)
    .map(({ name, at, ms, who, text }) => {
      const owner = owners.indexOf(who ?? title);
      const [ts, dur] = [at - begin, Math.max(ms, 0)].map((time) => Math.round(time * 1e6) / 1e3);
      const threads = busyUntil[owner];
      const free = [...threads, 0].findIndex((until) => until <= ts);
      threads[free] = ts + dur;
      const kind = ms == null ? { ph: "i", s: "t" } : { ph: "X", dur };
      return { name, cat: "message", ...kind, ts, pid: owner + 1, tid: free + 1, args: { text } };
    });
  const names = owners.map((name, i) => ({
    name: "process_name",
    ph: "M",
    pid: i + 1,
    args: { name },
  }));
  return JSON.stringify({ traceEvents: [...names, ...events], otherData: { title, begin } });
}

// `timeOf` makes a text of an `at`.
export function waterfall(title, steps, { whoTitle, timeOf, below }) {
  const begin = Math.min(...steps.map(({ at }) => at));
  const inNs = (ms) => Math.round((ms - begin) * 1e6);
  const ends = ({ at, ms }) => [at, at + Math.max(ms ?? 0, 0)].map(inNs);
  const axis = TimeAxis.ofMoments(steps.flatMap(ends));
  const linked = (text, href) => (href ? h("a", { href }, text) : text);
  function barOf(step) {
    const [from, to] = ends(step).map((ns) => (0.99 * axis.placeOf(ns)) / axis.length);
    return bar(0.01 + to - from, `span ${step.tone ?? "between"}`, from);
  }
  const rows = table(
    t`Trace`,
    steps.map((step, key) => ({ key, step })),
    [
      [t`Event`, ({ name, tone }) => (tone ? badge(name, tone) : h("span.dim", name))],
      [t`After`, ({ at }) => h("span", { title: timeOf(at) }, `+${took(at - begin)}`), "number"],
      [t`Timeline`, barOf],
      [t`Took`, ({ ms }) => took(ms), "number"],
      [whoTitle, ({ who, whoLeadsTo }) => linked(who, whoLeadsTo)],
      [t`Details`, ({ text, leadsTo }) => linked(text, leadsTo), "prose"],
    ].map(([name, cell, look]) => [name, ({ step }) => cell(step), look]),
  );
  const href = `data:application/json,${encodeURIComponent(traceOf(title, steps, begin))}`;
  const download = `${title.replace(/[^\w-]/g, "-")}.trace.json`;
  return card(
    t`Trace`,
    [rows, below],
    h("small", t`The bars shorten long times.`),
    h("a.button", { href, download }, t`Export as a trace`),
  );
}
