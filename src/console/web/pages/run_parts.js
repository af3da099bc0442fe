// What the pages of a run share.
import { call, url } from "../api.js";
import { link } from "../components/parts.js";
import { Run } from "../run/events.js";
import { inSeconds } from "../run/texts.js";

const runs = new Map();

// A run never changes, so it is fetched once, unless that fails.
export function loadRun(number) {
  if (!runs.has(number)) {
    const run = call("GET", url(["recording", "timeline"], { run: number }));
    runs.set(
      number,
      run.then((json) => new Run(json)),
    );
    run.catch(() => runs.delete(number));
  }
  return runs.get(number);
}

export const atSecond = (ns, decimals = 3) => `${inSeconds(ns, decimals)} s`;

// Leads to the event on the timeline; `query` may name another run.
export const eventLink = (event, decimals, query) =>
  link(atSecond(event.t, decimals), ["run"], { event: event.number, ...query });

// The `at` of the first state that shows what happened at `ns`.
export const stateAt = ({ begin, stateOf }, ns) => stateOf({ at: begin + Math.floor(ns / 1e6) });

export const quoted = (word) =>
  /^[\w./][\w./-]*$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
