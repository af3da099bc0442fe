// The list of ConsumerGroups, and the form that makes or changes one.
import { action, field } from "../components/form.js";
import { LEVELS, missing, TONES } from "../components/notices.js";
import { badge, choice, filterBox, groupLink, heading } from "../components/parts.js";
import { figure, list, plain } from "../components/table.js";
import { rate, seconds } from "../format.js";
import { inWords, t } from "../words.js";
import { editForm } from "./topic_forms.js";

export const levelBadge = ({ level }) => badge(LEVELS[level], TONES[level]);

export const GROUP_COLUMNS = {
  name: [t`Group`, (row) => groupLink(row.name), "cut", "name"],
  level: [t`State`, levelBadge],
  lag: figure(t`Lag`, "lag"),
  lagSeconds: figure(t`Lag in time`, "lagSeconds", seconds),
  outRate: figure(t`Out/s`, "outRate", rate),
  members: figure(t`Members`, "members"),
  mode: plain(t`Mode`, "mode"),
  deadLetters: figure(t`Dead letters`, "deadLetters"),
  why: [t`Why`, (row) => inWords(row.why), "prose"],
};

export async function groups() {
  const [answer, view] = await list("groups", t`Groups`, Object.values(GROUP_COLUMNS), "-lag");
  const kinds = [
    ["normal", t`Normal`],
    ["system", t`System`],
    ["all", t`All`],
  ];
  return [
    heading(
      t`Groups`,
      "",
      filterBox(t`Filter`),
      choice(t`Show`, "kind", kinds),
      action(t`New group`, editGroup, "primary"),
    ),
    missing(answer),
    view,
  ];
}

const DEFAULTS = {
  retryMaxTimes: 16,
  retryQueueNums: 1,
  consumeTimeoutMinute: 15,
  consumeEnable: true,
  consumeBroadcastEnable: true,
  consumeMessageOrderly: false,
};

// The labels are the names that Apache's tools and documents use.
export const editGroup = (old) =>
  editForm("groups", t`New group`, old, { ...DEFAULTS, ...old?.config }, (values) =>
    Object.keys(DEFAULTS).map((name) => field(values, name, name)),
  );
