// A search through a topic. One answer of the API covers a bounded part, so this asks for the next
// ones until the page is full, the topic ends, a bound is reached, or the user stops it.
import { call, url } from "../api.js";
import { redraw } from "../router.js";

const MOST_SCANNED = 1_000_000;
let current;

async function advance(scan, path, query) {
  const { hash } = location;
  const limit = +(query.limit ?? 50);
  const bound = scan.scanned + MOST_SCANNED;
  const goesOn = () => scan.next && !scan.missing.length && scan.items.length < limit;
  Object.assign(scan, { running: true, stopped: false, error: null });
  try {
    while (goesOn() && scan.scanned < bound && !scan.stopped) {
      if (scan !== current || hash !== location.hash) break;
      const more = { ...query, cursor: scan.next, limit: limit - scan.items.length };
      const page = await call("GET", url(path, more));
      const [items, scanned] = [[...scan.items, ...page.items], scan.scanned + page.scanned];
      Object.assign(scan, page, { items, scanned });
      redraw();
    }
  } catch (error) {
    scan.error = error;
  }
  Object.assign(scan, { running: false, paused: !!goesOn() });
  redraw();
}

// The answer `first` with all that was found since. It also has `running`, `paused` and `error`.
export function scanFrom(first, path, query) {
  if (current?.first !== first) {
    const scan = (current = { ...first, first });
    scan.stop = () => (scan.stopped = true);
    scan.resume = () => (advance(scan, path, query), redraw());
    if (first.next && first.items.length < +(query.limit ?? 50)) advance(scan, path, query);
  }
  return current;
}
