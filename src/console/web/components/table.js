// Tables. A column is [title, function from a row to its cell, class, field to sort by].
import { get } from "../api.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { here, route } from "../router.js";
import { t } from "../words.js";
import { known } from "./notices.js";

const PAGE = 50;

export const figure = (title, field, format = count) => [
  title,
  (row) => known(row, field, format),
  "number",
  `-${field}`,
];
export const plain = (title, field, look) => [title, (row) => row[field] ?? "–", look];

function head([title, , look, field], sort) {
  const isSorted = field && sort?.replace("-", "") === field.replace("-", "");
  const next = isSorted ? `-${sort}`.replace("--", "") : field;
  return h(
    "th",
    { class: look, "aria-sort": isSorted && (sort[0] === "-" ? "descending" : "ascending") },
    sort && field ? h("a", { href: here({ sort: next, offset: null }) }, title) : title,
  );
}

export const headRow = (columns, sort, attributes) =>
  h(
    "tr",
    { ...attributes },
    columns.map((column) => head(column, sort)),
  );

export const bodyRow = (columns, row, attributes) =>
  h(
    "tr",
    { key: row.place ?? row.clientId ?? row.address ?? row.name ?? row.key, ...attributes },
    columns.map(([title, cell, look]) => h("td", { class: look, "data-title": title }, cell(row))),
  );

// With `sort`, the titles are links that change it in the address.
export function table(label, rows, wanted, { sort, empty = t`None.` } = {}) {
  if (!rows.length) return h("p.dim", empty);
  const columns = wanted.filter(Boolean);
  return h(
    ".scroll",
    { role: "group", "aria-label": label, tabindex: 0 },
    h(
      "table",
      h("thead", headRow(columns, sort)),
      h(
        "tbody",
        rows.map((row) => bodyRow(columns, row)),
      ),
    ),
  );
}

// Says that `size` rows from `first` on are shown, and leads to those before and behind.
export function pager(first, size, total) {
  const end = Math.min(first + size, total);
  const turn = (text, by) =>
    h("a.button", { key: text, href: here({ offset: Math.max(0, first + by) || null }) }, text);
  return (
    total > 0 &&
    h(
      "p.row",
      h("small.grow", t`${count(first + 1)}–${count(end)} of ${count(total)}`),
      first > 0 && turn(t`Previous`, -size),
      end < total && turn(t`Next`, size),
    )
  );
}

// One page of a list of the API, which filters and sorts as the address says.
export async function list(path, label, columns, defaultSort, read = get) {
  const { q, kind, sort = defaultSort, offset = 0 } = route().query;
  const answer = await read(path.split("/"), { q, kind, sort, offset, limit: PAGE });
  const view = h(
    ".card",
    table(label, answer.items, columns, { sort, empty: q ? t`Nothing matches.` : t`None.` }),
    pager(+offset, PAGE, answer.total),
  );
  return [answer, view];
}
