// A place names a stored message: BROKER/TOPIC/QUEUE/OFFSET, each part encoded.
import { session } from "../api.js";
import { t } from "../words.js";
import { link } from "./parts.js";

export const pathOf = (place) => ["messages", ...place.split("/").map(decodeURIComponent)];

// The messages that a finding is about. A recording has none to show.
export const blockers = (places) =>
  places.length > 0 && [
    " ",
    t`Blocked by:`,
    places.map((place, i) => {
      const path = pathOf(place);
      const name = `${path.slice(1, 4).join("/")}@${path[4]}`;
      return [i ? ", " : " ", session.recording ? name : link(name, path)];
    }),
  ];
