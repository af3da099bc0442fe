// Texts: what is searched, and how events and times read.
import { t } from "../words.js";
import { NOBODY } from "./events.js";

// In the order in which they are offered. "debug" are the log lines of that level: there are many.
export const KINDS = {
  client: t`Clients`,
  frame: t`Requests`,
  file: t`Files`,
  log: t`Log`,
  debug: t`Debug log`,
  fault: t`Faults`,
  life: t`Starts, ends`,
};

export const inSeconds = (ns, decimals) => (ns / 1e9).toFixed(decimals);

export function inUnits(ns) {
  const units = [
    [1e9, "s"],
    [1e6, "ms"],
    [1e3, "µs"],
    [1, "ns"],
  ];
  const [size, unit] = units.find(([least]) => ns >= least) ?? [1, "ns"];
  return `${Number((ns / size).toPrecision(4))} ${unit}`;
}

// "producer-0 → broker-a"
export function whoseEvent(run, event) {
  if (event.lane === NOBODY) return "";
  const sender = run.lanes[event.lane].machine;
  return event.target === NOBODY ? sender : `${sender} → ${run.lanes[event.target].machine}`;
}

export function whatHappened(event) {
  let text = event.text;
  if (event.kind === "violation") text = `${event.checker}: ${text}`;
  if (event.reply && event.partner !== null) text += ` (to ${event.partner.text})`;
  if (event.unread) text += event.lost ? ", lost" : ", under way at the end";
  if (event.failed) text += ", failed";
  if (event.unended) text += ", never ended";
  return text;
}

const escapeForPattern = (text) => text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");

// Finds names as a whole: "p0/1#1" is not in "p0/1#17", nor "t0/1" in "t0/10".
export const patternOf = (names) =>
  new RegExp(`(?<![\\w-])(?:${names.map(escapeForPattern).join("|")})(?!\\d)`, "i");

// Everything that an event can be found by. Made when first needed: a run has many events.
export function searchedText(run, event) {
  event.searched ??= [
    whatHappened(event),
    event.area,
    event.level,
    ...event.queues,
    ...event.about,
    run.lanes[event.lane]?.name,
    run.lanes[event.target]?.name,
  ]
    .join("\n")
    .toLowerCase();
  return event.searched;
}

// Which events are shown. Violations always are.
export class Filter {
  constructor() {
    this.text = "";
    this.hiddenKinds = new Set();
    this.hiddenLanes = new Set(); // numbers
  }

  clear() {
    this.text = "";
    this.hiddenKinds.clear();
    this.hiddenLanes.clear();
  }

  // All words must be in an event, or all in its request or answer.
  apply(run) {
    const words = this.text
      .toLowerCase()
      .split(/\s+/)
      .filter((word) => word !== "");
    const tests = words.map(testOf);
    const matches = (event) => tests.every((test) => test(searchedText(run, event)));
    return run.events.filter(
      (event) =>
        event.kind === "violation" ||
        (!this.hiddenKinds.has(event.kind) &&
          !this.hiddenLanes.has(event.lane) &&
          !this.hiddenLanes.has(event.target) &&
          (matches(event) || (event.partner !== null && matches(event.partner)))),
    );
  }
}

// What ends like the name of a message or queue is one; zeros may be the beginning of a file's.
function testOf(word) {
  if (!/[#/](0|[1-9]\d*)$/.test(word)) return (text) => text.includes(word);
  const pattern = new RegExp(`${escapeForPattern(word)}(?!\\d)`);
  return (text) => pattern.test(text);
}
