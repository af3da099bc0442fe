// A list of the API that scrolls as a whole, while only the rows near the view are fetched and
// drawn. The address has the first row in view as `offset`. Each row has one line.
import { get } from "../api.js";
import { h } from "../dom.js";
import { amend, redraw, route } from "../router.js";
import { t } from "../words.js";
import { bodyRow, headRow, pager } from "./table.js";

const ROW_PX = 32;
const AROUND_PX = 240; // What the page has above and below the rows.
const SPARE_ROWS = 8; // On each side of the view, so that Tab and screen readers find a next one.
const ROWS_OF_CALL = 50;

// `first` runs ahead of the address during a scroll: browsers limit how often that may change.
let position = {};

// Rows are fetched in whole blocks, so that the calls of one state repeat.
async function rowsOf(name, query, from, to) {
  const begin = from - (from % ROWS_OF_CALL);
  const calls = [];
  for (let offset = begin; offset < to; offset += ROWS_OF_CALL)
    calls.push(get([name], { ...query, offset, limit: ROWS_OF_CALL }));
  const answers = await Promise.all(calls);
  return [answers[0], answers.flatMap(({ items }) => items).slice(from - begin, to - begin)];
}

// The handlers that keep the scroll of a node and `own.first` the same.
function scrolling(own, queryAt) {
  const { hash } = location;
  return {
    ondrawn(node) {
      if (node.position !== own && (node.position || own.first))
        node.scrollTop = own.first * ROW_PX;
      node.position = own;
      // The row that had the focus has left the view.
      if (own.focused?.isConnected === false && document.activeElement === document.body) {
        own.focused = null;
        node.focus({ preventScroll: true });
      }
    },
    onscroll({ target }) {
      const first = Math.round(target.scrollTop / ROW_PX);
      if (first === own.first) return;
      own.first = first;
      own.focused = target.querySelector(":focus");
      redraw();
    },
    onscrollend() {
      if (hash !== location.hash) return;
      own.query = queryAt(own.first);
      amend({ offset: own.first || null });
    },
  };
}

// Returns the answer and the view, as list() of table.js does.
export async function longList(name, label, columns, defaultSort) {
  const { q, kind, sort = defaultSort, offset } = route().query;
  const queryAt = (first) => JSON.stringify([name, q, kind, sort, first]);
  const wanted = Math.max(0, offset | 0);
  if (position.query !== queryAt(wanted)) position = { query: queryAt(wanted), first: wanted };
  const [own, { first }] = [position, position];
  const size = Math.max(10, Math.floor((innerHeight - AROUND_PX) / ROW_PX));
  const from = Math.max(0, first - SPARE_ROWS);
  const [answer, rows] = await rowsOf(name, { q, kind, sort }, from, first + size + SPARE_ROWS);
  const { total } = answer;
  if (!total) return [answer, h(".card", h("p.dim", q ? t`Nothing matches.` : t`None.`))];
  if (first >= total) {
    own.first = Math.max(0, total - size);
    return longList(name, label, columns, defaultSort);
  }
  const below = Math.max(0, total - from - rows.length);
  const gap = (count) =>
    h(
      "tbody",
      { "aria-hidden": "true" },
      count > 0 && h("tr", { style: `height:${count * ROW_PX}px` }),
    );
  const view = h(
    ".scroll.long",
    {
      role: "group",
      "aria-label": label,
      tabindex: 0,
      style: `max-height:${(size + 1) * ROW_PX}px`,
      ...scrolling(own, queryAt),
    },
    h(
      "table",
      { "aria-rowcount": total + 1 },
      h("thead", headRow(columns, sort, { "aria-rowindex": 1 })),
      gap(from),
      h(
        "tbody",
        rows.map((row, i) => bodyRow(columns, row, { "aria-rowindex": from + i + 2 })),
      ),
      gap(below),
    ),
  );
  return [answer, h(".card", view, pager(first, size, total))];
}
