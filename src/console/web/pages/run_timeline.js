// The timeline of a simulated run: the viewer of ../run, tied to the address and the slider.
import { amend, href, route } from "../router.js";
import { Viewer } from "../run/viewer.js";
import { t } from "../words.js";
import { stateAt } from "./run_parts.js";

const viewers = new Map(); // by run

// The slider follows the event that is chosen, and a line in the picture follows the slider.
export function timeline(run, recording) {
  if (!viewers.has(run)) viewers.set(run, newViewer(run, recording));
  const viewer = viewers.get(run);
  const { query } = route();
  const isMoved = viewer.root.isConnected && query.at !== viewer.at;
  viewer.at = query.at;
  viewer.follow(query);
  viewer.showMoment(query.at && (query.at - recording.begin) * 1e6, query.at && isMoved);
  return viewer.root;
}

function newViewer(run, recording) {
  let followed = null;
  const viewer = new Viewer(run, {
    write(address, chosen) {
      if (chosen && chosen !== followed) viewer.at = `${stateAt(recording, chosen.t)}`;
      followed = chosen;
      amend({ ...address, at: viewer.at });
    },
    linksOf: (event, messages) => [
      [t`The cluster then`, href([""], { at: stateAt(recording, event.t) })],
      ...messages
        .slice(0, 3)
        .map((name) => [t`Trace of ${name}`, href(["run", "messages"], { q: name, at: null })]),
    ],
  });
  return viewer;
}
