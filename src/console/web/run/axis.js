// Time from left to right. An axis gives moments their places, a view shows a part of it.
import { countUntil } from "./events.js";

export class TimeAxis {
  // Both rise; in between it is even.
  constructor(moments, places) {
    this.moments = moments;
    this.places = places;
    this.isStory = false;
  }

  static ofRun(run) {
    return new TimeAxis([0, run.end], [0, run.end]);
  }

  // A story has microseconds that matter and minutes in which nothing happens: each moment gets a
  // place of its own, and a long time between two is only a little wider than a short one.
  static ofStory(events) {
    const ends = events.filter(({ kind }) => kind === "frame" || kind === "file");
    return TimeAxis.ofMoments([...events.map(({ t }) => t), ...ends.map(({ until }) => until)]);
  }

  static ofMoments(moments) {
    const rising = [...new Set(moments)].sort((a, b) => a - b);
    if (rising.length === 1) rising.push(rising[0] + 1);
    const places = [0];
    for (let i = 1; i < rising.length; ++i) {
      places.push(places[i - 1] + 1 + Math.log10(1 + (rising[i] - rising[i - 1]) / 1000) / 2);
    }
    return Object.assign(new TimeAxis(rising, places), { isStory: true });
  }

  placeOf(moment) {
    return interpolate(this.moments, this.places, moment);
  }
  momentAt(place) {
    return interpolate(this.places, this.moments, place);
  }
  get length() {
    return this.places.at(-1);
  }
}

function interpolate(from, to, value) {
  // The axis of a run has two ends and nothing to search: 100,000 events ask it for their places.
  const behind = from.length === 2 ? 1 : countUntil(from, (known) => known > value);
  const i = Math.min(Math.max(behind, 1), from.length - 1);
  return to[i - 1] + ((value - from[i - 1]) * (to[i] - to[i - 1])) / (from[i] - from[i - 1]);
}

export class View {
  constructor(axis) {
    this.axis = axis;
    this.width = 1; // in pixels
    this.showAll();
  }

  x(moment) {
    return ((this.axis.placeOf(moment) - this.from) / (this.to - this.from)) * this.width;
  }
  momentAt(x) {
    return this.axis.momentAt(this.placeAt(x));
  }
  placeAt(x) {
    return this.from + (x / this.width) * (this.to - this.from);
  }

  showAll() {
    const margin = this.axis.length * 0.02;
    this.showPlaces(-margin, this.axis.length + margin);
  }

  show(from, to) {
    this.showPlaces(this.axis.placeOf(from), this.axis.placeOf(to));
  }

  // The middle of the view never leaves the run.
  showPlaces(from, to) {
    const most = this.axis.length * 1.1;
    const least = Math.min(most, this.axis.isStory ? 2 : 200);
    const half = Math.min(Math.max(to - from, least), most) / 2;
    const middle = Math.min(Math.max((from + to) / 2, 0), this.axis.length);
    this.from = middle - half;
    this.to = middle + half;
  }

  zoom(factor, x = this.width / 2) {
    const place = this.placeAt(x);
    this.showPlaces(place - (place - this.from) / factor, place + (this.to - place) / factor);
  }

  move(pixels) {
    this.showPlaces(this.placeAt(pixels), this.placeAt(this.width + pixels));
  }

  center(moment) {
    this.move(this.x(moment) - this.width / 2);
  }

  // Moves only if it must.
  reveal(moment) {
    const x = this.x(moment);
    if (x < 0 || x > this.width) this.center(moment);
  }
}
