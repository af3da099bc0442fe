// The run as the page sees it: everything that happened is an event, violations and the starts and
// ends of processes included, and events are in order of time.
//
// It is made of the JSON that sim-tests/explain/timeline_files.cc writes; example.json there has
// everything that a run can have. Times are nanoseconds of simulated time since the start. A life
// without "to" lasts until the end. A frame goes from "lane" to "target", which reads it at "until";
// without that it never arrives. An answer goes the other way and has the "id" of its request. A
// file operation without "until" never ended.
//
// The modules of this folder are also the page of `rmq-sim explain`, one behind the other: their
// names differ, and beside one another they import only what that page has (timeline.html).

export const NOBODY = -1; // the lane of what happens to all

export class Run {
  constructor(recorded) {
    this.title = recorded.title;
    this.summary = recorded.summary;
    this.hasReplicas = recorded.replicas;
    this.isServed = recorded.served ?? false;
    this.odds = recorded.odds ?? [];
    this.end = lastMomentOf(recorded);
    this.lanes = recorded.lanes.map((lane, number) => this.makeLane(lane, number));
    // Violations come last: what happened at the same time may be their cause.
    this.events = [
      ...this.lanes.flatMap(startsAndEnds),
      ...recorded.events.map((event) => this.makeEvent(event)),
      ...recorded.verdict.map((violation) => makeViolation(violation)),
    ].sort((a, b) => a.t - b.t);
    this.events.forEach((event, number) => {
      event.number = number;
    });
    this.violations = this.events.filter((event) => event.kind === "violation");
    this.faults = this.events.filter((event) => event.kind === "fault");
    this.ends = this.events.filter(({ kind, text }) => kind === "life" && text !== "starts");
    this.noReturn = this.events.find(({ area }) => area === "replay"); // REPLAY-8
    this.messages = new Set(this.events.flatMap(({ about }) => about));
    this.queues = new Set(this.events.flatMap(({ queues }) => queues));
    joinAnswers(this.events);
    this.assignTracks();
  }

  makeLane({ name, lives }, number) {
    return {
      number,
      name,
      machine: name.split("/")[0],
      lives: lives.map(({ from, to, end }) => ({ from, to: to ?? this.end, end })),
    };
  }

  makeEvent(recorded) {
    const event = { ...BLANK, ...recorded };
    if (event.level === "debug") event.kind = "debug";
    event.unread = event.kind === "frame" && recorded.until === undefined;
    event.lost = event.unread && !this.isUnderWay(event);
    event.unended = event.kind === "file" && recorded.until === undefined;
    event.until ??= event.unended ? this.endOfLife(event) : event.t;
    event.trouble =
      event.lost ||
      event.unended ||
      event.failed ||
      event.level === "warn" ||
      event.level === "error";
    event.queues = this.queuesOf(event);
    if (event.kind === "fault") event.lane = this.laneNamedIn(event.text);
    return event;
  }

  endOfLife({ lane, t }) {
    return this.lanes[lane].lives.find((life) => life.to >= t)?.to ?? t;
  }

  // Runs end in the midst of things.
  isUnderWay({ lane, target, t }) {
    const isAlive = (number) => this.lanes[number]?.lives.at(-1)?.end === undefined;
    return this.end - t < 1e9 && isAlive(lane) && isAlive(target);
  }

  // Frames and files name a queue without its broker, which is where they go, come from or are:
  // "SEND_MESSAGE_V2 t0/3", "/store/consumequeue/t0/3/0000…" -> "broker-a/t0/3"
  queuesOf({ kind, lane, target, reply, text }) {
    if (kind !== "frame" && kind !== "file") return [];
    const pattern =
      kind === "frame" ? /(?<=\s)[^\s/]+\/\d+(?!\S)/g : /(?<=\/consumequeue\/)[^/]+\/\d+(?=\/)/g;
    const broker = this.lanes[kind === "frame" && !reply ? target : lane]?.machine;
    return (text.match(pattern) ?? []).map((queue) => `${broker}/${queue}`);
  }

  // "fault: kill broker, broker-a, 3.000 s" is one of broker-a.
  laneNamedIn(text) {
    const named = text.match(/, ([^\s,]+)/)?.[1];
    return this.lanes.find(({ machine }) => machine === named)?.number ?? NOBODY;
  }

  // What an event names: "'p0/1#17' was acked at broker-a/t0/3 offset 12" a message and a queue,
  // "broker-a: t0/3 offset 12 has no unit" the same queue. An answer is about the things of its
  // request.
  namesIn(event) {
    const words = [...new Set([event, event.partner ?? event].flatMap(wordsOf))];
    const lanes = this.lanes.filter(
      ({ name, machine }) => words.includes(machine) || words.includes(name),
    );
    const onMachines = lanes.flatMap(({ machine }) => words.map((word) => `${machine}/${word}`));
    return {
      messages: words.filter((word) => this.messages.has(word)),
      queues: [...words, ...onMachines].filter((word) => this.queues.has(word)),
      lanes,
    };
  }

  // What happens side by side is drawn side by side.
  assignTracks() {
    const files = this.lanes.map(() => []);
    for (const event of this.events) {
      if (event.kind === "file") files[event.lane].push(event);
    }
    for (const spans of [...files, this.faults]) assignTracks(spans);
  }
}

const TRACKS = 3;

// All events have the same properties in the same order, which makes going through them fast.
const BLANK = {
  kind: "",
  t: 0,
  until: undefined,
  lane: NOBODY,
  target: NOBODY,
  text: "",
  about: [],
  queues: [],
  id: 0,
  reply: false,
  bytes: undefined,
  level: "",
  area: "",
  checker: "",
  failed: false,
  unread: false,
  lost: false,
  unended: false,
  trouble: false,
  partner: null, // the answer of a request, the request of an answer
  number: 0, // in the run
  track: 0,
  searched: undefined, // see searchedText
};

const wordsOf = ({ text, about, queues }) => [...text.split(/[\s'",;:()]+/), ...about, ...queues];

function makeViolation({ t, checker, text }) {
  return { ...BLANK, kind: "violation", t, until: t, text, checker, trouble: true };
}

function startsAndEnds(lane) {
  const event = (t, text) => ({ ...BLANK, kind: "life", t, until: t, lane: lane.number, text });
  return lane.lives.flatMap(({ from, to, end }) =>
    end === undefined ? [event(from, "starts")] : [event(from, "starts"), event(to, end)],
  );
}

function lastMomentOf({ lanes, events, verdict }) {
  const moments = [
    ...lanes.flatMap(({ lives }) => lives.map(({ from, to }) => to ?? from)),
    ...events.map(({ t, until }) => until ?? t),
    ...verdict.map(({ t }) => t),
  ];
  return moments.reduce((last, moment) => Math.max(last, moment), 1);
}

function joinAnswers(events) {
  const unanswered = new Map();
  for (const event of events) {
    if (event.kind !== "frame") continue;
    const [client, server] = event.reply ? [event.target, event.lane] : [event.lane, event.target];
    const key = `${client} ${server} ${event.id}`;
    if (!event.reply) {
      unanswered.set(key, event);
    } else if (unanswered.has(key)) {
      event.partner = unanswered.get(key);
      event.partner.partner = event;
      unanswered.delete(key);
    }
  }
}

function assignTracks(spans) {
  const freeFrom = new Array(TRACKS).fill(-1);
  for (const span of spans) {
    const free = freeFrom.findIndex((moment) => moment < span.t);
    span.track = free === -1 ? TRACKS - 1 : free;
    freeFrom[span.track] = Math.max(freeFrom[span.track], span.until);
  }
}

// The number of events before the first one that `isBehind` holds for.
export function countUntil(events, isBehind) {
  let [low, high] = [0, events.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBehind(events[middle])) high = middle;
    else low = middle + 1;
  }
  return low;
}

// Finds events by time, also those that began long before and last.
export class Spans {
  static BLOCK = 256;

  constructor(events) {
    this.events = events;
    this.latest = []; // by block: when the last of its events is over
    events.forEach(({ until }, i) => {
      const block = Math.floor(i / Spans.BLOCK);
      this.latest[block] = Math.max(this.latest[block] ?? 0, until);
    });
  }

  between(from, to) {
    const begin = countUntil(this.events, (event) => event.t >= from);
    const end = countUntil(this.events, (event) => event.t > to);
    const lasting = [];
    for (let i = 0; i < begin; ++i) {
      if (i % Spans.BLOCK === 0 && this.latest[i / Spans.BLOCK] < from) {
        i += Spans.BLOCK - 1;
      } else if (this.events[i].until >= from) {
        lasting.push(this.events[i]);
      }
    }
    return lasting.concat(this.events.slice(begin, end));
  }
}
