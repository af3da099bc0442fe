// Who talks to whom: NameServers, the brokers of each name, and the groups furthest behind.
import { get } from "../api.js";
import { TONES } from "../components/notices.js";
import { card, groupLink, link, toned } from "../components/parts.js";
import { h } from "../dom.js";
import { bytes, count, rate } from "../format.js";
import { t } from "../words.js";

const column = (boxes) => h(".boxes", boxes);
const box = (tone, ...content) => h(".box", { class: tone }, content);

// The boxes of a column are equally high, so a line's ends follow from their places in the lists.
const middleOf = (i, all) => (i + 0.5) / all.length;

// Each of `ends` is [left, right], as parts of the map's height.
const lines = (ends) =>
  h(
    "",
    h(
      "svg",
      { viewBox: "0 0 2 1", preserveAspectRatio: "none", "aria-hidden": "true" },
      h("path", { d: ends.map(([a, b]) => `M0 ${a}C1 ${a} 1 ${b} 2 ${b}`).join("") }),
    ),
  );

const leads = ({ role }) => role === "master" || role === "leader";

// A replica hangs on a line that has its distance from the master.
function member({ member: id, role, address, up, inRate, behindBytes }) {
  const server = [
    id && id !== address && `${id} `,
    role,
    " ",
    link(address, ["brokers", address]),
    " ",
    !up && toned(t`Down`, "bad"),
  ];
  if (leads({ role })) return h("small", server, up && `${t`In/s`} ${rate(inRate)}`);
  return h(
    "small.replica",
    h("span.edge", `${t`Replication lag`} ${bytes(behindBytes)}`),
    h("span", server),
  );
}

const flow = (group, { broker, lag, outRate }) =>
  h(
    "small.edge",
    h("span.unseen", `${broker} → ${group}: `),
    `${t`Lag`} ${count(lag)} · ${t`Out/s`} ${rate(outRate)}`,
  );

// What the master says of the others of its name.
function agreement(members) {
  const master = members.find(({ up, replicasInSync }) => up && replicasInSync != null);
  if (!master || members.length < 2) return null;
  const whole = master.replicasInSync >= members.length - 1;
  return h(
    "small",
    toned(t`${master.replicasInSync} of ${members.length - 1} replicas in sync`, !whole && "warn"),
    master.term != null && ` · ${t`Term`} ${count(master.term)}`,
  );
}

// The home serves without the learners of another site.
const toneOf = (members) =>
  members.every(({ up }) => up)
    ? "good"
    : members.every(({ up, far }) => up || far)
      ? "warn"
      : "bad";

export async function map() {
  const { nameServers, brokers, laggards: groups } = await get(["overview"]);
  const names = [...new Set(brokers.map(({ name }) => name))];
  const named = (name) => brokers.filter((row) => row.name === name);
  const registrations = nameServers.flatMap(({ up }, i) =>
    names
      .filter((name) => up && named(name).some((row) => row.up))
      .map((name) => [middleOf(i, nameServers), middleOf(names.indexOf(name), names)]),
  );
  // The lines to a group share the height of its box, so that their figures never overlap.
  const flows = groups.flatMap(({ byBroker }, i) =>
    byBroker.map(({ broker }, k) => ({
      from: middleOf(names.indexOf(broker), names),
      through: (i + middleOf(k, byBroker)) / groups.length,
      to: middleOf(i, groups),
    })),
  );
  return card(
    t`Map`,
    h(
      ".scroll",
      { tabindex: 0 },
      h(
        ".map",
        column(
          nameServers.map(({ address, up }) =>
            box(
              up ? "good" : "bad",
              h("b", "NameServer"),
              h("small", address, " ", !up && toned(t`Down`, "bad")),
            ),
          ),
        ),
        lines(registrations),
        column(
          names.map((name) =>
            box(
              toneOf(named(name)),
              h("b", name),
              named(name)
                .toSorted((a, b) => leads(b) - leads(a))
                .map(member),
              agreement(named(name).filter(({ far }) => !far)),
            ),
          ),
        ),
        lines(flows.map(({ from, through }) => [from, through])),
        h(
          ".boxes.flows",
          groups.map(({ name, byBroker }) => column(byBroker.map((each) => flow(name, each)))),
        ),
        lines(flows.map(({ through, to }) => [through, to])),
        column(
          groups.map(({ name, level, lag, outRate }) =>
            box(
              TONES[level],
              groupLink(name),
              h("small", `${t`Lag`} ${count(lag)} · ${t`Out/s`} ${rate(outRate)}`),
            ),
          ),
        ),
      ),
    ),
  );
}
