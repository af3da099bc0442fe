// One ConsumerGroup. Why it lags comes first.
import { ask, get, session } from "../api.js";
import { bar, chart, history, spanChoice } from "../components/chart.js";
import {
  BROKER_COLUMN,
  CLIENT_COLUMNS,
  GROUP_COLUMNS,
  levelBadge,
  offsetLink,
} from "../components/columns.js";
import { action, adminAction, confirmDeletion } from "../components/form.js";
import { failure, known, missing, notice } from "../components/notices.js";
import {
  badge,
  card,
  facts,
  heading,
  link,
  spaced,
  tabs,
  tiles,
  toned,
  topicLink,
} from "../components/parts.js";
import { blockers } from "../components/places.js";
import { figure, table } from "../components/table.js";
import { h } from "../dom.js";
import { count, rate, seconds, time } from "../format.js";
import { route } from "../router.js";
import { inWords, learn, t } from "../words.js";
import { editGroup } from "./groups.js";
import { resetOffsets } from "./reset.js";

const QUEUE_COLUMNS = [
  [t`Topic`, (row) => topicLink(row.topic)],
  BROKER_COLUMN,
  figure(t`Queue`, "queue"),
];

const memberLink = (group, member) =>
  session.recording ? member : link(member, ["groups", group, "members"], { member });

const liteTopics = ({ parent, subscriptions, deepest }) =>
  card(t`Lite topics`, [
    facts([
      [t`Topic`, parent === "%LMQ%" ? parent : topicLink(parent)], // Light queues have no page.
      [t`Subscriptions`, count(subscriptions)],
    ]),
    table(
      t`Lite topics with the most lag`,
      deepest.toSorted((one, other) => other.lag - one.lag),
      [
        [t`Lite topic`, (row) => row.name, "cut"],
        BROKER_COLUMN,
        figure(t`Lag`, "lag"),
        GROUP_COLUMNS.lagSeconds,
      ],
    ),
  ]);

async function progress({ name, queueList, lite }) {
  const past = await history("group", name);
  const most = Math.max(1, ...queueList.map(({ lag }) => lag));
  const owner = (row) =>
    row.owner
      ? memberLink(name, row.owner)
      : known(row, "owner", () => toned(t`nobody`, row.lag > 0 && "warn"));
  return [
    h(
      ".columns",
      card(t`Lag`, chart(past, { lag: t`Messages` }), spanChoice()),
      card(t`Lag in time`, chart(past, { lagSeconds: "" }, seconds)),
    ),
    lite && liteTopics(lite),
    card(
      t`Queues`,
      table(t`Queues`, queueList, [
        ...QUEUE_COLUMNS,
        figure(t`Lag`, "lag", (lag) => [count(lag), bar(lag / most)]),
        GROUP_COLUMNS.lagSeconds,
        [t`Owner`, owner, "cut"],
        [t`Offset`, (row) => offsetLink(row.topic, row, row.committed), "number"],
        figure(t`End`, "max"),
      ]),
    ),
  ];
}

// What a member says about itself.
async function member(group, { member, stack }) {
  const told = await ask(["groups", group, "members", member], { stack });
  return card(
    member,
    [
      table(t`Queues`, told.queues, [
        ...QUEUE_COLUMNS,
        figure(t`Offset`, "committed"),
        figure(t`Cached`, "cached"),
        figure(t`Last pull`, "lastPull", time),
        figure(t`Last consumed`, "lastConsume", time),
      ]),
      Object.keys(told.properties).length > 0 && facts(Object.entries(told.properties)),
      stack && h("pre", { tabindex: 0 }, told.stack ?? t`This client does not report its threads.`),
    ],
    link(t`Threads`, ["groups", group, "members"], { member, stack: 1 }),
  );
}

async function members({ name, memberList, findings }) {
  const { query } = route();
  const level = findings.find(({ code }) => code === "subscriptions_differ")?.level;
  const tone = level && (level === "error" ? "bad" : "warn");
  const subscription = ({ topic, expression }) =>
    h("", topicLink(topic), " ", toned(h("code", expression), tone));
  return [
    h(
      ".card",
      table(t`Members`, memberList, [
        [t`Client`, (row) => memberLink(name, row.clientId), "cut"],
        ...CLIENT_COLUMNS,
        figure(t`Queues`, "queues"),
        [
          t`Subscriptions`,
          (row) =>
            row.subscriptions.filter(({ topic }) => topic !== `%RETRY%${name}`).map(subscription),
          "prose",
        ],
      ]),
    ),
    query.member && (await member(name, query).catch(failure)),
  ];
}

async function differences(rows) {
  await learn("./zh_differences.js");
  return (await import("./differences.js")).differences(rows);
}

// A finding, with a link to where its remedy begins.
function reason(name, { code, level, text, remedy, places }) {
  const members = [t`Members`, ["groups", name, "members"]];
  const way = {
    subscriptions_differ: members,
    same_client_id: members,
    queue_without_owner: members,
    stuck_queue: members,
    switched_off: [t`Settings`, ["groups", name, "settings"]],
    retries: [t`Retries`, ["topics", `%RETRY%${name}`, "messages"]],
    dead_letters: [t`Dead letters`, ["groups", name, "dead"]],
  }[code];
  return notice(
    level,
    [inWords(text), blockers(places)],
    [inWords(remedy), " ", way && !session.recording && link(...way)],
    { key: code },
  );
}

export async function group({ path: [, name, tab] }) {
  const [shown] = await Promise.all([get(["groups", name]), !tab && history("group", name)]);
  const loss = notice("warning", t`Its offsets, retries and dead letters are lost.`);
  const tile = (title, field, format = count) => [title, known(shown, field, format)];
  return [
    heading(
      name,
      spaced([
        levelBadge(shown),
        shown.mode && badge(shown.mode),
        shown.model && badge(shown.model),
      ]),
      action(t`Reset offsets`, () => resetOffsets(shown)),
      action(t`Edit`, () => editGroup(shown)),
      adminAction(t`Delete`, () => confirmDeletion("groups", name, loss), "bad"),
    ),
    missing(shown),
    shown.findings.length > 0 &&
      card(
        shown.lag ? t`Why it lags` : t`Needs attention`,
        shown.findings.map((each) => reason(name, each)),
      ),
    tiles(
      tile(t`Lag`, "lag"),
      tile(t`Lag in time`, "lagSeconds", seconds),
      tile(t`In/s`, "inRate", rate),
      tile(t`Out/s`, "outRate", rate),
      tile(t`Caught up in`, "drainSeconds", seconds),
      tile(t`Members`, "members"),
      tile(t`Retries`, "retrying"),
      tile(t`Dead letters`, "openDeadLetters"),
    ),
    shown.differences.length > 0 && (await differences(shown.differences)),
    await tabs(t`Consumer group`, ["groups", name], {
      queues: [t`Queues`, () => progress(shown)],
      members: [t`Members`, () => members(shown)],
      allocation: [t`Allocation`, async () => (await import("./allocation.js")).allocation(shown)],
      dead: !session.recording && [
        t`Dead letters`,
        async () => (await import("./dead_letters.js")).deadLetters(shown),
      ],
      settings: [
        t`Settings`,
        async () => [
          h(
            ".card",
            facts(Object.entries(shown.config ?? {}).map(([key, value]) => [key, `${value}`])),
          ),
          !session.recording &&
            (await (await import("./retry_policy.js")).retryPolicy(name).catch(failure)),
        ],
      ],
    }),
  ];
}
