// The configuration of brokers or NameServers. Edits are collected, reviewed, and sent together.
import { ask, call, mayAdminister, url } from "../api.js";
import { action, form } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import {
  badge,
  button,
  choice,
  filterBox,
  heading,
  matcher,
  select,
  spaced,
  tabs,
  toned,
} from "../components/parts.js";
import { plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { redraw, route } from "../router.js";
import { language, t, told } from "../words.js";

const EFFECTS = {
  live: [t`At once`, "good"],
  start: [t`At the next start`, "warn"],
  none: [t`No effect`],
};
const effectOf = ({ effect }) => (effect ? badge(...EFFECTS[effect]) : "–");

const nameOf = ({ server, address }) => `${server} (${address})`;

// By kind and server: {key: new value}.
const drafts = {};

// The limits of the type itself are left out.
function range({ type, min, max }) {
  const limit = (sign, value) =>
    value != null && !/^-?(214748364|922337203685477580)[78]$/.test(value) && `${sign} ${value}`;
  return [type, limit("≥", min), limit("≤", max)].filter(Boolean).join(", ");
}

// The translations of the meanings are large, so the page does not wait for them.
let meanings = {};
let meaningsLoading;
function loadMeanings() {
  if (language !== "zh") return;
  meaningsLoading ??= import("../zh_meanings.js").then((file) => {
    meanings = file.default;
    redraw();
  }, reportError);
}

// Servers explain their keys in English, and Apache's not at all.
function explanation({ meaning, unsupported }) {
  const translated = (text) => meanings[text] ?? h("span", { lang: "en" }, text);
  if (unsupported)
    return h("small", t`Only the default is accepted:`, " ", translated(unsupported));
  return meaning && h("small", translated(meaning));
}

// The value that all servers have, if there is one.
function common({ values }) {
  const all = new Set(values.map((entry) => entry?.value));
  return all.size === 1 ? values[0]?.value : undefined;
}

function editor(key, draft, toAll) {
  const now = common(key);
  if (!mayAdminister() || key.locked || (key.perServer && toAll)) return h("code", now);
  const attributes = {
    "aria-label": key.name,
    class: key.name in draft && "edited",
    value: draft[key.name] ?? now ?? "",
    oninput({ target }) {
      if (target.value === (now ?? "")) delete draft[key.name];
      else draft[key.name] = target.value;
      redraw();
    },
  };
  const options = key.type === "bool" ? ["true", "false"] : key.oneOf;
  return options?.length
    ? select(attributes, [...new Set([now ?? "", ...options])])
    : h("input", attributes);
}

// What single servers have, where one value does not tell it all.
const exceptions = (key, servers) =>
  key.values.map((entry, i) => {
    const waits = entry?.running != null && entry.running !== entry.value;
    return (
      (waits || common(key) === undefined) &&
      h(
        "small",
        `${nameOf(servers[i])}: ${entry?.value ?? "–"} `,
        waits && toned(t`runs with ${entry.running}`, "warn"),
      )
    );
  });

export const confirmation = ({ results }) =>
  results.some(({ changes }) => changes?.some(({ effect }) => effect === "start"))
    ? t`Saved. Some changes take effect at the next start.`
    : t`Saved.`;

// What the dangerous values of some changes will do. A change is [method, path, body].
export async function dangersOf(...changes) {
  const preview = ([, path, body]) => call("POST", url([...path, "preview"]), body);
  try {
    const answers = await Promise.all(changes.map(preview));
    const byText = {};
    for (const warning of answers.flatMap(({ warnings }) => warnings))
      (byText[warning.key + warning.text] ??= []).push(warning);
    const warnings = Object.values(byText).map((same) =>
      notice(
        "warning",
        [h("code", same[0].key), " · ", told(same[0].text)],
        same.map(nameOf).join(", "),
      ),
    );
    return { danger: warnings.length > 0, notices: [warnings, answers.map(missing)] };
  } catch (error) {
    return { danger: true, notices: failure(error) };
  }
}

async function review(kind, { keys, servers }, draft, server) {
  const request = ["PATCH", ["config", kind], { set: draft, servers: server && [server] }];
  const { danger, notices } = await dangersOf(request);
  const changed = keys.filter(({ name }) => name in draft);
  const shared = changed.filter((key) => key.shared).map(({ name }) => name);
  form({
    title: t`Change settings`,
    submit: t`Apply`,
    danger,
    look: "wide",
    view: () => [
      h("p", t`On ${servers.map(nameOf).join(", ")}`),
      server &&
        shared.length > 0 &&
        notice("info", t`All members of its replica group get ${shared.join(", ")}.`),
      h(
        ".card",
        table(t`Changes`, changed, [
          plain(t`Key`, "name"),
          [
            t`Before`,
            (key) => [...new Set(key.values.map((entry) => entry?.value))].join(" | "),
            "prose",
          ],
          [t`After`, (key) => h("b", draft[key.name]), "prose"],
          [t`Effect`, effectOf],
        ]),
      ),
      notices,
      servers.some(({ described, file }) => described && !file) &&
        notice("warning", t`A server without a configuration file forgets changes when it stops.`),
    ],
    request: () => request,
    done: (answer) => (discard(draft), confirmation(answer)),
  });
}

function discard(draft) {
  for (const name in draft) delete draft[name];
  redraw();
}

const keyColumns = (draft, toAll, servers) => [
  [
    t`Key`,
    (key) => [
      spaced([
        h("code", key.name),
        key.drift && badge(t`Differing`, "warn"),
        key.locked && badge(t`In the file only`),
        key.perServer && toAll && !key.locked && badge(t`One server at a time`),
        key.shared && route().query.server && badge(t`Whole replica group`),
      ]),
      explanation(key),
    ],
    "prose",
  ],
  [
    t`Value`,
    (key) => [editor(key, draft, toAll), key.unit && ` ${key.unit}`, exceptions(key, servers)],
    "prose",
  ],
  [t`Default`, (key) => key.defaultNote ?? key.default ?? "–", "cut dim"],
  [t`Type`, range, "dim"],
  [t`Effect`, effectOf],
];

async function keysOf(kind) {
  const { server, q, show = "main" } = route().query;
  const [all, config] = await Promise.all([
    ask(["config", kind]),
    ask(["config", kind], { server }),
  ]);
  loadMeanings();
  const draft = (drafts[[kind, server]] ??= {});
  const toAll = !server && all.servers.length + all.missing.length > 1;
  const edits = Object.keys(draft).length;
  const isSet = (key) => key.values.some((entry) => entry?.origin && entry.value !== key.default);
  const isWanted = {
    main: (key) => q || key.important || key.drift || key.name in draft || isSet(key) || !key.type,
    set: isSet,
    drift: (key) => key.drift,
  }[show];
  const matches = matcher();
  const shown = config.keys.filter(
    (key) => matches(key.name, key.meaning, meanings[key.meaning]) && (!isWanted || isWanted(key)),
  );
  const effective = shown.filter((key) => key.effect !== "none");
  const ineffective = shown.filter((key) => key.effect === "none");
  const keyTable = (label, keys) =>
    h(
      ".card.settings",
      table(label, keys, keyColumns(draft, toAll, config.servers), { empty: t`Nothing matches.` }),
    );
  const drifting = all.keys.filter((key) => key.drift).map((key) => key.name);
  return [
    missing(config),
    drifting.length > 0 && notice("warning", t`The servers differ in ${drifting.join(", ")}.`),
    h(
      ".row",
      filterBox(t`Filter`),
      choice(t`Server`, "server", [
        ["", t`All servers`],
        ...all.servers.map((each) => [each.address, nameOf(each)]),
      ]),
      choice(t`Show`, "show", [
        ["main", t`Main keys`],
        ["set", t`Not the default`],
        ["drift", t`Differing`],
        ["all", t`All keys`],
      ]),
    ),
    (effective.length > 0 || ineffective.length === 0) && keyTable(t`Settings`, effective),
    ineffective.length > 0 && [
      h("h2", t`Keys without effect`),
      keyTable(t`Keys without effect`, ineffective),
    ],
    edits > 0 &&
      h(
        ".card.pending.row",
        h("b.grow", t`Changes: ${edits}`),
        button(t`Discard`, () => discard(draft)),
        action(t`Review`, () => review(kind, config, draft, server), "primary"),
      ),
  ];
}

export const settings = async () => [
  heading(t`Settings`),
  await tabs(t`Settings`, ["settings"], {
    brokers: [t`Brokers`, () => keysOf("brokers")],
    nameservers: ["NameServer", () => keysOf("nameservers")],
    kv: [t`Keys and values`, async () => (await import("./key_values.js")).keyValues()],
  }),
];
