// Who has changed what through this Console. A change of settings can be undone here.
import { ask, change, cluster, session } from "../api.js";
import { adminAction, form } from "../components/form.js";
import { badge, button, filterBox, heading } from "../components/parts.js";
import { say } from "../components/notices.js";
import { list } from "../components/table.js";
import { h } from "../dom.js";
import { time } from "../format.js";
import { route } from "../router.js";
import { t, told } from "../words.js";
import { confirmation, dangersOf } from "./settings.js";

const json = (value) => value != null && h("code", JSON.stringify(value));

// Each server gets back its own values.
async function undo({ subject, before }) {
  const { servers } = await ask(["config", subject]);
  const requests = Object.entries(before).map(([name, set]) => [
    "PATCH",
    ["config", subject],
    {
      set,
      servers: servers
        .filter(({ server, address }) => name === server || name.endsWith(address))
        .map(({ address }) => address),
    },
  ]);
  const { danger, notices } = await dangersOf(...requests);
  form({
    title: t`Undo`,
    danger,
    submit: t`Apply`,
    view: () => [
      Object.entries(before).map(([name, set]) => h("p", h("b", name), " ", json(set))),
      notices,
    ],
    request: () => requests.every(([, , body]) => body.servers.length) && requests[0],
    async send() {
      const results = (await Promise.all(requests.map((request) => change(...request)))).flatMap(
        (answer) => answer.results,
      );
      return { ok: results.every(({ ok }) => ok), results };
    },
    done: confirmation,
  });
}

const COLUMNS = [
  [t`Time`, (row) => time(row.at)],
  [t`User`, (row) => [row.user, h("small", row.from)]],
  [
    t`Event`,
    (row) => [row.action, h("small", row.cluster && `${row.cluster}: `, row.subject)],
    "cut",
  ],
  [t`Before`, (row) => json(row.before), "prose"],
  [t`After`, (row) => json(row.after), "prose"],
  [
    t`State`,
    (row) => [
      row.ok ? badge(t`OK`, "good") : badge(t`Failed`, "bad"),
      " ",
      row.action === "config.change" &&
        (!session.clusters.length || row.cluster === cluster()) &&
        Object.keys(row.before ?? {}).length > 0 &&
        adminAction(t`Undo`, () => undo(row)),
      h("small", told(row.note)),
    ],
    "prose",
  ],
];

const save = async () =>
  (await import("./export.js")).exportAudit(route().query.q).catch(({ cause }) => say(told(cause)));

export async function audit() {
  const [, view] = await list("audit", t`Audit`, COLUMNS);
  return [heading(t`Audit`, "", filterBox(t`Filter`), button(t`Export`, save)), view];
}
