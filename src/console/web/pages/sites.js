// The homes of the replica groups, and the moves of a cluster to another site (CONSOLE-115).
import { call, change, get, mayAdminister, url } from "../api.js";
import { dialog } from "../components/dialog.js";
import { action, adminAction, field, form } from "../components/form.js";
import { failure, finding, notice } from "../components/notices.js";
import { badge, card, facts, heading, link } from "../components/parts.js";
import { plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { learnAnswers, t, told } from "../words.js";

const LONGEST_MOVE_MS = 120_000;
const PAUSE_MS = 2000;
const LONGEST_LAG_SECONDS = 60;

const STATES = {
  leads: [t`Leads`, "good"],
  follows: [t`Follows`, "good"],
  waits: [t`Waiting`, "warn"],
  down: [t`Down`, "bad"],
  stale: [t`Still leads an earlier generation`, "bad"],
};

const ACTIONS = {
  none: [t`Already there`, "good"],
  switch: [t`Switch`, "info"],
  takeover: [t`Takeover`, "warn"],
  blocked: [t`Blocked`, "bad"],
};

const MEMBER_COLUMNS = [
  [t`Address`, ({ address }) => link(address, ["brokers", address])],
  plain(t`Site`, "site"),
  [t`Role`, ({ role }) => (role === "learner" ? t`Learner` : t`Voter`)],
  [t`State`, ({ state }) => badge(...STATES[state])],
];

const lost =
  (text) =>
  ({ action, loss }) =>
    action !== "takeover" ? "–" : loss ? text(loss) : t`unknown`;

const LOSS_COLUMNS = [
  [t`Lost seconds`, lost((loss) => loss.seconds.toFixed(1)), "number"],
  [
    t`Lost messages`,
    lost(({ messages, estimate }) => (estimate ? t`about ${count(messages)}` : count(messages))),
    "number",
  ],
];

const planTable = (steps, forced) =>
  table(t`Plan`, steps, [
    plain(t`Replica group`, "name"),
    plain(t`Home`, "home"),
    [t`Step`, (step) => badge(...ACTIONS[step.action])],
    ...(forced ? LOSS_COLUMNS : []),
    [t`Reason`, ({ reason }) => told(reason) ?? "–", "prose"],
  ]);

const lossNotices = (takeovers) => [
  notice(
    "warning",
    t`Messages that only the home has are missing until it returns and you recover them.`,
    t`Until it hears of the takeover, the old home serves the clients that still reach it. Stop it if you can.`,
  ),
  takeovers.some(({ loss }) => loss?.estimate) &&
    h(
      "p.dim",
      t`A number with "about" is an estimate. It assumes that the home has gone on at its last rate.`,
    ),
];

// One call works for some seconds. This repeats it until each replica group that the plan could
// move has moved, the time is over, or the dialog is closed.
async function repeat(request, steps, show) {
  const opened = document.querySelector("dialog[open]");
  const movable = steps.filter(({ action }) => action !== "blocked").map(({ name }) => name);
  const deadline = Date.now() + LONGEST_MOVE_MS;
  for (let answer = { results: [] }; ;) {
    show(answer.results);
    answer = await change(...request);
    const waits = answer.results.some(({ server, ok }) => !ok && movable.includes(server));
    if (!waits || Date.now() > deadline) return answer;
    await new Promise((done) => setTimeout(done, PAUSE_MS));
    if (!opened.open) return answer;
  }
}

const progress = (results) =>
  notice(
    "info",
    t`The move is running. Cancel stops further orders, and undoes nothing.`,
    results
      .filter(({ ok }) => !ok)
      .map(({ server, note }) => `${server}: ${told(note)}`)
      .join("; "),
    { role: "status" },
  );

function confirmMove({ title, cluster, site, forced }, steps) {
  const having = (wanted) => steps.filter(({ action }) => action === wanted);
  const takeovers = having("takeover");
  const isBlocked = !forced && having("blocked").length > 0;
  const hasWork = takeovers.length + having("switch").length > 0;
  const acceptLoss = Object.fromEntries(takeovers.map(({ name, ticket }) => [name, ticket]));
  const request = forced
    ? ["POST", ["sites", cluster, "takeover"], { site, acceptLoss }]
    : ["POST", ["sites", cluster, "switch"], { site }];
  const values = {};
  let running;
  const draw = form({
    title,
    submit: forced ? t`Take over` : t`Switch`,
    danger: forced,
    look: "wide",
    view: () => [
      planTable(steps, forced),
      isBlocked && notice("error", t`A switch needs all replica groups, and one is blocked.`),
      takeovers.length > 0
        ? [lossNotices(takeovers), field(values, "site", t`Type the site to accept the loss`)]
        : hasWork && !isBlocked && h("p", t`No message is lost, and clients keep running.`),
      running && progress(running),
    ],
    request: () => hasWork && !isBlocked && (!takeovers.length || values.site === site) && request,
    send: () =>
      repeat(request, steps, (results) => {
        running = results;
        draw();
      }).finally(() => (running = null)),
    done: () => t`The site ${site} serves ${cluster}.`,
  });
}

// The plan takes some seconds while a site does not respond.
async function planMove(move) {
  const { title, cluster, site, forced } = move;
  let shown = h("p", { role: "status" }, t`Asking all members…`);
  const draw = dialog(title, () => shown);
  const opened = document.querySelector("dialog[open]");
  try {
    const { items } = await call("GET", url(["sites", cluster, "plan"], { site, forced }));
    if (opened.open) confirmMove(move, items);
  } catch (error) {
    shown = failure(error);
    draw();
  }
}

// A switch to the present home is offered too, because it takes back a switch that can't finish.
function moves(cluster, groups) {
  const running = groups.flatMap(({ members }) => members).filter(({ state }) => state !== "down");
  const sites = new Set(running.map(({ site }) => site));
  const serves = (site) =>
    groups.every(({ members }) => members.some((m) => m.site === site && m.state === "leads"));
  const offer = (make, title, move, look) =>
    make(title, () => planMove({ title, cluster, ...move }), look);
  return [...sites]
    .filter(Boolean)
    .sort()
    .map((site) => [
      offer(action, t`Switch to ${site}`, { site }),
      !serves(site) && offer(adminAction, t`Take over at ${site}`, { site, forced: true }, "bad"),
    ]);
}

const lagRow = ({ site, lagSeconds }) => [
  t`Lag of ${site}`,
  lagSeconds == null
    ? t`unknown`
    : badge(`${lagSeconds.toFixed(1)} s`, lagSeconds > LONGEST_LAG_SECONDS && "warn"),
];

const groupCard = ({ name, home, generation, members, lags, findings }) =>
  card(
    name,
    h(
      ".stack",
      findings.map(finding),
      facts([[t`Home`, home ?? "–"], [t`Generation`, count(generation)], ...lags.map(lagRow)]),
      table(
        name,
        members.toSorted((a, b) =>
          `${a.site} ${a.address}`.localeCompare(`${b.site} ${b.address}`),
        ),
        MEMBER_COLUMNS,
      ),
    ),
  );

const recoveryHint = (groups) =>
  mayAdminister() &&
  groups.some(({ generation }) => generation > 0) &&
  h(
    "p",
    t`When the old home has returned from a takeover, get back what only it had:`,
    " ",
    link(t`Recover`, ["recover"]),
  );

export async function sites() {
  const [{ items }] = await Promise.all([get(["sites"]), learnAnswers("./zh_site_moves.js")]);
  const clusters = [...new Set(items.map(({ cluster }) => cluster))];
  return [
    heading(t`Sites`),
    !items.length && h("p.dim", t`No broker has a site. The setting zone gives it one.`),
    clusters.map((cluster) => {
      const groups = items.filter((group) => group.cluster === cluster);
      return [
        h("header.row", h("h2.grow", cluster), moves(cluster, groups)),
        recoveryHint(groups),
        h(".columns", groups.map(groupCard)),
      ];
    }),
  ];
}
