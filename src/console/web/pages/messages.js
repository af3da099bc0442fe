// One search box for all that names a message, and the messages that brokers hold back.
import { ask, get, renewAll } from "../api.js";
import { bar } from "../components/chart.js";
import { TOPIC_COLUMNS } from "../components/columns.js";
import { action } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import {
  brokerLink,
  card,
  heading,
  input,
  link,
  submitted,
  topicLink,
} from "../components/parts.js";
import { figure, table } from "../components/table.js";
import { h } from "../dom.js";
import { count, seconds } from "../format.js";
import { go } from "../router.js";
import { t, told } from "../words.js";
import { messageTable } from "./browse.js";
import { sendMessage } from "./topic_forms.js";

function dueTimes(spans) {
  const most = Math.max(1, ...spans.map(({ waiting }) => waiting));
  return card(
    t`When timers are due`,
    table(t`When timers are due`, spans, [
      [t`Due`, ({ withinSeconds }) => (withinSeconds ? `≤ ${seconds(withinSeconds)}` : t`Later`)],
      figure(t`Waiting`, "waiting"),
      [t`Share`, ({ waiting }) => bar(waiting / most)],
    ]),
  );
}

// Timers, delays and transactions, with the way to the messages.
async function waiting() {
  const held = await get(["waiting"]);
  const part = (title, rows, topic, ...columns) =>
    card(
      title,
      table(title, rows, [[t`Broker`, (row) => brokerLink(row.broker)], ...columns]),
      rows.length > 0 && link(t`Messages`, ["topics", topic, "messages"]),
    );
  return [
    missing(held),
    h(
      ".columns",
      part(
        t`Timers`,
        held.timers,
        "rmq_sys_wheel_timer",
        [t`Topic`, (row) => topicLink(row.topic)],
        figure(t`Waiting`, "waiting"),
      ),
      held.timers.length > 0 && held.due.length > 0 && dueTimes(held.due),
      part(
        t`Delays`,
        held.delays,
        "SCHEDULE_TOPIC_XXXX",
        figure(t`Delay level`, "level"),
        figure(t`Waiting`, "waiting"),
      ),
      part(t`Open transactions`, held.transactions, "RMQ_SYS_TRANS_HALF_TOPIC", [
        t`Waiting`,
        (row) =>
          row.open
            ? link(count(row.open), ["brokers", row.address, "transactions"])
            : count(row.open),
        "number",
      ]),
    ),
  ];
}

async function start() {
  const { items } = await get(["topics"], { sort: "-lastWrite", limit: 8 });
  const { name, lastWrite, messages } = TOPIC_COLUMNS;
  const ways = (row) =>
    h(
      ".row.whole",
      link(t`Browse`, ["topics", row.name, "messages"]),
      link(t`Live tail`, ["topics", row.name, "tail"]),
    );
  return [
    card(
      t`Recently written topics`,
      table(t`Topics`, items, [name, messages, lastWrite, [t`Messages`, ways]]),
    ),
    await waiting(),
  ];
}

async function found({ q, topic }) {
  const answer = await ask(["search"], { q, topic });
  return [
    missing(answer),
    answer.items.length
      ? card(t`${answer.items.length} found by ${answer.as}`, [
          messageTable(answer.items, true),
          answer.hint && notice("info", told(answer.hint)),
        ])
      : notice("info", t`Nothing matches.`, told(answer.hint)),
    topic &&
      h("p", link(t`Search the bodies of ${topic}`, ["topics", topic, "messages"], { body: q })),
  ];
}

function search({ q, topic }) {
  if (topic && !q) go(["topics", topic, "messages"]);
  else go(["messages"], { q: q.trim(), topic: topic.trim() });
  renewAll();
}

export const messages = async ({ query }) => [
  heading(t`Messages`, "", action(t`Send a message`, sendMessage)),
  h(
    "form.row",
    { onsubmit: submitted(search) },
    input("q", t`Message id, key, transaction id, topic/queue@offset or time`, {
      type: "search",
      class: "grow",
    }),
    input("topic", t`Topic (optional)`),
    h("button.primary", t`Search`),
  ),
  await (query.q ? found(query) : start()).catch(failure),
];
