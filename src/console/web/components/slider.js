// Puts every page at a moment of a recording: `at` in the address.
import { ask } from "../api.js";
import { h } from "../dom.js";
import { amend, go, here, route } from "../router.js";
import { t } from "../words.js";
import { badge, card, select } from "./parts.js";
import { plain, table } from "./table.js";

const TONES = { start: "good", violation: "bad", crash: "bad", note: "info" };
const toneOf = (kind) => TONES[kind] ?? "warn";
let picked;

export async function recorded() {
  const recording = await ask(["recording"], { run: route().query.run });
  const { times, runs } = recording;
  // One seed of two builds has one title.
  const isAmbiguous = (run) => runs.some((other) => other !== run && other.title === run.title);
  return {
    ...recording,
    runs: runs.map((run) =>
      isAmbiguous(run) ? { ...run, title: `${run.title} · ${run.file}` } : run,
    ),
    at: +(route().query.at ?? times.at(-1)),
    since: (ms) => `${((ms - times[0]) / 1000).toFixed(1)} s`,
    // The first state that shows an event's effect.
    stateOf: (event) => times.find((time) => time >= event.at) ?? times.at(-1),
  };
}

export async function openAtViolation() {
  const { events } = await recorded();
  if (events.some(({ kind }) => kind === "violation")) location.replace("#/run");
}

// What led to the state that is shown, the newest first.
export async function latestEvents() {
  const { events, at, since, stateOf } = await recorded();
  return card(
    t`Events`,
    table(
      t`Events`,
      events
        .filter((event) => stateOf(event) <= at)
        .slice(-5)
        .reverse(),
      [
        [t`Time`, (event) => h("a", { href: here({ at: stateOf(event) }) }, since(event.at))],
        [t`Event`, ({ kind }) => badge(kind, toneOf(kind))],
        plain(t`Server`, "node"),
        plain(t`Details`, "text", "prose"),
      ],
    ),
  );
}

// Where each state is on the slider, from 0 to 1. Faults often come within seconds of a run of
// minutes: the states around them get two thirds of the width, if they would have less.
function positionsOf(times, events) {
  const faults = events.filter(({ kind }) => !/^(start|stop|note)$/.test(kind));
  const isNear = times
    .slice(1)
    .map((time) => faults.some(({ at }) => time >= at - 1000 && time <= at + 5000));
  const near = isNear.filter(Boolean).length;
  const weight = Math.max(1, (2 * (isNear.length - near)) / near);
  const sums = [0];
  for (const one of isNear) sums.push(sums.at(-1) + (one ? weight : 1));
  return sums.map((sum) => sum / (sums.at(-1) || 1));
}

const STEPS = { ArrowLeft: -1, ArrowDown: -1, ArrowRight: 1, ArrowUp: 1 };

export async function slider() {
  const { title, runs, times, events, at, since, stateOf } = await recorded();
  const current =
    events[picked] && stateOf(events[picked]) === at
      ? picked
      : events.findLastIndex((event) => stateOf(event) <= at);
  const positions = positionsOf(times, events);
  const x = (event) => positions[times.indexOf(stateOf(event))] * 100;
  const indexAt = (moment) =>
    Math.max(
      0,
      times.findLastIndex((time) => time <= moment),
    );
  function oninput({ target }) {
    const distances = positions.map((position) => Math.abs(position - target.value));
    amend({ at: times[distances.indexOf(Math.min(...distances))] });
  }
  function onkeydown(event) {
    if (!STEPS[event.key] || event.altKey) return;
    event.preventDefault();
    const index = indexAt(route().query.at ?? at);
    amend({ at: times[index + STEPS[event.key]] ?? times[index] });
  }
  return h(
    ".recording.row",
    runs.length === 1
      ? h("b", title)
      : select(
          {
            "aria-label": t`Run`,
            value: route().query.run ?? 0,
            onchange: ({ target }) => go(route().path, { run: target.value }),
          },
          runs.map(({ title }, i) => [i, title]),
        ),
    h(
      ".grow",
      h(
        "svg",
        { viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
        events.map((event) => h("path", { d: `M${x(event)} 0V1`, class: toneOf(event.kind) })),
      ),
      h("input", {
        type: "range",
        max: 1,
        step: "any",
        value: positions[indexAt(at)],
        "aria-label": t`Time`,
        "aria-valuetext": since(at),
        oninput,
        onkeydown,
      }),
    ),
    h("code", since(at)),
    select(
      {
        "aria-label": t`Events`,
        value: current,
        onchange: ({ target }) => amend({ at: stateOf(events[(picked = +target.value)]) }),
      },
      events.map((event, i) => [i, `${since(event.at)} · ${event.text}`]),
    ),
  );
}
