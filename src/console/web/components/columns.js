// The columns that the tables of several pages have.
import { session } from "../api.js";
import { bytes, count, latency, percent, rate, seconds, time } from "../format.js";
import { inWords, t } from "../words.js";
import { bar, sparkline } from "./chart.js";
import { LEVELS, TONES } from "./notices.js";
import { badge, brokerLink, groupLink, link, topicLink } from "./parts.js";
import { figure, plain, table } from "./table.js";

export const brokerBadge = ({ up, writable, draining, waiting, refused, far }) =>
  !up
    ? badge(refused ? t`Refuses the Console` : waiting ? t`Waiting` : t`Down`, far ? "warn" : "bad")
    : writable === false || draining
      ? badge(draining ? t`Draining` : t`No writes`, "warn")
      : badge(t`Up`, "good");
const disk = (used) => [percent(used), bar(used, used > 0.85 ? "bad" : used > 0.75 && "warn")];

export const BROKER_COLUMNS = [
  [t`Broker`, (row) => [link(row.name, ["brokers", row.address]), " ", row.member], "", "name"],
  [t`State`, brokerBadge],
  plain(t`Role`, "role"),
  plain(t`Address`, "address"),
  plain(t`Cluster`, "cluster"),
  [t`Version`, (row) => row.serverVersion ?? row.version ?? "–"],
  figure(t`In/s`, "inRate", rate),
  figure(t`Out/s`, "outRate", rate),
  figure(t`Send p99`, "sendP99Ms", latency),
  figure(t`Replication lag`, "behindBytes", bytes),
  figure(t`Disk`, "diskUsed", disk),
];

export const brokerTable = (rows) => table(t`Brokers`, rows, BROKER_COLUMNS);

export const TOPIC_COLUMNS = {
  name: [t`Topic`, (row) => topicLink(row.name), "cut", "name"],
  type: plain(t`Type`, "type"),
  perm: plain(t`Permission`, "perm"),
  queues: figure(t`Queues`, "queues"),
  groups: figure(t`Consumer groups`, "groups"),
  messages: figure(t`Stored`, "messages"),
  inRate: figure(t`In/s`, "inRate", rate),
  inBytesRate: figure(t`Bytes/s`, "inBytesRate", bytes),
  spark: [t`Trend`, (row) => sparkline(row.spark)],
  retention: figure(t`Retention`, "retentionHours", (hours) => seconds(hours * 3600)),
  lastWrite: figure(t`Last write`, "lastWrite", time),
};

// What an alarm or an alert is about.
export const subjectLink = ({ kind, name }) =>
  kind === "nameserver" || kind === "controller"
    ? name
    : link(name, [kind === "proxy" ? "proxies" : `${kind}s`, name]);

export const levelBadge = ({ level }) => badge(LEVELS[level], TONES[level]);

export const GROUP_COLUMNS = {
  name: [t`Consumer group`, (row) => groupLink(row.name), "cut", "name"],
  level: [t`State`, levelBadge],
  lag: figure(t`Lag`, "lag"),
  lagSeconds: figure(t`Lag in time`, "lagSeconds", seconds),
  outRate: figure(t`Out/s`, "outRate", rate),
  members: figure(t`Members`, "members"),
  mode: plain(t`Mode`, "mode"),
  deadLetters: figure(t`Dead letters`, "openDeadLetters"),
  why: [t`Why`, (row) => inWords(row.why), "prose"],
};

export const CLIENT_COLUMNS = [
  plain(t`Address`, "address"),
  [t`Version`, (row) => `${row.language} ${row.version}`],
];

export const BROKER_COLUMN = [t`Broker`, (row) => brokerLink(row.broker)];

// An offset that leads to the messages from there on.
export const offsetLink = (topic, { broker, queue }, offset) =>
  offset == null || session.recording
    ? count(offset)
    : link(count(offset), ["topics", topic, "messages"], { broker, queue, offset });
