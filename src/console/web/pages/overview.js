// The first page. What is wrong comes first.
import { get, session } from "../api.js";
import { chart, history, trafficCard } from "../components/chart.js";
import { brokerTable, GROUP_COLUMNS, subjectLink, TOPIC_COLUMNS } from "../components/columns.js";
import { missing, notice } from "../components/notices.js";
import { badge, card, heading, link, spaced, tiles } from "../components/parts.js";
import { blockers } from "../components/places.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { count, rate } from "../format.js";
import { inWords, t } from "../words.js";

const FIRST_ALARMS = 6;

const alarm = ({ level, kind, name, text, remedy, code, places }) =>
  notice(
    level,
    [h("b", subjectLink({ kind, name })), " · ", inWords(text), blockers(places)],
    inWords(remedy),
    { key: name + code },
  );

function attention(alarms, all) {
  if (!alarms.length) return notice("ok", t`Nothing needs attention.`);
  const more = !all && alarms.length > FIRST_ALARMS && link(t`Show more`, [""], { all: 1 });
  return card(t`Needs attention`, (more ? alarms.slice(0, FIRST_ALARMS) : alarms).map(alarm), more);
}

export async function overview({ query }) {
  const [state, past] = await Promise.all([get(["overview"]), history("cluster")]);
  const { brokers, laggards, busiest } = state;
  const up = brokers.filter(({ up }) => up).length;
  const proxies = state.proxies.filter((proxy) => proxy.state !== "stopped");
  const proxiesUp = proxies.filter((proxy) => proxy.state === "up").length;
  const { name, lag, lagSeconds, outRate, members } = GROUP_COLUMNS;
  const topic = TOPIC_COLUMNS;
  return [
    heading(
      t`Overview`,
      spaced(
        state.nameServers.map(({ address, up }) =>
          badge(`NameServer ${address}${up ? "" : ` · ${t`Down`}`}`, !up && "bad"),
        ),
      ),
      h("small", t`Console ${session.version}`),
    ),
    attention(state.alarms, query.all),
    missing(state),
    session.recording && (await (await import("../components/slider.js")).latestEvents()),
    tiles(
      [t`Brokers up`, `${up} / ${brokers.length}`],
      state.proxies.length > 0 && [t`Proxies up`, `${proxiesUp} / ${proxies.length}`],
      [t`Topics`, count(state.topics)],
      [t`Groups`, count(state.groups)],
      [t`In/s`, rate(state.inRate)],
      [t`Out/s`, rate(state.outRate)],
      [t`Lag`, count(state.lag)],
      [t`Stored`, count(state.messages)],
    ),
    h(".columns", trafficCard(past), card(t`Lag`, chart(past, { lag: t`Messages` }))),
    card(t`Brokers`, brokerTable(brokers)),
    h(
      ".columns",
      card(
        t`Groups furthest behind`,
        table(t`Groups`, laggards, [name, lag, lagSeconds, outRate, members]),
      ),
      card(
        t`Busiest topics`,
        table(t`Topics`, busiest, [
          topic.name,
          topic.inRate,
          topic.inBytesRate,
          topic.spark,
          topic.messages,
        ]),
      ),
    ),
  ];
}
