// Numbers and times as text. What is unknown is a dash, never 0.
import { preference } from "./preferences.js";
import { t } from "./words.js";

const known = (format) => (value) => (value == null ? "–" : format(value));
const rounded = (value) => value.toFixed(value < 10 && value % 1 ? 1 : 0);

// Takes the strings in which 64-bit integers arrive, and keeps each digit.
export const count = known((value) => `${value}`.replace(/\B(?=(\d{3})+$)/g, ","));

export const rate = known((value) => count(rounded(+value)));

export const percent = known((share) => `${Math.round(share * 100)} %`);

function scaled(value, units, factors) {
  let i = 0;
  for (; i < factors.length && value >= factors[i]; ++i) value /= factors[i];
  return `${rounded(value)} ${units[i]}`;
}

export const bytes = known((value) =>
  scaled(+value, ["B", "KiB", "MiB", "GiB", "TiB"], [1024, 1024, 1024, 1024]),
);

export const duration = known((ms) =>
  +ms ? scaled(+ms, ["ms", "s", "min", "h", "d"], [1000, 60, 60, 24]) : "0 s",
);

export const latency = known((ms) => `${ms < 10 ? +(+ms).toFixed(2) : rate(ms)} ms`);

export const seconds = known((value) => duration(value * 1000));

const isUtc = () => preference("zone") === "utc";

// "2026-12-25T21:35:52.120" in the zone that the user has chosen.
export function isoTime(ms) {
  const ahead = isUtc() ? 0 : -new Date(+ms).getTimezoneOffset() * 60000;
  const date = new Date(+ms + ahead);
  return isNaN(date) ? "" : date.toISOString().slice(0, -1);
}

export const parseTime = (text) => Date.parse(text.replace(" ", "T") + (isUtc() ? "Z" : ""));

export const exactTime = known((ms) => isoTime(ms).replace("T", " ") + (isUtc() ? " UTC" : ""));

export const time = known((ms) =>
  preference("zone") === "relative"
    ? t`${duration(Math.max(0, Date.now() - ms))} ago`
    : exactTime(ms).replace(/\.\d+/, ""),
);

export const clock = (ms) => isoTime(ms).slice(11, 19);
