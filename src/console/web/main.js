// The frame around all pages. A page is a function from the route to what it shows; it is called
// again whenever the address or the cluster's state changes.
import {
  ask,
  change,
  cluster,
  leavePage,
  mayChange,
  renew,
  renewAll,
  session,
  url,
} from "./api.js";
import { clusterChoice, settleCluster } from "./components/clusters.js";
import { closeDialog, dialog } from "./components/dialog.js";
import { keyTable, listenToKeys } from "./components/keys.js";
import { failure } from "./components/notices.js";
import { openPalette } from "./components/palette.js";
import { badge, button, navigation } from "./components/parts.js";
import { h, render } from "./dom.js";
import { overview } from "./pages/overview.js";
import { applyTheme } from "./preferences.js";
import { go, href, lazy, route } from "./router.js";
import { language, learn, t } from "./words.js";

const pageOf = (name, file = name) => lazy(`pages/${file}`, name);

// A page whose texts are in a file of their own.
const pageWithTexts = (name, file) => async (place) => {
  await learn(`./zh_${file}.js`);
  return pageOf(name, file)(place);
};

// These are loaded once the first page is on the screen, so that a change of page waits for data alone.
const NEXT_PAGES = ["brokers", "topics", "group", "messages", "message", "settings", "options"];
const loadNextPages = () =>
  Promise.allSettled(NEXT_PAGES.map((file) => import(`./pages/${file}.js`)));

// `key` follows "g". A recording lacks what is `live`, a cluster what is `recorded`.
const SECTIONS = [
  { name: "", title: t`Overview`, key: "o", all: overview },
  {
    name: "brokers",
    title: t`Brokers`,
    key: "b",
    all: pageOf("brokers"),
    one: pageOf("broker", "brokers"),
  },
  { name: "sites", title: t`Sites`, key: "i", all: pageWithTexts("sites", "sites"), live: true },
  {
    name: "proxies",
    title: t`Proxies`,
    key: "p",
    all: pageWithTexts("proxies", "proxies"),
    one: pageWithTexts("proxy", "proxies"),
    live: true,
  },
  {
    name: "topics",
    title: t`Topics`,
    key: "t",
    all: pageOf("topics"),
    one: pageOf("topic", "topics"),
  },
  {
    name: "groups",
    title: t`Consumer groups`,
    key: "g",
    all: pageOf("groups"),
    one: pageOf("group"),
  },
  { name: "run", title: t`Run`, key: "r", all: pageWithTexts("run", "run"), recorded: true },
  {
    name: "messages",
    title: t`Messages`,
    key: "m",
    all: pageOf("messages"),
    one: pageOf("message"),
    live: true,
  },
  {
    name: "alerts",
    title: t`Alerts`,
    key: "l",
    all: pageWithTexts("alerts", "alerts"),
    live: true,
  },
  { name: "settings", title: t`Settings`, key: "s", all: pageOf("settings"), live: true },
  {
    name: "recover",
    title: t`Recover`,
    key: "v",
    all: pageWithTexts("recover", "recover"),
    live: true,
    admin: true,
  },
  {
    name: "users",
    title: t`Users`,
    key: "u",
    all: pageWithTexts("users", "users"),
    one: pageWithTexts("user", "users"),
    live: true,
    admin: true,
  },
  { name: "audit", title: t`Audit`, key: "a", all: pageWithTexts("audit", "audit"), live: true },
];
const sections = () =>
  SECTIONS.filter(
    ({ live, recorded, admin }) =>
      !(session.recording ? live : recorded) && (!admin || session.role === "admin"),
  );
const find = (selector) => document.querySelector(selector);

let stream;
let listeningAs;
let paling;
let offline = false;
let shown = { number: 0 };
let drawings = 0;

// A hidden tab lets go of its stream: browsers allow six connections to a server.
function listen() {
  stream?.close();
  listeningAs = session.role;
  stream =
    session.role && !session.recording && !document.hidden
      ? new EventSource(url(["stream"]))
      : null;
  if (!stream) return;
  stream.addEventListener("state", () => {
    const wasOffline = offline;
    offline = false;
    (wasOffline ? renewAll : renew)();
  });
  stream.onerror = () => {
    offline = true;
    stream.close();
    setTimeout(() => (listen(), renewAll()), 2000);
    draw();
  };
}

async function content(place) {
  const before = session.user;
  Object.assign(session, await ask(["session"]));
  // Edits and open dialogs belong to the login that has ended.
  if (before != null && session.user !== before) return new Promise(() => location.reload());
  settleCluster();
  if (!session.role) return pageWithTexts("login", "login")();
  if (session.recording && !location.hash) await lazy("components/slider", "openAtViolation")();
  const section = SECTIONS.find(({ name }) => name === place.path[0]);
  if (!section) throw { cause: t`There is no such page.` };
  return ((place.path[1] && section.one) || section.all)(place);
}

const header = (open, recording) =>
  h(
    "header.top.row",
    h("button.unseen", { onclick: () => find("main").focus() }, t`Skip to the content`),
    h("b", "RocketMQ"),
    session.role && [
      clusterChoice(),
      navigation(
        t`Sections`,
        sections().map(({ name, title }) => [title, href([name]), name === open]),
      ),
      h("span.grow"),
      h(
        "span",
        { role: "status" },
        offline
          ? badge(t`Offline: the data is old`, "bad")
          : session.recording
            ? badge(t`Recording`, "info")
            : badge(t`Live`, "good"),
      ),
      !mayChange() && !session.recording && badge(t`Read-only`),
      button([t`Go to`, " ", h("kbd", "Ctrl K")], palette),
    ],
    button(t`Options`, () => lazy("pages/options", "openOptions")(help)),
    session.role &&
      session.login !== "none" &&
      button(t`Log out`, () => change("DELETE", ["session"])),
    recording,
  );

// A page turns pale only if the next one is slow, and by a timer: with a delayed transition the
// browser would paint the old page once more at each change.
function markBusy(isBusy) {
  const main = find("main");
  if (!main || isBusy === main.hasAttribute("aria-busy")) return;
  main.ariaBusy = isBusy ? "true" : null;
  main.classList.remove("outdated");
  clearTimeout(paling);
  if (isBusy) paling = setTimeout(() => main.classList.add("outdated"), 300);
}

async function draw() {
  const [number, { hash }, place] = [++drawings, location, route()];
  const page = place.path.slice(0, 2).join();
  if (hash !== shown.hash) markBusy(true);
  const view = await content(place).catch((error) => {
    if (error.code === "login_required" && session.role) renewAll();
    return error.code === "offline" && hash === shown.hash
      ? shown.view
      : [h("h1", t`This page can't be shown`), failure(error)];
  });
  const recording =
    session.recording &&
    session.role &&
    (await lazy("components/slider", "slider")().catch(failure));
  if (hash !== location.hash || number < shown.number) return;
  render(find("#app"), [
    header(place.path[0], recording),
    h("main", { tabindex: -1 }, h(".stack", { key: page }, view)),
  ]);
  markBusy(false);
  if (session.role !== listeningAs) listen();
  document.title = `${find("h1").textContent} · ${cluster() ?? "RocketMQ"}`;
  if (shown.number && page !== shown.page) {
    (find("main [autofocus]") ?? find("main")).focus();
    scrollTo(0, 0);
  }
  shown = { number, hash, page, view };
}

function palette() {
  const pages = sections().map(({ name, title }) => [title, () => go([name])]);
  const actions = [
    [t`New topic`, lazy("pages/topic_forms", "editTopic")],
    [t`New consumer group`, lazy("pages/groups", "editGroup")],
    [t`Send a message`, lazy("pages/topic_forms", "sendMessage")],
  ];
  if (session.role) openPalette([...pages, ...(mayChange() ? actions : [])]);
}

function step(by) {
  const links = [...document.querySelectorAll("main :is(tbody tr, .notice)")]
    .map((row) => row.querySelector("a, input, select"))
    .filter(Boolean);
  const now = links.findIndex((link) =>
    link.closest("tr, .notice").contains(document.activeElement),
  );
  // A long list has rows above its view, and its head covers one more.
  const isInView = (link) =>
    link.getBoundingClientRect().top >=
    (link.closest(".long")?.querySelector("th").getBoundingClientRect().bottom ?? -Infinity);
  (now < 0 ? links.find(isInView) : links[Math.max(0, now + by)])?.focus();
}

const help = () => dialog(t`Shortcuts`, () => keyTable(KEYS));
const KEYS = [
  ["Ctrl k", t`Go to`, palette],
  [
    "/",
    t`Filter or search`,
    () => (find("main [type=search]") ? find("main [type=search]").focus() : palette()),
  ],
  ["j", t`Next row`, () => step(1)],
  ["k", t`Previous row`, () => step(-1)],
  ...SECTIONS.map(({ name, title, key }) => [`g ${key}`, title, () => go([name])]),
  ["?", t`Shortcuts`, help],
];

document.documentElement.lang = language;
applyTheme();
listenToKeys(KEYS);
addEventListener("redraw", draw);
addEventListener("hashchange", () => (closeDialog(), leavePage()));
document.addEventListener("visibilitychange", listen);
draw().then(() => requestAnimationFrame(() => setTimeout(loadNextPages)));
