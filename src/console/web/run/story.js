// "Why?" goes backwards from an event to those that explain it: what happened to the messages and
// queues that it names, what the processes that had them did and met meanwhile, and the frames that
// led there. Of everything only so much that a person can read it.
import { NOBODY } from "./events.js";
import { patternOf, searchedText, whatHappened } from "./texts.js";

export class Story {
  constructor(run, origin) {
    this.run = run;
    this.origin = origin;
    this.reasons = new Map([[origin, ""]]); // the events, each with why it is told
    this.names = run.namesIn(origin);

    const named = this.addNamed();
    this.begin = named.length > 0 ? Math.min(...named.map(({ t }) => t)) : 0;
    this.told = named.length > 0 ? named : this.addLastOfProcesses();
    this.lanes = this.lanesInvolved();
    this.addWork();
    this.addWhatProcessesMet();
    this.addReturns();
    this.add(
      this.run.events.filter(({ area }) => area === "replay"),
      "how long it had been so",
      1,
    );
    this.addCauses(origin, 6);
    for (const event of this.told.filter(({ kind }) => kind === "log")) this.addCauses(event, 1);

    this.events = [...this.reasons.keys()].sort((a, b) => a.number - b.number);
  }

  // Adds events that came before the origin, not more than `most`.
  add(events, reason, most, choose = firstAndLast) {
    const fresh = events.filter(
      (event) => event.number < this.origin.number && !this.reasons.has(event),
    );
    const chosen = choose(fresh, most);
    for (const event of chosen) this.reasons.set(event, reason);
    return chosen;
  }

  // Messages say more than their queue, which has others too.
  addNamed() {
    const { messages, queues } = this.names;
    const told = this.addThoseWith(messages, 16, firstAndLast);
    this.addOwnersOf(queues);
    if (told.length === 0) return this.addThoseWith(queues, 16, firstAndLast);
    return [...told, ...this.addThoseWith(queues, 6, nearestTo(told))];
  }

  // Which consumers took a queue and gave it up, and its locks.
  addOwnersOf(queues) {
    if (queues.length === 0) return;
    const pattern = patternOf(queues);
    const isAboutOwners = (event) =>
      /: (takes|gives up) |LOCK_BATCH_MQ/.test(whatHappened(event)) &&
      pattern.test(searchedText(this.run, event));
    this.add(this.run.events.filter(isAboutOwners), "who has the queue", 8, (events, most) =>
      events.slice(-most),
    );
  }

  addThoseWith(names, most, choose) {
    if (names.length === 0) return [];
    const pattern = patternOf(names);
    const hasName = (event) => pattern.test(searchedText(this.run, event));
    const named = this.run.events.filter(
      (event) =>
        event.kind !== "violation" &&
        (hasName(event) || (event.partner !== null && hasName(event.partner))),
    );
    const subject = names.length === 1 ? names[0] : "what it names";
    return this.add(named, `about ${subject}`, most, choose);
  }

  // "broker-b does not stop": what it did before.
  addLastOfProcesses() {
    return this.names.lanes.flatMap(({ number }) => {
      const own = this.run.events.filter(({ lane, kind }) => lane === number && kind !== "debug");
      return this.add(own, "the last it did", 6, (events, most) => events.slice(-most));
    });
  }

  lanesInvolved() {
    const lanes = [this.origin, ...this.told].flatMap(({ lane, target }) => [lane, target]);
    const named = this.names.lanes.map(({ number }) => number);
    return new Set([...lanes, ...named].filter((lane) => lane !== NOBODY));
  }

  // What a server did with its files when it had got a request. Also after its answer, which may
  // have been too early.
  addWork() {
    const requests = this.told.filter(
      ({ kind, reply, unread }) => kind === "frame" && !reply && !unread,
    );
    for (const { target, until, queues } of requests.slice(0, 3)) {
      const work = this.run.events.filter(
        (event) =>
          event.kind === "file" &&
          event.lane === target &&
          event.t >= until &&
          event.queues.every((queue) => queues.includes(queue)),
      );
      this.add(work, "after the request", 4, (events, most) => events.slice(0, most));
    }
  }

  addWhatProcessesMet() {
    const met = this.run.events.filter(
      (event) => this.lanes.has(event.lane) && event.until >= this.begin,
    );
    const near = nearestTo([this.origin, ...this.told]);
    this.add(
      met.filter(({ kind }) => kind === "fault"),
      "meanwhile",
      6,
      near,
    );
    this.add(
      met.filter(({ kind }) => kind === "life"),
      "meanwhile",
      8,
      near,
    );
    // Frames to the dead are lost in numbers, and explain nothing.
    const isTrouble = ({ trouble, kind }) => trouble && kind !== "frame";
    this.add(met.filter(isTrouble), "trouble meanwhile", 6, near);
  }

  // How processes found their things when they came back.
  addReturns() {
    const starts = [...this.reasons.keys()].filter(
      (event) =>
        event.kind === "life" &&
        event.text === "starts" &&
        this.run.lanes[event.lane].lives[0].from < event.t,
    );
    for (const { lane, t } of starts.slice(0, 3)) {
      const lines = this.run.events.filter(
        (event) => event.kind === "log" && event.lane === lane && event.t >= t,
      );
      this.add(lines, "on its return", 2, (events, most) => events.slice(0, most));
    }
  }

  // Goes from process to process, each time by the frame that made the one before act.
  addCauses(event, steps) {
    for (let step = 0; step < steps && event.lane !== NOBODY; ++step) {
      const cause = this.causeOf(event);
      if (cause === undefined) return;
      const between = this.run.events.filter(
        ({ kind, lane, t }) =>
          kind === "file" && lane === event.lane && t >= cause.until && t <= event.t,
      );
      this.add(between, "in between", 3);
      this.add([cause], "came before", 1);
      event = cause;
    }
  }

  // The request that a process was about, else what had reached it last.
  causeOf({ lane, t, reply, partner }) {
    if (reply && partner !== null) return partner;
    const arrived = this.run.events.filter(
      (event) =>
        event.kind === "frame" && event.target === lane && !event.unread && event.until <= t,
    );
    const isOpen = (event) => !event.reply && (event.partner?.t ?? Infinity) >= t;
    return arrived.findLast(isOpen) ?? arrived.at(-1);
  }
}

function firstAndLast(events, most) {
  if (events.length <= most) return events;
  const half = Math.ceil(most / 2);
  return [...events.slice(0, half), ...events.slice(events.length - (most - half))];
}

function nearestTo(others) {
  const distance = (event) =>
    others.reduce((least, { t }) => Math.min(least, Math.abs(event.t - t)), Infinity);
  return (events, most) =>
    events
      .map((event) => ({ event, distance: distance(event) }))
      .sort((a, b) => a.distance - b.distance)
      .slice(0, most)
      .map(({ event }) => event);
}
