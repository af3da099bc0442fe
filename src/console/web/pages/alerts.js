// What the rules find now, the rules, and whether the webhook gets their alerts.
import { mayAdminister } from "../api.js";
import { subjectLink } from "../components/columns.js";
import { adminAction, field, fields, form } from "../components/form.js";
import { notice } from "../components/notices.js";
import { badge, card, filterBox, heading, spaced } from "../components/parts.js";
import { figure, list, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { count, seconds, time } from "../format.js";
import { inWords, t, told } from "../words.js";

const MEASURES = {
  error: t`An error is found`,
  warning: t`A warning or an error is found`,
  lag: t`A consumer group's lag, in messages`,
  lagSeconds: t`A consumer group's lag, in seconds`,
  deadLetters: t`A consumer group's dead letters`,
  diskPercent: t`A broker's disk, in percent`,
  behindBytes: t`Replication lag, in bytes`,
};
const USUAL_LIMITS = {
  lag: 10_000,
  lagSeconds: 300,
  deadLetters: 0,
  diskPercent: 80,
  behindBytes: 2 ** 28,
};
const hasLimit = ({ when }) => when !== "error" && when !== "warning";

function editRule(old) {
  const values = {
    name: "",
    when: "lagSeconds",
    subject: "*",
    above: USUAL_LIMITS.lagSeconds,
    forSeconds: 60,
    ...old,
  };
  form({
    title: old ? t`Edit ${old.name}` : t`New rule`,
    submit: t`Save`,
    view: () =>
      fields(
        !old && field(values, "name", t`Name`, { required: true }),
        field(values, "subject", t`Of`, { required: true, hint: t`A name, or a prefix with *` }),
        field(values, "when", t`When`, { options: Object.entries(MEASURES) }),
        hasLimit(values) && field(values, "above", t`Above`, { min: 0 }),
        field(values, "forSeconds", t`Duration in seconds`, { min: 0 }),
      ),
    // A limit means something else for another measure.
    changed: ({ id }) => id === "field-when" && (values.above = USUAL_LIMITS[values.when] ?? 0),
    request: () => [
      old ? "PUT" : "POST",
      ["alerts", "rule"],
      { ...values, above: hasLimit(values) ? values.above : 0 },
    ],
  });
}

const deleteRule = ({ name }) =>
  form({
    title: t`Delete ${name}`,
    submit: t`Delete`,
    danger: true,
    view: () => h("p", t`Its alerts end.`),
    request: () => ["DELETE", ["alerts", "rule"], { name }],
  });

const COLUMNS = [
  [
    t`State`,
    ({ state }) => (state === "firing" ? badge(t`Firing`, "bad") : badge(t`Pending`, "warn")),
  ],
  plain(t`Rule`, "rule", "cut"),
  [t`Of`, subjectLink, "cut"],
  [t`Since`, (row) => time(row.since)],
  [t`Details`, (row) => (row.code ? inWords : told)(row.text), "prose"],
];

function delivery(webhook) {
  if (!webhook)
    return notice(
      "info",
      t`Alerts are only shown here and logged.`,
      t`For notifications, start the Console with --webhook URL.`,
    );
  const { server, delivered, dropped, why } = webhook;
  return notice(
    why ? "error" : dropped ? "warning" : "ok",
    t`Webhook ${server}: ${count(delivered)} delivered, ${count(dropped)} lost.`,
    told(why),
  );
}

export async function alerts() {
  const [{ rules, webhook }, view] = await list("alerts", t`Alerts`, COLUMNS);
  return [
    heading(t`Alerts`, "", filterBox(t`Filter`), adminAction(t`New rule`, editRule, "primary")),
    delivery(webhook),
    view,
    card(
      t`Rules`,
      table(t`Rules`, rules, [
        plain(t`Name`, "name", "cut"),
        plain(t`Of`, "subject", "cut"),
        [t`When`, (rule) => [MEASURES[rule.when], hasLimit(rule) && ` > ${count(rule.above)}`]],
        figure(t`For`, "forSeconds", seconds),
        mayAdminister() && [
          t`Actions`,
          (rule) =>
            spaced([
              adminAction(t`Edit`, () => editRule(rule)),
              adminAction(t`Delete`, () => deleteRule(rule), "bad"),
            ]),
        ],
      ]),
    ),
  ];
}
