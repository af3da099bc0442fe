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
function lines(left, right, areJoined) {
  const y = (i, all) => ((i + 0.5) / all.length) * 100;
  const d = left.flatMap((from, i) =>
    right.map((to, j) =>
      areJoined(from, to)
        ? `M0 ${y(i, left)}C50 ${y(i, left)} 50 ${y(j, right)} 100 ${y(j, right)}`
        : "",
    ),
  );
  return h(
    "",
    h(
      "svg",
      { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" },
      h("path", { d: d.join("") }),
    ),
  );
}

const member = ({ role, address, up, inRate, behindBytes }) =>
  h(
    "small",
    role,
    " ",
    link(address, ["brokers", address]),
    " ",
    !up
      ? toned(t`Down`, "bad")
      : behindBytes == null
        ? `${t`In/s`} ${rate(inRate)}`
        : `${t`Behind`} ${bytes(behindBytes)}`,
  );

// What the master says of the others of its name.
function agreement(members) {
  const master = members.find(({ up, replicasInSync }) => up && replicasInSync != null);
  if (!master || members.length < 2) return null;
  const whole = master.replicasInSync >= members.length - 1;
  return h(
    "small",
    toned(t`${master.replicasInSync} of ${members.length - 1} replicas in sync`, !whole && "warn"),
    master.term != null && ` · ${t`Term`} ${master.term}`,
  );
}

export async function map() {
  const { nameServers, brokers, laggards } = await get(["overview"]);
  const groups = await Promise.all(
    laggards.map((row) => get(["groups", row.name]).catch(() => row)),
  );
  const names = [...new Set(brokers.map(({ name }) => name))];
  const named = (name) => brokers.filter((row) => row.name === name);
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
        lines(nameServers, names, ({ up }, name) => up && named(name).some((row) => row.up)),
        column(
          names.map((name) =>
            box(
              named(name).every(({ up }) => up) ? "good" : "bad",
              h("b", name),
              named(name).map(member),
              agreement(named(name)),
            ),
          ),
        ),
        lines(names, groups, (name, { queueList }) =>
          queueList?.some(({ broker }) => broker === name),
        ),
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
