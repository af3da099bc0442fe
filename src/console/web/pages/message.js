// One message: its life on a timeline, its body and its properties.
import { ask, renewAll } from "../api.js";
import { body } from "../components/body.js";
import { action, field, form } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import {
  badge,
  brokerLink,
  button,
  card,
  facts,
  groupLink,
  heading,
  link,
  spaced,
  submitted,
  topicLink,
} from "../components/parts.js";
import { pathOf } from "../components/places.js";
import { plain, table } from "../components/table.js";
import { took, waterfall } from "../components/waterfall.js";
import { h } from "../dom.js";
import { exactTime } from "../format.js";
import { amend, here, href } from "../router.js";
import { t, told } from "../words.js";
import { filterFields, filterOf } from "./browse.js";
import { sendMessage } from "./topic_forms.js";

const MEANINGS = {
  TAGS: t`What subscriptions filter by`,
  KEYS: t`What it can be found by`,
  UNIQ_KEY: t`The id that its producer gave it`,
  WAIT: t`Whether the producer waited until it was stored`,
  CLUSTER: t`The cluster that stored it`,
  MSG_REGION: t`The broker's region`,
  TRACE_ON: t`Whether clients report traces`,
  DELAY: t`Delay level`,
  TIMER_DELIVER_MS: t`Deliver at`,
  REAL_TOPIC: t`Where it goes after waiting`,
  REAL_QID: t`Where it goes after waiting`,
  RETRY_TOPIC: t`The original's topic`,
  ORIGIN_MESSAGE_ID: t`The original's id`,
  TRAN_MSG: t`Part of a transaction`,
  PGROUP: t`Its producer group`,
  __SHARDINGKEY: t`Message group`,
};
const EVENTS = {
  sent: t`Sent`,
  due: t`Due`,
  transaction: t`Transaction`,
  stored: t`Stored`,
  consumed: t`Consumed`,
  retry: t`Retry`,
  dead: t`Dead letter`,
  recalled: t`Recalled`,
};
// Of the message as a whole, and of one group.
const STATES = {
  open: [t`Open transaction`, "info"],
  committed: [t`Committed`, "good"],
  rolled_back: [t`Rolled back`],
  given_up: [t`Given up`, "bad"],
  scheduled: [t`Scheduled`, "info"],
  released: [t`Released`, "good"],
  recalled: [t`Recalled`],
  consumed: [t`Consumed`, "good"],
  waiting: [t`Waiting`, "info"],
  handed_out: [t`In flight`, "info"],
  filtered: [t`Filtered out`],
  retrying: [t`Retry`, "warn"],
  dead: [t`Dead letter`, "bad"],
  unknown: [t`unknown`],
};

const SPANS = {
  network: [t`Network`, t`From the producer into the broker's log, by the clocks of both`],
  answer: [t`Response`, t`Flush and replicas, if the send waits for them, and the way back`],
  held: [t`Waiting`, t`For its delivery time, or for its transaction`],
  queued: [t`In the queue`, t`Until it is pulled, and in the consumer until the listener is free`],
  returned: [t`Sent back for retry`, t`From the listener to the broker`],
  untraced: [t`Not traced`, t`In the queue and in the listener`],
};
const KEPT = {
  synced: [t`Synced`, "good"],
  written: [t`Written`, "info"],
  behind: [t`Not replicated yet`, "warn"],
  unknown: [t`unknown`],
};

const toneOf = ({ kind, ok }) =>
  ok === false || kind === "dead" ? "bad" : ({ retry: "warn", consumed: "good" }[kind] ?? "info");

// A span stands before the event that ends it, and the answer behind the copy that it confirms.
function stepsOf({ events, spans }, own) {
  const left = new Set(spans);
  const take = (fits) =>
    [...left]
      .filter(fits)
      .slice(0, 1)
      .map((span) => {
        const [name, text] = SPANS[span.kind];
        left.delete(span);
        return { ...span, name, text, who: span.group };
      });
  return events.flatMap((event) => {
    const { kind, at, ms, ok, group, text, place } = event;
    const ofConsumer = /consumed|retry|dead/.test(kind);
    const isCopy = place && kind !== "sent";
    const endsHere = (span) =>
      span.at + span.ms === at && span.group === (ofConsumer ? group : null);
    return [
      ...take((span) => (ofConsumer || isCopy) && span.kind !== "answer" && endsHere(span)),
      {
        name: kind === "consumed" && !ok ? t`Failed` : EVENTS[kind],
        tone: toneOf(event),
        at,
        ms,
        who: group,
        whoLeadsTo: ofConsumer && href(["groups", group]),
        text: told(text),
        leadsTo: place && place !== own && href(pathOf(place)),
      },
      ...take((span) => isCopy && span.kind === "answer"),
    ];
  });
}

// Asks for one value, and posts it to the message's `verb`.
function post(path, verb, title, name, label, values, done) {
  form({
    title,
    submit: t`Send`,
    view: () => field(values, name, label, { required: true }),
    request: () => ["POST", [...path, verb], values],
    done,
  });
}

const withDueTime = ({ text, due }) =>
  spaced([told(text), due != null && t`Due at ${exactTime(due)}.`]);

function standings(groups, path) {
  const handOver = (group) =>
    post(
      path,
      "consume",
      t`Consume directly`,
      "group",
      t`Consumer group`,
      { group },
      (answer) => `${answer.clientId}: ${answer.result} ${answer.remark ?? ""}`,
    );
  return table(t`Consumer groups`, groups, [
    [t`Consumer group`, (row) => groupLink(row.group)],
    [t`State`, (row) => badge(...STATES[row.state])],
    [t`End to end`, ({ ms }) => took(ms), "number"],
    [t`Details`, withDueTime, "prose"],
    [
      t`Actions`,
      ({ group }) =>
        spaced([
          h("a", { href: here({ group, filter: null }) }, t`Explain the filter`),
          action(t`Consume directly`, () => handOver(group)),
        ]),
    ],
  ]);
}

const explanation = ({ matches, expression, text, values }) =>
  notice(
    matches ? "ok" : "info",
    [h("code", expression), " ", told(text)],
    values.map(({ name, value }) => `${name} = ${value}`).join(", "),
  );

async function filterCard(path, query) {
  const wanted = query.filter ? filterOf(query) : query.group && { group: query.group };
  return card(t`Would a filter match?`, [
    h(
      "form.row",
      { onsubmit: submitted((values) => amend({ ...values, group: null })) },
      filterFields(),
      h("button", t`Explain the filter`),
    ),
    wanted && (await ask([...path, "explain"], wanted).then(explanation, failure)),
  ]);
}

export async function message({ path, query }) {
  const [shown, life] = await Promise.all([
    ask(path),
    ask([...path, "life"]).catch((error) => ({ error })),
  ]);
  const { topic, tag, keys, text, copy } = shown;
  const properties = Object.entries(shown.properties).map(([name, value]) => ({ name, value }));
  return [
    heading(
      `${topic} · ${shown.broker}/${shown.queue}@${shown.offset}`,
      life.outcome && badge(...STATES[life.outcome.state]),
      button(t`Refresh`, renewAll),
      text != null &&
        !shown.truncated &&
        action(t`Edit and send`, () =>
          sendMessage({ ...copy, tag, keys: keys.join(" "), body: text }, path),
        ),
      action(t`Copy to a topic`, () =>
        post(path, "copy", t`Copy to a topic`, "topic", t`Topic`, { topic: copy.topic }),
      ),
    ),
    missing(life),
    life.outcome &&
      notice(life.outcome.state === "given_up" ? "warning" : "info", withDueTime(life.outcome)),
    life.error
      ? failure(life.error)
      : waterfall(shown.id, stepsOf(life, shown.place), {
          whoTitle: t`Client group`,
          timeOf: exactTime,
          below: !life.trace.found && notice("info", told(life.trace.why), told(life.trace.remedy)),
        }),
    h(
      ".columns",
      body(shown, path),
      card(
        t`Details`,
        facts([
          [t`Topic`, topicLink(topic)],
          [t`Broker`, brokerLink(shown.broker)],
          ["Id", h("code", shown.id)],
          [t`Offset id`, h("code", shown.offsetId)],
          [t`Tag`, tag ?? "–"],
          [t`Keys`, spaced(keys.map((q) => link(q, ["messages"], { q, topic })))],
          [t`Sent`, `${exactTime(shown.born)} · ${shown.bornHost}`],
          [t`Stored`, `${exactTime(shown.stored)} · ${shown.storeHost}`],
          life.kept && [
            t`Replicas`,
            life.kept.map(({ address, state }) => h("", badge(...KEPT[state]), " ", address)),
          ],
          [t`Retries`, shown.retries],
        ]),
      ),
    ),
    life.groups && card(t`Consumer groups`, standings(life.groups, path)),
    await filterCard(path, query),
    card(
      t`Properties`,
      table(t`Properties`, properties, [
        [t`Name`, ({ name }) => h("code", name), "cut"],
        plain(t`Value`, "value", "prose"),
        [t`Meaning`, ({ name }) => Object.hasOwn(MEANINGS, name) && MEANINGS[name], "dim"],
      ]),
    ),
  ];
}
