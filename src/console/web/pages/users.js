// The brokers' users and policies. Each broker name has its own table, so they may differ.
import { ask, renewAll } from "../api.js";
import { adminAction, confirmDeletion } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import {
  badge,
  card,
  filterBox,
  heading,
  input,
  link,
  select,
  spaced,
  submitted,
} from "../components/parts.js";
import { figure, list, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { time } from "../format.js";
import { amend } from "../router.js";
import { t } from "../words.js";
import {
  ACTIONS,
  copyUser,
  deleteEntry,
  editEntry,
  editUser,
  endFormerPassword,
  newUser,
  pathOfUser,
  setEnabled,
} from "./user_forms.js";

const DIFFERENCES = {
  presence: t`Missing on a broker`,
  type: t`Types differ`,
  status: t`States differ`,
  policies: t`Policies differ`,
  password: t`Passwords differ`,
};
const differenceBadges = ({ differences }) =>
  spaced(differences.map((name) => badge(DIFFERENCES[name], "warn")));
const stateBadge = ({ enabled }) =>
  enabled ? badge(t`Enabled`, "good") : badge(t`Disabled`, "bad");

// What keeps the users and policies from taking effect, or the Console from changing them.
function obstacles({ brokers, refusing, consoleUser }) {
  const where = (fits) => brokers.filter(fits).map(({ server }) => server);
  const inMode = (name) => where(({ mode }) => mode === name);
  const say = (level, names, text, remedy) =>
    names.length > 0 && notice(level, text(names.join(", ")), remedy);
  const giveSuperUser = t`Start the Console with a Super user in ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.`;
  return [
    say(
      "warning",
      inMode("off"),
      (names) => t`Access control is off on ${names}: any client may do anything.`,
      t`Set authenticationEnabled, authorizationEnabled and initAuthenticationUser in the broker's file, and restart it.`,
    ),
    say(
      "warning",
      inMode("log_only"),
      (names) => t`Access control only logs on ${names}: no request is refused.`,
      t`Remove accessLogOnly from the broker's file, and restart it.`,
    ),
    say(
      "warning",
      inMode("authentication"),
      (names) =>
        t`On ${names} policies apply only to administration: every user may send and consume.`,
      t`Set authorizationEnabled in the broker's file, and restart it.`,
    ),
    say(
      "error",
      refusing,
      (names) =>
        consoleUser
          ? t`The Console's user ${consoleUser} is refused by ${names}.`
          : t`The Console has no user, and is refused by ${names}.`,
      giveSuperUser,
    ),
    say(
      "warning",
      where(({ mode, consoleIsSuper }) => mode !== "off" && !consoleIsSuper),
      (names) => t`The Console has no Super user on ${names}. Changes of users need one.`,
      giveSuperUser,
    ),
  ];
}

const verdicts = (answer) => [
  missing(answer),
  answer.items.length > 0 &&
    table(t`Decision`, answer.items, [
      plain(t`Broker`, "server"),
      [
        t`Decision`,
        ({ allowed, enforced }) =>
          spaced([
            allowed ? badge(t`Allowed`, "good") : badge(t`Refused`, "bad"),
            !enforced && badge(t`Not enforced`, "warn"),
          ]),
      ],
      plain(t`Reason`, "reason", "prose"),
    ]),
];

// Without `name` the form asks for the user.
async function check(query, name) {
  const { user = name, resource, action = ACTIONS[0], sourceIp } = query;
  const onsubmit = submitted((values) => (amend(values), renewAll()));
  return card(t`Which entry decides?`, [
    h(
      "form.row",
      { onsubmit },
      !name && input("user", t`User`, { required: true }),
      select({ name: "action", "aria-label": t`Action`, value: action }, ACTIONS),
      input("resource", t`Resource`, { required: true, placeholder: "Topic:orders" }),
      input("sourceIp", t`Source address (optional)`, { size: 24 }),
      h("button", t`Check`),
    ),
    user &&
      resource &&
      (await ask(["acl", "check"], { user, resource, action, sourceIp }).then(verdicts, failure)),
  ]);
}

export async function users({ query }) {
  const access = await ask(["acl"]);
  const columns = [
    [t`User`, ({ name }) => link(name, ["users", name]), "cut"],
    [
      t`Type`,
      ({ name, type }) => spaced([type, name === access.consoleUser && badge(t`This Console`)]),
    ],
    [t`State`, stateBadge],
    figure(t`Entries`, "entries"),
    [t`Differences`, (row) => (row.differences.length ? differenceBadges(row) : "–")],
  ];
  const [answer, view] = await list("acl/users", t`Users`, columns, undefined, ask);
  return [
    heading(t`Users`, "", filterBox(t`Filter`), adminAction(t`New user`, newUser, "primary")),
    h(
      "p.dim",
      t`These are the users with which clients and tools sign their requests to the brokers. They cannot log in to the Console, whose logins are made with mqconsole --add-user.`,
    ),
    obstacles(access),
    missing(answer),
    view,
    await check(query),
  ];
}

function entries({ name, entries, brokers }) {
  const holders = (row) =>
    row.brokers.length === brokers.length
      ? t`All`
      : badge(t`Only ${row.brokers.join(", ")}`, "warn");
  return card(
    t`Policies`,
    table(
      t`Policies`,
      entries,
      [
        [t`Resource`, (row) => h("code", row.resource), "cut"],
        [t`Decision`, ({ decision }) => badge(decision, decision === "Allow" ? "good" : "bad")],
        [t`Actions`, (row) => row.actions.join(", ")],
        [t`Source addresses`, (row) => row.sourceIps.join(", ") || t`All`, "cut"],
        plain(t`Policy`, "policyType"),
        [t`Brokers`, holders],
        [
          t`Change`,
          (row) =>
            spaced([
              adminAction(t`Edit`, () => editEntry(name, row)),
              adminAction(t`Delete`, () => deleteEntry(name, row), "bad"),
            ]),
        ],
      ],
      { empty: t`No entries. A Normal user is refused without one.` },
    ),
    adminAction(t`New entry`, () => editEntry(name), "primary"),
  );
}

const copies = ({ name, brokers }, mayCopy) =>
  card(
    t`Brokers`,
    table(t`Brokers`, brokers, [
      plain(t`Broker`, "server"),
      [t`Type`, ({ user }) => user?.type ?? "–"],
      [t`State`, ({ user }) => (user ? stateBadge(user) : badge(t`Missing`, "warn"))],
      mayCopy && [
        t`Change`,
        ({ server, user }) =>
          user && adminAction(t`Copy to the others`, () => copyUser(name, server)),
      ],
    ]),
  );

export async function user({ path: [, name], query }) {
  const [access, shown] = await Promise.all([ask(["acl"]), ask(pathOfUser(name))]);
  const present = shown.brokers.map(({ user }) => user).filter(Boolean);
  const isOwn = name === access.consoleUser;
  const differs = shown.differences.length > 0;
  const formerUntil = Math.max(0, ...present.map((one) => one.formerPasswordUntil ?? 0));
  const loss = notice("warning", t`Its policies are lost, and its clients are refused.`);
  return [
    heading(
      name,
      differenceBadges(shown),
      !isOwn && [
        present[0] && adminAction(t`Edit`, () => editUser(name, present[0])),
        formerUntil > 0 && adminAction(t`End the former password`, () => endFormerPassword(name)),
        present.some(({ enabled }) => !enabled) &&
          adminAction(t`Enable`, () => setEnabled(name, true)),
        present.some(({ enabled }) => enabled) &&
          adminAction(t`Disable`, () => setEnabled(name, false)),
        adminAction(t`Delete`, () => confirmDeletion("users", name, loss, pathOfUser(name)), "bad"),
      ],
    ),
    obstacles(access),
    missing(shown),
    formerUntil > 0 && notice("info", t`The former password works until ${time(formerUntil)}.`),
    isOwn && notice("info", t`The Console signs as this user. Change it with mqadmin.`),
    differs &&
      notice(
        "warning",
        t`The brokers differ in this user.`,
        t`Copy it from the broker that is right, or repeat the change that failed.`,
      ),
    entries(shown),
    copies(shown, differs && !isOwn),
    await check(query, name),
  ];
}
