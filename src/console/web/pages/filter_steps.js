// A filter taken apart, with what each part gives for one message.
import { ask } from "../api.js";
import { failure } from "../components/notices.js";
import { badge, card, submitted } from "../components/parts.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { amend, route } from "../router.js";
import { t } from "../words.js";
import { filterFields, filterOf } from "./browse.js";

const COLUMNS = [
  [t`SQL filter`, ({ depth, text }) => h("code", "· ".repeat(depth), text), "prose"],
  [
    t`Result`,
    ({ holds }) =>
      holds == null
        ? badge(t`unknown`, "warn")
        : holds
          ? badge(t`true`, "good")
          : badge(t`false`, "bad"),
  ],
  [
    t`Value`,
    ({ values }) =>
      Object.entries(values).map(([name, value]) => h("", `${name} = ${value ?? "NULL"}`)),
    "prose",
  ],
];

export async function filterSteps(path) {
  const { query } = route();
  const rows = ({ steps }) => table(t`SQL filter`, steps, COLUMNS);
  return card(t`A filter, step by step`, [
    h(
      "form.row",
      { onsubmit: submitted(amend) },
      filterFields(),
      h("button", t`Explain the filter`),
    ),
    query.filter && (await ask([...path, "steps"], filterOf(query)).then(rows, failure)),
  ]);
}
