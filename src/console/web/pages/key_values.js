// The key-value store of the NameServers. Each has its own, so they may differ.
import { ask, mayAdminister } from "../api.js";
import { adminAction, field, fields, form } from "../components/form.js";
import { missing } from "../components/notices.js";
import { badge, input, link, spaced, submitted } from "../components/parts.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { amend, route } from "../router.js";
import { t } from "../words.js";

function edit(namespace, old) {
  const values = {
    namespace,
    key: old?.key ?? "",
    value: old?.values.find((one) => one != null) ?? "",
  };
  form({
    title: old ? t`Edit ${old.key}` : t`New key`,
    submit: t`Save`,
    view: () =>
      fields(
        !old && field(values, "namespace", t`Namespace`, { required: true }),
        !old && field(values, "key", t`Key`, { required: true }),
        field(values, "value", t`Value`, { rows: 3 }),
      ),
    request: () => ["PUT", ["kv"], values],
    done: () => amend({ namespace: values.namespace }),
  });
}

const remove = (namespace, { key }) =>
  form({
    title: t`Delete ${key}`,
    submit: t`Delete`,
    danger: true,
    view: () => h("p", t`It is deleted on all NameServers.`),
    request: () => ["DELETE", ["kv"], { namespace, key }],
  });

export async function keyValues() {
  const answer = await ask(["kv"], { namespace: route().query.namespace });
  const { namespace, namespaces, servers, items } = answer;
  const differs = ({ values }) => new Set(values).size > 1;
  const value = (row) =>
    differs(row)
      ? row.values.map((one, i) => h("", h("span.dim", `${servers[i]}: `), h("code", one ?? "–")))
      : h("code", row.values[0]);
  return [
    missing(answer),
    h(
      "form.row",
      { onsubmit: submitted(amend) },
      input("namespace", t`Namespace`, { value: namespace }),
      h("button", t`Show`),
      h(
        ".row.grow",
        namespaces.map((name) => link(name, ["settings", "kv"], { namespace: name })),
      ),
      adminAction(t`New key`, () => edit(namespace), "primary"),
    ),
    h(
      ".card",
      table(namespace, items, [
        [
          t`Key`,
          (row) => spaced([h("code", row.key), differs(row) && badge(t`Differing`, "warn")]),
          "cut",
        ],
        [t`Value`, value, "prose"],
        mayAdminister() && [
          t`Actions`,
          (row) =>
            spaced([
              adminAction(t`Edit`, () => edit(namespace, row)),
              adminAction(t`Delete`, () => remove(namespace, row), "bad"),
            ]),
        ],
      ]),
    ),
  ];
}
