// The picture: a row for each process, in it what it logs on top, its frames in the middle and its
// files below. When there is too much to see, columns say how much there is, and only what went
// wrong is drawn by itself.
import { TimeAxis, View } from "./axis.js";
import { NOBODY } from "./events.js";
import { inSeconds, KINDS } from "./texts.js";

export const AXIS_HEIGHT = 22;
export const FAULT_HEIGHT = 15;
const FAULTS_TOP = AXIS_HEIGHT + FAULT_HEIGHT; // below the lane of invariants
const CLOSED_HEIGHT = 14;
export const MOST_SINGLE = 2500; // events in view that are drawn one by one
const MOST_LABELLED = 400; // with a text each, if there is room
const COLUMN = 3; // pixels

// Above the processes: the time, the invariants, and the names of faults.
export function headerHeightOf({ faults }) {
  const tracks = faults.reduce((most, { track }) => Math.max(most, track + 1), 1);
  return FAULTS_TOP + tracks * FAULT_HEIGHT + 3;
}

// Rows from top to bottom, as high as there is room for; those of closed lanes are flat.
export function layOut(run, openLanes, height) {
  const closed = run.lanes.filter(({ number }) => !openLanes.has(number)).length;
  const room = height - headerHeightOf(run) - closed * CLOSED_HEIGHT;
  const share = Math.floor(room / Math.max(run.lanes.length - closed, 1));
  const openHeight = Math.min(Math.max(share, 24), 80);
  let top = headerHeightOf(run);
  return run.lanes.map(({ number }) => {
    const open = openLanes.has(number);
    const row = { top, height: open ? openHeight : CLOSED_HEIGHT, open };
    top += row.height;
    return row;
  });
}

// A canvas with as many pixels as the screen, and the colours of the page.
function startDrawing(canvas, width, height) {
  const scale = devicePixelRatio;
  canvas.width = Math.round(width * scale);
  canvas.height = Math.round(height * scale);
  const pen = canvas.getContext("2d");
  pen.scale(scale, scale);
  pen.font = '10.5px system-ui, "DejaVu Sans", sans-serif';
  pen.textBaseline = "middle";
  return pen;
}

// A canvas can't read light-dark() itself.
function readColors(sample) {
  const names = [
    ...Object.keys(KINDS),
    "violation",
    "good",
    "page",
    "line",
    "text",
    "dim",
    "alive",
    "dead",
    "accent",
  ];
  const colorOfName = (name) => {
    sample.style.color = `var(--${name})`;
    return getComputedStyle(sample).color;
  };
  return Object.fromEntries(names.map((name) => [name, colorOfName(name)]));
}

function colorOf(colors, event) {
  if (!event.trouble) return colors[event.kind];
  return event.level === "warn" ? colors.fault : colors.violation;
}

// Where in the picture events are.
class Places {
  constructor(view, rows, dense) {
    this.view = view;
    this.rows = rows;
    this.dense = dense; // Then frames are no arrows, but lines in the row of their sender.
  }

  middleOf(lane) {
    const { top, height } = this.rows[lane];
    return top + height * 0.5;
  }

  // [x1, y1, x2, y2]: how an event is drawn, and what a click must be near to.
  lineOf(event) {
    const x = this.view.x(event.t);
    const end = Math.max(this.view.x(event.until), x + 2);
    if (event.kind === "violation") return [x, 0, x, AXIS_HEIGHT];
    if (event.kind === "fault") {
      const y = FAULTS_TOP + (event.track + 0.5) * FAULT_HEIGHT;
      return [x, y, end, y];
    }
    const { top, height } = this.rows[event.lane];
    if (event.kind === "file") {
      const y = top + height * 0.72 + event.track * 4;
      return [x, y, end, y];
    }
    if (event.kind === "life") return [x, top + 1, x, top + height - 1];
    if (event.kind === "frame") {
      return this.dense ? [x, top + height * 0.4, x, top + height * 0.6] : this.arrowOf(event);
    }
    return [x, top + 3, x, top + height * 0.32];
  }

  // One that nobody reads ends in the air.
  arrowOf({ t, until, lane, target, unread }) {
    const [x, y, end] = [this.view.x(t), this.middleOf(lane), this.middleOf(target)];
    return unread ? [x, y, x + 14, y + (end - y) * 0.4] : [x, y, this.view.x(until), end];
  }

  // The one of `events` that is nearest to a point, or undefined.
  eventAt(x, y, events) {
    let [found, least] = [undefined, 6];
    for (const event of events) {
      const distance = distanceTo(this.lineOf(event), x, y);
      if (distance < least) [found, least] = [event, distance];
    }
    return found;
  }

  // [x, y, line of text]: low rows have one such line, others three.
  labelPlaceOf(event) {
    const [x, y] = this.lineOf(event);
    if (event.kind === "fault") return [Math.max(x, 0), y, `fault ${event.track}`];
    const { top, height } = this.rows[event.lane];
    const strip = height < 36 ? 1 : stripOf(event.kind);
    return [Math.max(x, 0), top + height * [0.18, 0.5, 0.84][strip], `${event.lane} ${strip}`];
  }
}

export class Picture {
  constructor(canvas, run) {
    this.canvas = canvas;
    this.run = run;
  }

  // `scene`: view, rows, events (in view, by time), faults, chosen (an event or null), story (or
  // null), marked (null, or from where to where the mouse has marked), bookmarks (events), moment
  // (of the Console's slider, or undefined).
  draw(scene) {
    this.scene = scene;
    this.dense = scene.events.length > MOST_SINGLE;
    this.places = new Places(scene.view, scene.rows, this.dense);
    this.colors = readColors(this.canvas);
    this.height = scene.rows.reduce((height, row) => height + row.height, headerHeightOf(this.run));
    this.canvas.style.height = `${this.height}px`;
    this.pen = startDrawing(this.canvas, scene.view.width, this.height);

    this.drawInvariants();
    this.run.lanes.forEach((lane) => this.drawLives(lane));
    for (const fault of scene.faults) this.drawFault(fault);
    if (this.dense) this.drawColumns();
    const single = this.dense ? scene.events.filter(({ trouble }) => trouble) : scene.events;
    this.drawEvents(single);
    this.drawChosen();
    this.drawAxis();
    this.drawMoments();
    this.drawViolations();
    if (single.length <= MOST_LABELLED) this.drawLabels(single);
    this.drawMarked();
  }

  // --- what is always there ---

  // Green, amber from where the failure was inevitable, red from the first violation on.
  drawInvariants() {
    const {
      pen,
      colors,
      run,
      scene: { view },
    } = this;
    const broken = run.violations[0]?.t ?? run.end;
    const doomed = Math.min(run.noReturn?.t ?? broken, broken);
    const stretches = [
      [0, doomed, "good"],
      [doomed, broken, "fault"],
      [broken, Infinity, "violation"],
    ];
    pen.fillStyle = colors.page;
    pen.fillRect(0, AXIS_HEIGHT, view.width, FAULT_HEIGHT);
    pen.globalAlpha = 0.45;
    for (const [from, to, color] of stretches.slice(0, run.violations.length > 0 ? 3 : 1)) {
      const [left, right] = [Math.max(view.x(from), 0), Math.min(view.x(to), view.width)];
      pen.fillStyle = colors[color];
      if (right > left) pen.fillRect(left, AXIS_HEIGHT + 3, right - left, FAULT_HEIGHT - 6);
    }
    pen.globalAlpha = 1;
  }

  drawLives({ number, lives }) {
    const {
      pen,
      colors,
      scene: { view, rows },
    } = this;
    const { top, height } = rows[number];
    pen.fillStyle = colors.dead;
    pen.fillRect(0, top, view.width, height);
    for (const [i, life] of lives.entries()) {
      const [from, to] = [view.x(life.from), view.x(life.to)];
      pen.fillStyle = colors.alive;
      pen.fillRect(from, top + 1, to - from, height - 2);
      if (life.end !== undefined) this.drawEnd(life, lives[i + 1], rows[number]);
    }
  }

  // A dead process is a dotted line that begins with its end.
  drawEnd({ to, end }, next, { top, height, open }) {
    const {
      pen,
      colors,
      scene: { view },
    } = this;
    const [from, until] = [view.x(to), next === undefined ? view.width : view.x(next.from)];
    const [x, y] = [Math.max(from, 0) + 6, top + height / 2];
    pen.fillStyle = colors.life;
    pen.fillRect(from - 1, top + 1, 2, height - 2);
    const isWritten = open && this.scene.story === null; // else by drawLabels
    const written = isWritten ? this.drawText(end, x, y, until - x - 2, colors.life) : 0;
    if (until > x + written) {
      this.drawLine([x + written, y, Math.min(until, view.width), y], colors.dim, 1, [1, 4]);
    }
  }

  // A band across all, stronger where it hits.
  drawFault(fault) {
    const {
      pen,
      colors,
      scene: { view, rows },
    } = this;
    const [x, y, end] = this.places.lineOf(fault);
    pen.fillStyle = colors.fault;
    pen.globalAlpha = 0.07;
    pen.fillRect(x, FAULTS_TOP, end - x, this.height);
    pen.globalAlpha = 0.16;
    const row = rows[fault.lane];
    if (row !== undefined) pen.fillRect(x, row.top, end - x, row.height);
    pen.globalAlpha = 1;
    pen.fillRect(x, y - FAULT_HEIGHT / 2 + 1, 2, FAULT_HEIGHT - 2);
    pen.globalAlpha = 0.25;
    pen.fillRect(x, y - FAULT_HEIGHT / 2 + 1, end - x, FAULT_HEIGHT - 2);
    pen.globalAlpha = 1;
  }

  // How much there is of each kind, by columns of a few pixels.
  drawColumns() {
    const {
      pen,
      colors,
      run,
      scene: { view, rows, events },
    } = this;
    const columns = Math.ceil(view.width / COLUMN);
    const kinds = Object.keys(LINE_WIDTHS);
    const numbers = new Map(kinds.map((kind, i) => [kind, i]));
    const counts = countByColumn(
      events,
      view,
      run.lanes.length * kinds.length,
      columns,
      ({ kind, lane }) => (numbers.has(kind) ? lane * kinds.length + numbers.get(kind) : -1),
    );
    const most = counts.reduce((a, b) => Math.max(a, b), 1);
    for (const [i, kind] of kinds.entries()) {
      pen.fillStyle = colors[kind];
      for (const [lane, { top, height, open }] of rows.entries()) {
        const begin = (lane * kinds.length + i) * columns;
        const bottom = top + (height * (stripOf(kind) + 1)) / 3 - 1;
        const ofLane = counts.subarray(begin, begin + columns);
        if (open) fillColumns(pen, ofLane, most, bottom, height / 3 - 2);
      }
    }
  }

  // --- single events ---

  // Lines that look alike go in one stroke, which is much faster.
  drawEvents(events) {
    const alike = new Map();
    for (const event of events) {
      if (!(event.kind in LINE_WIDTHS)) continue;
      const key = `${event.kind} ${event.reply} ${colorOf(this.colors, event)}`;
      if (!alike.has(key)) alike.set(key, []);
      alike.get(key).push(event);
    }
    for (const group of alike.values()) this.drawAlike(group, colorOf(this.colors, group[0]));
  }

  drawAlike(events, color, width = LINE_WIDTHS[events[0].kind]) {
    const { pen } = this;
    const lines = events.map((event) => this.places.lineOf(event));
    pen.strokeStyle = pen.fillStyle = color;
    pen.lineWidth = width;
    pen.setLineDash(events[0].reply ? [4, 2] : []);
    pen.beginPath();
    for (const [x1, y1, x2, y2] of lines) {
      pen.moveTo(x1, y1);
      pen.lineTo(x2, y2);
    }
    pen.stroke();
    pen.setLineDash([]);
    if (events[0].kind !== "frame" || this.dense) return;
    pen.beginPath();
    for (const [i, line] of lines.entries()) (events[i].lost ? addCross : addHead)(pen, line);
    pen.fill();
    pen.stroke();
  }

  // What was clicked, with its request or answer.
  drawChosen() {
    const { chosen, rows } = this.scene;
    if (chosen === null || !(chosen.kind in LINE_WIDTHS)) return;
    for (const event of [chosen.partner, chosen]) {
      if (event === null || !rows[event.lane].open) continue;
      this.drawAlike([event], this.colors.accent, event.kind === "file" ? 6 : 3);
    }
  }

  // From right to left: a text has room until the next thing begins. A story numbers them.
  drawLabels(events) {
    const {
      run,
      scene: { view, story },
      colors,
    } = this;
    const begins = new Map(); // by line of text, where the next thing on it begins
    // drawEnd has written the ends of processes, also of those that the filter leaves out.
    const written = story === null ? run.ends : [];
    const all = [...new Set([...events, ...written])].sort((a, b) => b.number - a.number);
    for (const event of all) {
      if (!this.hasLabel(event)) continue;
      const [x, y, line] = this.places.labelPlaceOf(event);
      const room = Math.min(begins.get(line) ?? Infinity, view.width) - x - 8;
      begins.set(line, x);
      if (event.kind === "life" && story === null) continue;
      const number = story === null ? "" : `${story.events.indexOf(event) + 1} `;
      const color = event.kind === "fault" ? colors.text : colorOf(colors, event);
      this.drawText(number + shortText(event), x + 4, y, room, color, number.length);
    }
  }

  // That all went well needs no words, except in a story.
  hasLabel({ kind, lane, reply, text }) {
    if (reply && text === "SUCCESS" && this.scene.story === null) return false;
    return kind === "fault" || (lane !== NOBODY && this.scene.rows[lane].open);
  }

  // --- time ---

  drawAxis() {
    const {
      pen,
      colors,
      scene: { view },
    } = this;
    pen.fillStyle = colors.page;
    pen.fillRect(0, 0, view.width, AXIS_HEIGHT);
    let free = 0;
    for (const [moment, label] of ticksOf(view)) {
      const x = view.x(moment);
      if (x < free || x > view.width) continue;
      this.drawLine([x, AXIS_HEIGHT - 5, x, this.height], colors.line);
      this.drawText(label, x + 3, AXIS_HEIGHT / 2, 200, colors.dim);
      free = x + pen.measureText(label).width + 12;
    }
  }

  drawMoments() {
    const {
      colors,
      scene: { view, bookmarks, moment },
    } = this;
    for (const { t } of bookmarks) {
      this.drawLine([view.x(t), AXIS_HEIGHT, view.x(t), this.height], colors.accent, 1, [2, 3]);
      this.drawText("★", view.x(t) - 5, AXIS_HEIGHT + FAULT_HEIGHT / 2, 20, colors.accent);
    }
    if (moment === undefined) return;
    this.drawLine(
      [view.x(moment), AXIS_HEIGHT, view.x(moment), this.height],
      colors.text,
      1,
      [6, 3],
    );
  }

  // A line through everything, with a flag. Those that meet share one: "I1 +3".
  drawViolations() {
    const {
      pen,
      colors,
      scene: { view, events },
    } = this;
    const flags = [];
    for (const event of events) {
      if (event.kind !== "violation") continue;
      const x = view.x(event.t);
      this.drawLine([x, 0, x, this.height], colors.violation, 2);
      if (flags.length > 0 && x < flags.at(-1).x + 50) ++flags.at(-1).more;
      else flags.push({ x, checker: event.checker, more: 0 });
    }
    for (const { x, checker, more } of flags) {
      const text = more === 0 ? checker : `${checker} +${more}`;
      const width = pen.measureText(text).width + 11;
      const left = Math.min(x - 1, view.width - width);
      pen.fillStyle = colors.violation;
      pen.fillRect(left, 0, width, AXIS_HEIGHT - 4);
      pen.fillStyle = colors.page;
      pen.fillText(text, left + 6, AXIS_HEIGHT / 2 - 1);
    }
  }

  drawMarked() {
    const {
      pen,
      colors,
      scene: { marked },
    } = this;
    if (marked === null) return;
    pen.fillStyle = colors.accent;
    pen.globalAlpha = 0.2;
    pen.fillRect(marked[0], 0, marked[1] - marked[0], this.height);
    pen.globalAlpha = 1;
  }

  // --- strokes ---

  drawLine([x1, y1, x2, y2], color, width = 1, dash = []) {
    const { pen } = this;
    pen.strokeStyle = color;
    pen.lineWidth = width;
    pen.setLineDash(dash);
    pen.beginPath();
    pen.moveTo(x1, y1);
    pen.lineTo(x2, y2);
    pen.stroke();
    pen.setLineDash([]);
  }

  // As much of a text as there is room for, and `least` letters of it in any case. Returns how wide
  // it is.
  drawText(text, x, y, room, color, least = 0) {
    const { pen } = this;
    const shown = shorten(text, room / pen.measureText(text).width, least);
    // A seam keeps arrows apart from letters.
    pen.strokeStyle = this.colors.alive;
    pen.lineWidth = 3;
    pen.globalAlpha = 0.7;
    pen.strokeText(shown, x, y);
    pen.globalAlpha = 1;
    pen.fillStyle = color;
    pen.fillText(shown, x, y);
    return pen.measureText(shown).width + 4;
  }
}

// Fewer than five letters of a text would say nothing.
function shorten(text, share, least) {
  if (share >= 1) return text;
  const letters = Math.floor(text.length * share) - 1;
  return letters < 5 ? text.slice(0, least) : `${text.slice(0, letters)}…`;
}

// Of the kinds that are drawn in the rows of processes, from the back to the front.
const LINE_WIDTHS = { debug: 1, log: 1.5, client: 3, frame: 1, file: 3 };

// The third of its row that an event is in, from the top.
const stripOf = (kind) => ({ frame: 1, life: 1, file: 2 })[kind] ?? 0;

// "/store/commitlog/00000000000000000000: write at 0" -> "commitlog/…0: write at 0"
function shortText({ kind, text }) {
  if (kind === "fault") return text.replace(/^fault: /, "");
  return kind === "file" ? text.replace(/^\/store\//, "").replace(/0{6,}(?=\d)/, "…") : text;
}

// Counts events by group and column; those of group -1 are left out.
function countByColumn(events, view, groups, columns, groupOf) {
  const counts = new Uint32Array(groups * columns);
  for (const event of events) {
    const group = groupOf(event);
    const column = Math.floor(view.x(event.t) / COLUMN);
    if (group >= 0 && column >= 0 && column < columns) ++counts[group * columns + column];
  }
  return counts;
}

// A count of one can be seen beside thousands.
function fillColumns(pen, counts, most, bottom, height) {
  pen.beginPath();
  counts.forEach((count, column) => {
    if (count === 0) return;
    const share = Math.log2(1 + count) / Math.log2(1 + most);
    pen.rect(column * COLUMN, bottom - share * height, COLUMN - 0.5, share * height);
  });
  pen.fill();
}

function distanceTo([x1, y1, x2, y2], x, y) {
  const [dx, dy] = [x2 - x1, y2 - y1];
  const along = ((x - x1) * dx + (y - y1) * dy) / (dx * dx + dy * dy || 1);
  const share = Math.min(Math.max(along, 0), 1);
  return Math.hypot(x - x1 - share * dx, y - y1 - share * dy);
}

function addHead(pen, [x1, y1, x2, y2]) {
  const length = Math.hypot(x2 - x1, y2 - y1) || 1;
  const [dx, dy] = [((x2 - x1) / length) * 7, ((y2 - y1) / length) * 7];
  pen.moveTo(x2, y2);
  pen.lineTo(x2 - dx - dy * 0.4, y2 - dy + dx * 0.4);
  pen.lineTo(x2 - dx + dy * 0.4, y2 - dy - dx * 0.4);
  pen.closePath();
}

function addCross(pen, [, , x, y]) {
  pen.moveTo(x - 3, y - 3);
  pen.lineTo(x + 3, y + 3);
  pen.moveTo(x - 3, y + 3);
  pen.lineTo(x + 3, y - 3);
}

// Moments to write on the axis, with their texts. Of a story these are its own.
function ticksOf(view) {
  if (view.axis.isStory) return view.axis.moments.map((t) => [t, inSeconds(t, 6)]);
  const least = ((view.to - view.from) / view.width) * 100;
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].find((factor) => factor * power >= least) * power;
  const decimals = Math.max(0, 9 - Math.floor(Math.log10(step) + 1e-9));
  const ticks = [];
  for (let t = Math.max(0, Math.floor(view.from / step)) * step; t <= view.to; t += step) {
    ticks.push([t, `${inSeconds(t, decimals)} s`]);
  }
  return ticks;
}

// The whole run in a strip, with a frame around what is in view.
export class Overview {
  constructor(canvas, run) {
    this.canvas = canvas;
    this.run = run;
    this.view = new View(TimeAxis.ofRun(run));
  }

  draw(events, shown) {
    const { canvas, run, view } = this;
    const height = canvas.clientHeight;
    view.width = canvas.clientWidth;
    const pen = startDrawing(canvas, view.width, height);
    const colors = readColors(canvas);
    const counts = countByColumn(events, view, 1, Math.ceil(view.width / COLUMN), () => 0);
    const fill = (color, x, y, width, barHeight) => {
      pen.fillStyle = color;
      pen.fillRect(x, y, width, barHeight);
    };
    pen.globalAlpha = 0.25;
    for (const { t, until } of run.faults) {
      fill(colors.fault, view.x(t), 0, Math.max(view.x(until) - view.x(t), 1), height);
    }
    pen.globalAlpha = 1;
    pen.fillStyle = colors.log;
    fillColumns(
      pen,
      counts,
      counts.reduce((a, b) => Math.max(a, b), 1),
      height,
      height - 4,
    );
    for (const { t } of run.violations) fill(colors.violation, view.x(t) - 1, 0, 2, height);
    const [from, to] = [view.x(shown.momentAt(0)), view.x(shown.momentAt(shown.width))];
    pen.strokeStyle = colors.accent;
    pen.lineWidth = 2;
    pen.strokeRect(from, 1, Math.max(to - from, 3), height - 2);
  }
}
