// The choice among the Console's clusters. The browser remembers the last one.
import { cluster, session } from "../api.js";
import { prefer, preference } from "../preferences.js";
import { route } from "../router.js";
import { t } from "../words.js";
import { select } from "./parts.js";

const pageOf = (name, hash) => `?${new URLSearchParams({ cluster: name })}${hash}`;

// An address that is passed on must name its cluster.
export function settleCluster() {
  const { clusters } = session;
  if (cluster() || !clusters.length) return;
  const name = clusters.find((each) => each === preference("cluster")) ?? clusters[0];
  history.replaceState(null, "", pageOf(name, location.hash));
}

// Topics, groups and brokers differ between clusters: only the section stays.
function onchange({ target }) {
  prefer("cluster", target.value);
  location.href = pageOf(target.value, `#/${encodeURIComponent(route().path[0])}`);
}

export const clusterChoice = () =>
  session.clusters.length > 0 &&
  select({ "aria-label": t`Cluster`, value: cluster(), onchange }, session.clusters);
