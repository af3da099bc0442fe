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

export async function slider() {
  const { title, runs, times, events, at, since, stateOf } = await recorded();
  const current =
    events[picked] && stateOf(events[picked]) === at
      ? picked
      : events.findLastIndex((event) => stateOf(event) <= at);
  const x = (event) => (times.indexOf(stateOf(event)) / (times.length - 1 || 1)) * 100;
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
        max: times.length - 1,
        value: times.findLastIndex((time) => time <= at),
        "aria-label": t`Time`,
        "aria-valuetext": since(at),
        oninput: ({ target }) => amend({ at: times[target.value] }),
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
