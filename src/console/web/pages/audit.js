// Who has changed what, through this Console or with another tool. The Console's own changes of
// settings can be undone here.
import { ask, change, cluster, get, session } from "../api.js";
import { adminAction, form } from "../components/form.js";
import { badge, button, choice, filterBox, heading } from "../components/parts.js";
import { missing, say } from "../components/notices.js";
import { list } from "../components/table.js";
import { h } from "../dom.js";
import { time } from "../format.js";
import { route } from "../router.js";
import { t, told } from "../words.js";
import { linesOf, sentenceOf } from "./audit_words.js";
import { confirmation, dangersOf } from "./settings.js";

const MOST_LINES = 4;

function values(value) {
  const lines = linesOf(value).map(([name, text]) => h("div", h("small", name), h("code", text)));
  const more = lines.slice(MOST_LINES);
  return [
    lines.slice(0, MOST_LINES),
    more.length > 0 && h("details", h("summary.dim", t`And ${more.length} more.`), more),
  ];
}

const user = (row) => [
  row.server && !row.user ? t`Unsigned` : row.user,
  row.onBehalfOf && h("small", t`on behalf of ${row.onBehalfOf}`),
  h("small", row.from),
];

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
      Object.entries(before).map(([name, set]) => h("", h("b", name), values(set))),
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
  [t`User`, user],
  [
    t`Event`,
    (row) => [
      sentenceOf(row),
      h("small", row.cluster && `${row.cluster}: `, row.action, row.server && ` ${row.subject}`),
      row.server && h("small", row.server),
    ],
    "prose",
  ],
  [t`Before`, (row) => values(row.before), "prose"],
  [t`After`, (row) => values(row.after), "prose"],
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
      row.omittedValues > 0 && h("small", t`${row.omittedValues} more values were not recorded.`),
    ],
    "prose",
  ],
];

const source = () => route().query.source ?? "all";

const save = async () =>
  (await import("./export.js"))
    .exportAudit(route().query.q, source())
    .catch(({ cause }) => say(told(cause)));

export async function audit() {
  const [answer, view] = await list("audit", t`Audit`, COLUMNS, undefined, (path, query) =>
    get(path, { ...query, source: source() }),
  );
  const sources = choice(t`Made with`, "source", [
    ["all", t`All tools`],
    ["console", t`This Console`],
    ["servers", t`Other tools`],
  ]);
  return [
    heading(t`Audit`, "", sources, filterBox(t`Filter`), button(t`Export`, save)),
    missing(answer),
    view,
  ];
}
