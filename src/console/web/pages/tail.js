// Messages as they arrive. The list stands still while it is paused, pointed at or has the focus.
import { call, url } from "../api.js";
import { failure, missing } from "../components/notices.js";
import { button, input, select, submitted } from "../components/parts.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { redraw, route } from "../router.js";
import { t } from "../words.js";
import { apply, filterFields, filterOf, messageTable } from "./browse.js";

const KEPT = 100;
let open;

function follow(target) {
  const state = { target, source: new EventSource(target), newest: [], shown: [] };
  state.source.addEventListener("messages", ({ data }) => {
    state.last = JSON.parse(data);
    state.newest = [...state.last.items.reverse(), ...state.newest].slice(0, KEPT);
    if (!state.paused && !document.querySelector(".tail tbody:is(:hover, :focus-within)"))
      state.shown = state.newest;
    redraw();
  });
  // An EventSource does not tell why it was refused.
  state.source.onerror = async () => {
    if (state.source.readyState !== EventSource.CLOSED) return;
    state.error = await call("GET", target).catch((error) => error);
    redraw();
  };
  return state;
}

function stop() {
  open?.source.close();
  open = null;
}
addEventListener("hashchange", stop);

export async function tail(topic) {
  const { query } = route();
  const topics = [topic, ...(query.also?.match(/[^\s,]+/g) ?? [])];
  const target = url(["topics", topics.join(), "tail"], { ...filterOf(query), rate: query.rate });
  if (open?.target !== target) {
    stop();
    open = follow(target);
  }
  const { last, shown, paused, error } = open;
  return [
    h(
      "form.row",
      { onsubmit: submitted(apply) },
      filterFields(),
      input("also", t`More topics`),
      select(
        { name: "rate", "aria-label": t`Shown at most`, value: query.rate ?? 100 },
        [2, 10, 100].map((rate) => [rate, t`${rate} a second`]),
      ),
      h("button", t`Show`),
      button(paused ? t`Resume` : t`Pause`, () => ((open.paused = !paused), redraw())),
    ),
    error && failure(error),
    last && [
      missing(last),
      h(
        "small",
        t`${count(last.scanned)} scanned, ${count(last.matched)} matched, ${count(last.skipped)} skipped`,
      ),
    ],
    h(".card.tail", messageTable(shown, topics.length > 1)),
  ];
}
