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
import { openAtViolation, slider } from "./components/slider.js";
import { h, render } from "./dom.js";
import { broker, brokers } from "./pages/brokers.js";
import { group } from "./pages/group.js";
import { editGroup, groups } from "./pages/groups.js";
import { login } from "./pages/login.js";
import { messages } from "./pages/messages.js";
import { applyTheme, openOptions } from "./pages/options.js";
import { overview } from "./pages/overview.js";
import { editTopic, sendMessage } from "./pages/topic_forms.js";
import { topic, topics } from "./pages/topics.js";
import { go, href, route } from "./router.js";
import { language, learn, t } from "./words.js";

async function run(place) {
  await learn("./zh_run.js");
  return (await import("./pages/run.js")).run(place);
}
const message = async (place) => (await import("./pages/message.js")).message(place);

const settings = async () => (await import("./pages/settings.js")).settings();
const alerts = async () => (await import("./pages/alerts.js")).alerts();
const audit = async () => (await import("./pages/audit.js")).audit();

// `key` follows "g". A recording lacks what is `live`, a cluster what is `recorded`.
const SECTIONS = [
  { name: "", title: t`Overview`, key: "o", all: overview },
  { name: "brokers", title: t`Brokers`, key: "b", all: brokers, one: broker },
  { name: "topics", title: t`Topics`, key: "t", all: topics, one: topic },
  { name: "groups", title: t`Groups`, key: "g", all: groups, one: group },
  { name: "run", title: t`Run`, key: "r", all: run, recorded: true },
  { name: "messages", title: t`Messages`, key: "m", all: messages, one: message, live: true },
  { name: "alerts", title: t`Alerts`, key: "l", all: alerts, live: true },
  { name: "settings", title: t`Settings`, key: "s", all: settings, live: true },
  { name: "audit", title: t`Audit`, key: "a", all: audit, live: true },
];
const sections = () =>
  SECTIONS.filter(({ live, recorded }) => !(session.recording ? live : recorded));
const find = (selector) => document.querySelector(selector);

let stream;
let offline = false;
let shown = { number: 0 };
let drawings = 0;

// A hidden tab lets go of its stream: browsers allow six connections to a server.
function listen() {
  stream?.close();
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
  const { role } = session;
  Object.assign(session, await ask(["session"]));
  settleCluster();
  if (role !== session.role) listen();
  if (!session.role) return login();
  if (session.recording && !location.hash) await openAtViolation();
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
    button(t`Options`, () => openOptions(help)),
    session.role &&
      session.login !== "none" &&
      button(t`Log out`, () => change("DELETE", ["session"])),
    recording,
  );

async function draw() {
  const [number, { hash }, place] = [++drawings, location, route()];
  const page = place.path.slice(0, 2).join();
  if (hash !== shown.hash) find("main")?.setAttribute("aria-busy", true);
  const view = await content(place).catch((error) => {
    if (error.code === "login_required" && session.role) renewAll();
    return error.code === "offline" && hash === shown.hash
      ? shown.view
      : [h("h1", t`This page can't be shown`), failure(error)];
  });
  const recording = session.recording && session.role && (await slider().catch(failure));
  if (hash !== location.hash || number < shown.number) return;
  render(find("#app"), [
    header(place.path[0], recording),
    h("main", { tabindex: -1 }, h(".stack", { key: page }, view)),
  ]);
  find("main").removeAttribute("aria-busy");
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
    [t`New topic`, editTopic],
    [t`New group`, editGroup],
    [t`Send a message`, sendMessage],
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
  links[Math.max(0, now + by)]?.focus();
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
draw();
