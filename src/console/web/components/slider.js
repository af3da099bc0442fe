// Puts every page at a moment of a recording: `at` in the address.
import { ask } from "../api.js";
import { h } from "../dom.js";
import { amend, route } from "../router.js";
import { t } from "../words.js";
import { select } from "./parts.js";

const TONES = { start: "good", violation: "bad", crash: "bad", note: "info" };
let picked;

export async function slider() {
  const { title, times, events } = await ask(["recording"]);
  const at = +(route().query.at ?? times.at(-1));
  const since = (ms) => `${((ms - times[0]) / 1000).toFixed(1)} s`;
  // The first state that shows an event's effect.
  const stateOf = (event) => times.find((time) => time >= event.at) ?? times.at(-1);
  const current =
    events[picked] && stateOf(events[picked]) === at
      ? picked
      : events.findLastIndex((event) => stateOf(event) <= at);
  const x = (event) => (times.indexOf(stateOf(event)) / (times.length - 1 || 1)) * 100;
  return h(
    ".recording.row",
    h("b", title),
    h(
      ".grow",
      h(
        "svg",
        { viewBox: "0 0 100 1", preserveAspectRatio: "none", "aria-hidden": "true" },
        events.map((event) =>
          h("path", { d: `M${x(event)} 0V1`, class: TONES[event.kind] ?? "warn" }),
        ),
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
      events.map((event, i) => [i, `${since(event.at)} · ${event.node ?? ""} ${event.text}`]),
    ),
  );
}
