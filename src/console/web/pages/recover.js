// Messages that are on disk but in no queue, and changes of offsets that can be undone (CONSOLE-110).
import { call, url } from "../api.js";
import { adminAction, field, form } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import { badge, brokerLink, filterBox, heading, spaced } from "../components/parts.js";
import { figure, list, table } from "../components/table.js";
import { h } from "../dom.js";
import { count, time } from "../format.js";
import { t } from "../words.js";
import { effect, QUEUE_COLUMNS } from "./reset.js";

const isOffsets = ({ kind }) => kind === "CHANGED_OFFSETS";
const pathOf = ({ broker, id }) => ["recoverable", broker, id];

const subject = ({ kind, topic, group, member }) =>
  ({
    DELETED_TOPIC: t`Deleted topic ${topic}`,
    PURGED_TOPIC: t`Purged topic ${topic}`,
    SAVED_RECORDS: t`Records saved at ${member}`,
    CHANGED_OFFSETS: t`Offsets of consumer group ${group}`,
  })[kind] ?? kind;

function details(row) {
  const counts = row.topics.map(({ name, messages }) => `${name}: ${count(messages)}`).join(", ");
  const scope = isOffsets(row)
    ? [row.topic, t`Queues: ${count(row.queues)}`]
    : [!row.topic && counts];
  return [...scope, ...row.notes].filter(Boolean).map((line) => h("small", line));
}

const state = (row) =>
  ({
    AVAILABLE: row.acknowledged
      ? badge(t`Acknowledged, not recovered`, "bad")
      : badge(t`Can be recovered`),
    RUNNING: badge(t`Delivered ${count(row.delivered)} of ${count(row.messages)}`, "info"),
    RECOVERED: badge(isOffsets(row) ? t`Undone` : t`Recovered`, "good"),
    DISCARDED: badge(t`Given up`),
  })[row.state] ?? row.state;

async function undo(row) {
  const { queues, error } = await call("GET", url([...pathOf(row), "undo"])).catch((error) => ({
    error,
  }));
  form({
    title: `${t`Undo`}: ${subject(row)}`,
    submit: t`Undo`,
    danger: true,
    look: "wide",
    view: () => [
      h(
        "p",
        t`These queues get back the offsets that they had before ${time(row.at)}. Other queues stay as they are.`,
      ),
      error
        ? failure(error)
        : [
            effect(queues),
            h(".card", table(t`Changes`, queues, [...QUEUE_COLUMNS, figure(t`After`, "to")])),
          ],
    ],
    request: () => !error && ["POST", pathOf(row), {}],
    done: () => t`Restored queues: ${count(row.queues)}. The newest row takes this undo back.`,
  });
}

function startRecovery(row) {
  const values = { allowLate: false, includeConsumed: false };
  form({
    title: `${t`Recover`}: ${subject(row)}`,
    submit: t`Recover`,
    view: () => [
      h("p", t`${row.broker} delivers the messages again, with their original ids.`),
      row.notes.map((note) => notice("warning", note)),
      field(values, "allowLate", t`Messages of ordered topics may come after newer ones`),
      row.kind !== "SAVED_RECORDS" &&
        field(values, "includeConsumed", t`Include messages that were already consumed`),
    ],
    request: () => ["POST", pathOf(row), values],
    done: () => t`The recovery has started.`,
  });
}

// Giving up takes the id, typed.
function giveUp(row) {
  const values = {};
  form({
    title: `${t`Give up`}: ${subject(row)}`,
    submit: t`Give up`,
    danger: true,
    view: () => [
      notice("warning", t`Its ${count(row.messages)} messages can no longer be recovered.`),
      field(values, "id", t`Type the id to confirm`, { hint: row.id }),
    ],
    request: () => values.id === row.id && ["DELETE", pathOf(row)],
  });
}

const actions = (row) =>
  row.state === "AVAILABLE" &&
  (isOffsets(row)
    ? adminAction(t`Undo`, () => undo(row))
    : spaced([
        adminAction(t`Recover`, () => startRecovery(row)),
        adminAction(t`Give up`, () => giveUp(row), "bad"),
      ]));

const COLUMNS = [
  [t`Time`, (row) => [time(row.at), h("small", row.id)]],
  [t`Broker`, (row) => brokerLink(row.broker)],
  [t`What`, (row) => [subject(row), details(row)], "prose"],
  figure(t`Messages`, "messages"),
  [t`State`, (row) => [state(row), row.problem && h("small", row.problem)], "prose"],
  [t`Actions`, actions],
];

export async function recover() {
  const [answer, view] = await list("recoverable", t`Recover`, COLUMNS);
  return [
    heading(t`Recover`, "", filterBox(t`Filter`)),
    h(
      "p.dim",
      t`Messages stay here until fileReservedTime has passed, or less long if a disk fills up. Each replica group has its own row.`,
    ),
    missing(answer),
    view,
  ];
}
