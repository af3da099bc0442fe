// Lines over time, and bars.
import { get } from "../api.js";
import { h } from "../dom.js";
import { bytes, clock, isoTime, latency, percent, rate, seconds } from "../format.js";
import { redraw, route } from "../router.js";
import { t } from "../words.js";
import { card, choice, toned } from "./parts.js";

const TONES = ["info", "good"];
const BOX = { viewBox: "0 0 100 100", preserveAspectRatio: "none", "aria-hidden": "true" };
let pointer = {};

// The units in which a format writes its values. The first is the lowest top of an axis.
const UNITS = new Map([
  [bytes, [10, 1024, 1024 ** 2, 1024 ** 3, 1024 ** 4]],
  [seconds, [1, 60, 3600, 86400]],
  [latency, [0.1]],
  [percent, [0.1]],
]);

// The top of an axis: the next of 1, 2, 4, 6, 10, 20… of a unit, so that its half is round too.
function ceiling(values, units = [1]) {
  const most = Math.max(units[0], ...values);
  const unit = units.findLast((each) => each <= most);
  const power = 10 ** Math.floor(Math.log10(most / unit)) * unit;
  const top = [1, 2, 4, 6, 10].find((step) => step * power >= most) * power;
  return Math.min(top, ...units.filter((each) => each > most));
}

// `xs` go from 0 to 100. A value that is not known leaves a gap.
function line(xs, values, top, tone) {
  const runs = [[]];
  values.forEach((value, i) =>
    value == null ? runs.push([]) : runs.at(-1).push([xs[i], 100 - (value / top) * 100]),
  );
  const path = (close) =>
    runs
      .filter((run) => run[0])
      .map((run) => `M${run.join("L")}${close(run[0][0])}`)
      .join("");
  return [
    h("path.area", { d: path((x) => `V100H${x}`), class: tone }),
    h("path", { d: path(() => ""), class: tone }),
  ];
}

// `names` is {series: title} for a history of the API. The caption has the values under the pointer.
export function chart({ times, series }, names, format = rate) {
  if (times.length < 2) return h("p.dim", t`No history yet.`);
  const shown = Object.keys(names);
  const top = ceiling(
    shown.flatMap((name) => series[name]),
    UNITS.get(format),
  );
  const [from, to] = [times[0], times.at(-1)];
  const xs = times.map((at) => ((at - from) / (to - from)) * 100);
  const x = pointer.over === shown[0] ? pointer.x : 100;
  const index = xs.findLastIndex((each) => each <= x);
  const label = to - from > 432e5 ? (at) => isoTime(at).slice(5, 16).replace("T", " ") : clock;
  const point = ({ type, clientX, currentTarget }) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    pointer =
      type === "pointermove"
        ? { over: shown[0], x: Math.max(0, (clientX - left) / width) * 100 }
        : {};
    redraw();
  };
  return h(
    "figure.chart",
    h(
      "figcaption.row",
      h("span.grow"),
      x < 100 && h("small", label(times[index])),
      shown.map((name, i) => toned(`${names[name]} ${format(series[name][index])}`, TONES[i])),
    ),
    h(
      ".values",
      [top, top / 2, 0].map((value) => h("small", format(value))),
    ),
    h(
      "svg",
      { ...BOX, onpointermove: point, onpointerleave: point },
      h("path.grid", { d: `M0 0H100M0 50H100M0 100H100M50 0V100M${x} 0V100` }),
      shown.map((name, i) => line(xs, series[name], top, TONES[i])),
    ),
    h(
      ".times",
      [from, (from + to) / 2, to].map((at) => h("small", label(at))),
    ),
  );
}

export const history = (of, name) => get(["history"], { of, name, span: route().query.span });

export const spanChoice = () =>
  choice(
    t`Time span`,
    "span",
    [600, 3600, 86400, 1209600].map((span) => [span, seconds(span)]),
  );

export const trafficCard = (past) =>
  card(
    t`Messages a second`,
    chart(past, { inRate: t`In`, ...(past.series.outRate && { outRate: t`Out` }) }),
    spanChoice(),
  );

// Nothing if the first of the series has no value.
export const chartCard = (title, past, names, format) =>
  past.series[Object.keys(names)[0]].some((value) => value != null) &&
  card(title, chart(past, names, format));

export const bytesCard = (past) =>
  chartCard(t`Bytes a second`, past, { inBytesRate: t`In` }, bytes);

export const sparkline = (values) =>
  values?.length > 1 &&
  values.some(Boolean) &&
  h(
    "svg.spark",
    BOX,
    line(
      values.map((_, i) => (i / (values.length - 1)) * 100),
      values,
      ceiling(values),
    ),
  );

// A bar from `start` that is `share` long, both of 1.
export const bar = (share, look, start = 0) =>
  h(
    "svg.bar",
    { ...BOX, class: look },
    h("rect.track", { width: 100, height: 100 }),
    h("rect", { x: start * 100, width: (share || 0) * 100, height: 100 }),
  );
