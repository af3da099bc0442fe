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

const FIRST_INCIDENTS = 6;
const FIRST_CONSEQUENCES = 4;
const SERVERS = {
  nameserver_down: "NameServer",
  controller_down: t`Controller`,
  broker_down: t`Broker`,
  proxy_down: "Proxy",
};

// The other alarms begin with the name of the one server, topic or consumer group that has them.
const OF_SEVERAL_SERVERS = ["servers_down", "no_controller_majority"];

const alarm = ({ level, kind, name, text, remedy, code, places }) =>
  notice(
    level,
    [
      OF_SEVERAL_SERVERS.includes(code)
        ? h("b", inWords(text))
        : [h("b", subjectLink({ kind, name })), " · ", inWords(text)],
      blockers(places),
    ],
    inWords(remedy),
    { key: name + code },
  );

// A cause with its consequences beneath it. Until `all` is asked for, a server that is down is only
// named, so that the first screen has room for what has stopped working.
function incident({ cause, consequences, consequenceCount }, all) {
  const down = consequences.filter(({ code }) => !all && SERVERS[code]);
  const others = consequences.filter((each) => !down.includes(each));
  const shown = all ? others : others.slice(0, FIRST_CONSEQUENCES);
  const hidden = consequenceCount - down.length - shown.length;
  const names = down.map((each) => badge([SERVERS[each.code], " ", subjectLink(each)], "bad"));
  return [
    alarm(cause),
    consequenceCount > 0 &&
      h(
        ".consequences",
        { key: cause.name + cause.code, role: "group", "aria-label": t`Consequences` },
        names.length > 0 && h("p", `${t`Down`}: `, spaced(names)),
        shown.map(alarm),
        hidden > 0 && h("p.dim", t`And ${hidden} more.`),
      ),
  ];
}

function attention(incidents, all) {
  if (!incidents.length) return notice("ok", t`Nothing needs attention.`);
  const isCut = ({ consequences }, i) =>
    i >= FIRST_INCIDENTS ||
    consequences.length > FIRST_CONSEQUENCES ||
    consequences.some(({ code }) => SERVERS[code]);
  return card(
    t`Needs attention`,
    (all ? incidents : incidents.slice(0, FIRST_INCIDENTS)).map((each) => incident(each, all)),
    !all && incidents.some(isCut) && link(t`Show more`, [""], { all: 1 }),
  );
}

const serverBadge =
  (kind) =>
  ({ address, up, refused }) => {
    const state = refused ? t`Refuses the Console` : up === null ? t`unknown` : t`Down`;
    return badge(`${kind} ${address}${up ? "" : ` · ${state}`}`, !up && "bad");
  };

export async function overview({ query }) {
  const [state, past] = await Promise.all([get(["overview"]), history("cluster")]);
  const { brokers, controllers, laggards, busiest } = state;
  const up = brokers.filter(({ up, refused }) => up || refused).length;
  const controllersUp = controllers.filter(({ up }) => up).length;
  const proxies = state.proxies.filter((proxy) => proxy.state !== "stopped");
  const proxiesUp = proxies.filter((proxy) => proxy.state === "up").length;
  const { name, lag, lagSeconds, outRate, members } = GROUP_COLUMNS;
  const topic = TOPIC_COLUMNS;
  return [
    heading(
      t`Overview`,
      spaced([
        ...state.nameServers.map(serverBadge("NameServer")),
        ...controllers.map(serverBadge(t`Controller`)),
      ]),
      h("small", t`Console ${session.version}`),
    ),
    attention(state.incidents, query.all),
    missing(state),
    session.recording && (await (await import("../components/slider.js")).latestEvents()),
    tiles(
      [t`Brokers up`, `${up} / ${brokers.length}`],
      controllers.length > 0 && [t`Controllers up`, `${controllersUp} / ${controllers.length}`],
      state.proxies.length > 0 && [t`Proxies up`, `${proxiesUp} / ${proxies.length}`],
      [t`Topics`, count(state.topics)],
      [t`Consumer groups`, count(state.groups)],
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
        t`Consumer groups furthest behind`,
        table(t`Consumer groups`, laggards, [name, lag, lagSeconds, outRate, members]),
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
