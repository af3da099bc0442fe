// The viewer: what of the run is shown, and what can be done about it. `root` is its element.
//
// The address has the filter, the part of the run in view, the choice and the bookmarks: a colleague
// who gets it sees the same. `host` is the page around it: `write(address, chosen)` keeps the
// address, and the optional `linksOf(event, messages)` gives [text, href] of other pages.
import { t } from "../words.js";
import { TimeAxis, View } from "./axis.js";
import { Spans } from "./events.js";
import { listenToViewer } from "./hands.js";
import { detailsOf, element, EventList } from "./list.js";
import {
  AXIS_HEIGHT,
  FAULT_HEIGHT,
  headerHeightOf,
  layOut,
  MOST_SINGLE,
  Overview,
  Picture,
} from "./picture.js";
import { Story } from "./story.js";
import { Filter, inSeconds, KINDS, whatHappened } from "./texts.js";

const ADDRESS_PARTS = ["find", "hide", "without", "from", "to", "event", "why", "marks"];
const addressKey = (address) => ADDRESS_PARTS.map((name) => address[name] ?? "").join("&");

function skeleton() {
  const named = (tag, id, more, ...children) => element(tag, { id, ...more }, ...children);
  const drawing = (id, ariaLabel) => named("canvas", id, { role: "img", ariaLabel });
  return element(
    "div",
    { className: "viewer" },
    named("ol", "verdict", {}),
    named(
      "div",
      "filter",
      {},
      named("input", "find", {
        type: "search",
        ariaLabel: t`Filter`,
        spellcheck: false,
        placeholder: t`Filter: message, queue, file, request, lost…`,
      }),
      named("span", "kinds", {}),
      named("span", "moves", { className: "grow" }),
    ),
    drawing("overview", t`The whole run`),
    named(
      "div",
      "timeline",
      {},
      named("div", "lanes", {}),
      drawing("picture", t`The events of the list below, in a lane for each process`),
    ),
    named(
      "div",
      "below",
      {},
      named(
        "div",
        "listed",
        {},
        named("span", "listed-what", { role: "status" }),
        named("button", "show-found", {}, t`Show all that was found`),
        named("button", "leave-story", {}, t`Back to the run`),
        named("span", "bookmarks", {}),
      ),
      named("div", "events", { tabIndex: 0, role: "listbox", ariaLabel: t`Events` }),
      named("div", "details", {}),
    ),
    named("div", "hint", { hidden: true }),
  );
}

export class Viewer {
  constructor(run, host) {
    this.host = host;
    this.root = skeleton();
    this.bookmarks = [];
    this.run = run;
    this.filter = new Filter();
    this.runView = new View(TimeAxis.ofRun(run));
    this.chosen = null;
    this.story = null; // of "Why?"; it has a view of its own
    this.storyView = null;
    this.marked = null; // from where to where, while the mouse marks something
    this.picture = new Picture(this.part("picture"), run);
    this.overview = new Overview(this.part("overview"), run);
    this.list = new EventList(this.part("events"), run, (event) => this.choose(event));
    this.describeRun();
    this.makeSwitches();
    listenToViewer(this);
  }

  part(id) {
    return this.root.querySelector(`#${id}`);
  }

  get view() {
    return this.storyView ?? this.runView;
  }

  // --- what does not change ---

  describeRun() {
    const { violations } = this.run;
    this.part("verdict").replaceChildren(
      ...violations.map((violation) => this.verdictRow(violation)),
    );
    if (violations.length === 0) {
      this.part("verdict").append(element("li", { className: "clean" }, t`No violation`));
    }
  }

  verdictRow(violation) {
    const explain = (event) => {
      event.stopPropagation();
      this.explain(violation);
    };
    return element(
      "li",
      { onclick: () => this.goTo(violation) },
      element("b", {}, violation.checker),
      element("span", {}, `${inSeconds(violation.t, 3)} s`),
      element("span", { className: "text" }, violation.text),
      element("button", { className: "why", onclick: explain }, t`Why?`),
    );
  }

  makeSwitches() {
    const { hiddenKinds, hiddenLanes } = this.filter;
    const kindSwitch = ([kind, name]) => {
      const button = element("button", { onclick: () => this.toggle(hiddenKinds, kind) }, name);
      button.dataset.kind = kind;
      button.style.setProperty("--color", `var(--${kind})`);
      return button;
    };
    const laneSwitch = ({ number, name, machine }) =>
      element(
        "button",
        {
          title: t`${name}: click to leave it out, with Shift to leave out all others`,
          onclick: ({ shiftKey }) =>
            shiftKey ? this.showOnly(number) : this.toggle(hiddenLanes, number),
        },
        machine,
        element("small", {}, name.slice(machine.length)),
      );
    const header = element("div", {}, t`Invariants`, element("br", {}), t`Faults`);
    Object.assign(header.style, {
      height: `${headerHeightOf(this.run)}px`,
      paddingTop: `${AXIS_HEIGHT}px`,
      lineHeight: `${FAULT_HEIGHT}px`,
    });
    this.part("kinds").replaceChildren(...Object.entries(KINDS).map(kindSwitch));
    this.part("lanes").replaceChildren(header, ...this.run.lanes.map(laneSwitch));
  }

  // --- what can be done ---

  choose(event) {
    this.chosen = event;
    if (event !== null) this.view.reveal(event.t);
    this.showSoon();
  }

  goTo(event) {
    this.leaveStory();
    this.choose(event);
  }

  chooseViolation(step) {
    const { violations } = this.run;
    const at = violations.indexOf(this.chosen);
    const next = violations.at(at < 0 && step < 0 ? -1 : (at + step) % violations.length);
    if (next !== undefined) this.goTo(next);
  }

  // Also to those that are out of view.
  chooseInList(step) {
    const events = this.story?.events ?? this.spans.events;
    const at = events.indexOf(this.chosen);
    const next = at < 0 ? this.list.events[0] : events[at + step];
    if (next !== undefined) this.choose(next);
  }

  toggleBookmark() {
    const { bookmarks, chosen } = this;
    if (chosen === null) return;
    this.bookmarks = bookmarks.includes(chosen)
      ? bookmarks.filter((event) => event !== chosen)
      : [...bookmarks, chosen].sort((a, b) => a.number - b.number);
    this.showSoon();
  }

  // A line at `moment`, which comes into view when it is moved.
  showMoment(moment, reveal) {
    this.moment = moment;
    if (reveal) this.view.reveal(moment);
    this.showSoon();
  }

  explain(event) {
    this.chosen = event;
    this.story = new Story(this.run, event);
    this.storyView = new View(TimeAxis.ofStory(this.story.events));
    this.showSoon();
  }

  leaveStory() {
    this.story = this.storyView = null;
    this.choose(this.chosen);
  }

  find(text) {
    this.filter.text = text;
    this.refilter();
  }

  goToName(name) {
    this.find(name);
    this.showFound();
  }

  showFound() {
    const { events } = this.spans;
    if (events.length === 0) return;
    const [from, to] = [events[0].t, events.at(-1).until];
    const margin = (to - from) / 20 + 1000;
    this.moveView((view) => view.show(from - margin, to + margin));
  }

  toggle(hidden, item) {
    if (!hidden.delete(item)) hidden.add(item);
    this.refilter();
  }

  // Once more: all.
  showOnly(lane) {
    const { hiddenLanes } = this.filter;
    const others = this.run.lanes.map(({ number }) => number).filter((number) => number !== lane);
    const isOnly = !hiddenLanes.has(lane) && hiddenLanes.size === others.length;
    hiddenLanes.clear();
    if (!isOnly) others.forEach((other) => hiddenLanes.add(other));
    this.refilter();
  }

  refilter() {
    this.story = this.storyView = null;
    this.spans = new Spans(this.filter.apply(this.run));
    this.showSoon();
  }

  // One thing after the other: the story, the choice, the filter.
  clear() {
    if (this.story !== null) {
      this.leaveStory();
    } else if (this.chosen !== null) {
      this.choose(null);
    } else {
      this.filter.clear();
      this.refilter();
    }
  }

  moveView(move) {
    move(this.view);
    this.showSoon();
  }

  // An event with some of what came before it.
  showAround({ number, t }) {
    const { events } = this.run;
    const from = Math.min(events[Math.max(number - 60, 0)].t, t - 1000);
    const to = events[Math.min(number + 10, events.length - 1)].t;
    this.runView.show(from, Math.max(to, t + (t - from) / 5));
  }

  // --- showing ---

  eventsBetween(from, to) {
    if (this.story === null) return this.spans.between(from, to);
    return this.story.events.filter(({ t, until }) => t <= to && until >= from);
  }

  showSoon() {
    this.frame ??= requestAnimationFrame(() => this.show());
  }

  show() {
    this.frame = undefined;
    if (!this.root.isConnected) return;
    const { run, filter, view, story, chosen, marked, bookmarks, moment } = this;
    view.width = this.part("picture").clientWidth;
    const events = this.eventsBetween(view.momentAt(0), view.momentAt(view.width));
    const rows = layOut(run, this.openLanes(), this.part("timeline").clientHeight);
    const faults = filter.hiddenKinds.has("fault") ? [] : run.faults;
    this.picture.draw({
      view,
      rows,
      events,
      chosen,
      story,
      marked,
      bookmarks,
      moment,
      faults: story === null ? faults : story.events.filter(({ kind }) => kind === "fault"),
    });
    this.overview.draw(this.spans.events, view);
    this.list.show(story?.events ?? events, chosen, story);
    this.showSwitches(rows);
    this.describeList(events);
    this.describeChosen();
    this.showBookmarks();
    this.writeAddressSoon();
  }

  openLanes() {
    const { run, filter, story } = this;
    const told = story?.events.flatMap(({ lane, target }) => [lane, target]);
    const all = run.lanes.map(({ number }) => number);
    return new Set(told ?? all.filter((number) => !filter.hiddenLanes.has(number)));
  }

  showSwitches(rows) {
    const { filter, run, chosen } = this;
    if (this.part("find").value !== filter.text) this.part("find").value = filter.text;
    for (const button of this.part("kinds").children) {
      button.ariaPressed = !filter.hiddenKinds.has(button.dataset.kind);
    }
    rows.forEach(({ open, height }, lane) => {
      const button = this.part("lanes").children[lane + 1];
      button.ariaPressed = open;
      button.style.height = `${height}px`;
    });
    run.violations.forEach((violation, i) => {
      this.part("verdict").children[i].classList.toggle("chosen", violation === chosen);
    });
  }

  describeList(events) {
    const { run, story, spans } = this;
    const [inView, found, all] = [events, spans.events, run.events].map(({ length }) =>
      length.toLocaleString("en"),
    );
    const counts =
      found === all
        ? t`${inView} events in view, ${all} in all`
        : t`${inView} events in view, ${found} found, ${all} in all`;
    const hint = events.length > MOST_SINGLE ? t`: too many to draw each, zoom in or filter` : "";
    this.part("listed-what").textContent =
      story !== null
        ? t`Why? ${story.events.length} events that may have led there`
        : counts + hint;
    this.part("leave-story").hidden = story === null;
    this.part("show-found").hidden = story !== null || found === all || found === inView;
  }

  describeChosen() {
    const { run, chosen } = this;
    if (chosen === this.described) return;
    this.described = chosen;
    this.part("details").replaceChildren(...(chosen === null ? [] : detailsOf(run, chosen, this)));
  }

  showBookmarks() {
    const { bookmarks, chosen } = this;
    if (chosen !== null) this.part("bookmark").ariaPressed = bookmarks.includes(chosen);
    if (bookmarks === this.shownBookmarks) return;
    this.shownBookmarks = bookmarks;
    this.part("bookmarks").replaceChildren(
      ...bookmarks.map((event) =>
        element(
          "button",
          { title: whatHappened(event), onclick: () => this.goTo(event) },
          `★ ${inSeconds(event.t, 3)} s`,
        ),
      ),
    );
  }

  // --- the address ---

  // Nothing changes if it is the address that was last read or written.
  follow(address) {
    const { run, filter, runView } = this;
    if (addressKey(address) === this.followed) return;
    this.followed = addressKey(address);
    const listed = (name) => new Set(address[name]?.split(","));
    const eventOf = (number) => run.events[+number];
    filter.clear();
    filter.text = address.find ?? "";
    for (const kind of listed("hide")) filter.hiddenKinds.add(kind);
    for (const { number, name } of run.lanes) {
      if (listed("without").has(name)) filter.hiddenLanes.add(number);
    }
    this.refilter();
    if (address.marks) this.bookmarks = [...listed("marks")].map(eventOf).filter(Boolean);
    this.chosen = eventOf(address.event) ?? run.violations[0] ?? null;
    if (+address.from < +address.to) runView.show(+address.from, +address.to);
    else if (address.find) this.showFound();
    else if (this.chosen !== null) this.showAround(this.chosen);
    if (address.why && this.chosen !== null) this.explain(this.chosen);
  }

  // Browsers refuse to have it changed at every step of a drag.
  writeAddressSoon() {
    clearTimeout(this.writing);
    this.writing = setTimeout(() => this.root.isConnected && this.writeAddress(), 300);
  }

  writeAddress() {
    const { run, filter, runView, chosen, story, bookmarks } = this;
    const address = {
      find: filter.text,
      hide: [...filter.hiddenKinds].join(),
      without: [...filter.hiddenLanes].map((lane) => run.lanes[lane].name).join(),
      from: Math.round(runView.momentAt(0)),
      to: Math.round(runView.momentAt(runView.width)),
      event: chosen?.number ?? "",
      why: story === null ? "" : "yes",
      marks: bookmarks.map(({ number }) => number).join(),
    };
    if (addressKey(address) === this.followed) return;
    this.followed = addressKey(address);
    this.host.write(address, chosen);
  }
}
