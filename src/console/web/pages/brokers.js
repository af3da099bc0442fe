// The list of brokers, and one broker.
import { get, session } from "../api.js";
import { bytesCard, chartCard, history, trafficCard } from "../components/chart.js";
import { BROKER_COLUMNS, brokerBadge, CLIENT_COLUMNS } from "../components/columns.js";
import { action, adminAction, form } from "../components/form.js";
import { finding, known, missing } from "../components/notices.js";
import {
  badge,
  card,
  filterBox,
  heading,
  matcher,
  spaced,
  tabs,
  tiles,
} from "../components/parts.js";
import { figure, list, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { bytes, count, latency, percent, rate, time } from "../format.js";
import { href } from "../router.js";
import { learn, learnAnswers, t, told } from "../words.js";
import { map } from "./map.js";

export async function brokers() {
  const [[answer, view], drawn] = await Promise.all([
    list("brokers", t`Brokers`, BROKER_COLUMNS, "name"),
    map(),
  ]);
  return [heading(t`Brokers`, "", filterBox(t`Filter`)), missing(answer), view, drawn];
}

// A value of the status as people read it.
function readable({ key, value }) {
  if (/DiskRatio/.test(key) && value >= 0) return percent(value);
  if (/timestamp/i.test(key) && /^\d{13}$/.test(value)) return time(value);
  return /^\d+$/.test(value) ? count(value) : value;
}

function status(rows) {
  const matches = matcher();
  const found = rows.filter(({ key, section, meaning }) =>
    matches(key, told(section), told(meaning)),
  );
  const columns = [
    [t`Key`, (row) => h("code", row.key)],
    [t`Value`, readable, "prose"],
    [t`Meaning`, (row) => told(row.meaning), "prose dim"],
  ];
  return [
    h("", filterBox(t`Filter`)),
    !found.length && h("p.dim", t`Nothing matches.`),
    [...new Set(found.map(({ section }) => section))].map((name) =>
      h(
        ".even",
        card(
          told(name),
          table(
            told(name),
            found.filter(({ section }) => section === name),
            columns,
          ),
        ),
      ),
    ),
  ];
}

const dropped = ({ reasons }) =>
  card(
    t`Dropped since the broker's start`,
    table(
      t`Dropped messages`,
      reasons.filter((row) => row.count > 0),
      [
        [t`Reason`, (row) => h("code", row.reason)],
        figure(t`Messages`, "count"),
        [t`Meaning`, (row) => told(row.meaning), "prose dim"],
      ],
    ),
  );

// Apache's brokers and recordings lack some of the series.
function load(past) {
  const pair = (...cards) => cards.some(Boolean) && h(".columns", cards);
  return [
    pair(
      bytesCard(past),
      chartCard(t`Send latency`, past, { sendMs: t`Mean`, sendP99Ms: "p99" }, latency),
    ),
    pair(
      chartCard(t`CPU, in percent of one core`, past, { cpuCores: "" }, percent),
      chartCard(t`Memory`, past, { memoryBytes: t`Resident` }, bytes),
    ),
  ];
}

async function producers(address) {
  const { items } = await get(["brokers", address, "producers"]);
  return h(
    ".card",
    table(t`Producers`, items, [
      plain(t`Producer group`, "group"),
      plain(t`Client`, "clientId", "prose"),
      ...CLIENT_COLUMNS,
    ]),
  );
}

const writesTitle = ({ writable }) => (writable ? t`Stop writes` : t`Allow writes`);
const switchWrites = (shown) =>
  form({
    title: `${writesTitle(shown)}: ${shown.name}`,
    submit: writesTitle(shown),
    danger: shown.writable,
    view: () =>
      h(
        "p",
        t`This applies to the whole replica group ${shown.name}, whichever member leads it. Without writes, producers move to other replica groups that have their topic. Consumers go on reading.`,
      ),
    request: () => ["PUT", ["brokers", shown.address, "writable"], { writable: !shown.writable }],
  });

const forget = ({ address }) =>
  form({
    title: t`Forget ${address}`,
    submit: t`Forget`,
    danger: true,
    view: () =>
      h(
        "p",
        t`The Console no longer shows this broker, and its alerts are resolved. It is shown again if it returns.`,
      ),
    request: () => ["DELETE", ["brokers", address]],
    done: () => void (location.hash = "#/brokers"),
  });

// The path has a broker's address, or its name, which stands for the master.
export async function broker({ path: [, given] }) {
  const named = given.includes(":") ? [] : (await get(["brokers"], { q: given, sort: "id" })).items;
  const address = named.find(({ name }) => name === given)?.address ?? given;
  const [shown, past] = await Promise.all([
    get(["brokers", address]),
    history("broker", address),
    learnAnswers("./zh_status.js"),
  ]);
  const live = !session.recording;
  return [
    heading(
      shown.name,
      spaced([
        shown.member && h("b", shown.member),
        brokerBadge(shown),
        badge(shown.role),
        badge(address),
      ]),
      live && h("a.button", { href: href(["settings"], { server: address }) }, t`Settings`),
      shown.up && action(writesTitle(shown), () => switchWrites(shown)),
      !shown.up && !shown.refused && adminAction(t`Forget`, () => forget(shown)),
    ),
    shown.findings.map(finding),
    tiles(
      [t`In/s`, known(shown, "inRate", rate)],
      [t`Out/s`, known(shown, "outRate", rate)],
      [t`Disk`, known(shown, "diskUsed", percent)],
      [t`Version`, shown.serverVersion ?? shown.version ?? "–"],
      shown.serverVersion && [t`Protocol`, shown.version ?? "–"],
      shown.dropped && [t`Dropped messages`, count(shown.dropped.total)],
      [t`Started`, time(shown.started)],
    ),
    shown.dropped?.total > 0 && dropped(shown.dropped),
    await tabs(t`Broker`, ["brokers", given], {
      traffic: [
        t`Traffic and replicas`,
        async () => [
          trafficCard(past),
          load(past),
          await (await import("./replication.js")).replication(shown),
        ],
      ],
      status: [t`Status`, async () => status(shown.status)],
      disk: live && [
        t`Disk`,
        async () => {
          await learn("./zh_disk.js");
          return (await import("./disk_usage.js")).diskUsage(shown);
        },
      ],
      store: live && [t`Store`, async () => (await import("./store.js")).store(address)],
      transactions: live &&
        shown.native &&
        shown.id === 0 && [
          t`Transactions`,
          async () => (await import("./transactions.js")).transactions(address),
        ],
      scaling: live &&
        shown.native && [
          t`Grow and shrink`,
          async () => {
            await learn("./zh_scaling.js");
            return (await import("./scaling.js")).scaling(shown);
          },
        ],
      producers: live && [t`Producers`, () => producers(address)],
    }),
  ];
}
