// The bytes of a broker's log by topic and by user.
import { ask } from "../api.js";
import { notice } from "../components/notices.js";
import { card } from "../components/parts.js";
import { figure, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { bytes } from "../format.js";
import { t } from "../words.js";

export async function diskUsage(address) {
  const { usage } = await ask(["brokers", address, "disk"]);
  if (!usage) return notice("info", t`This broker does not count its bytes by topic.`);
  const shares = (title, kind, rows) =>
    table(title, rows, [
      plain(kind, "name"),
      figure(t`On disk`, "bytes", bytes),
      [t`Share of the log`, (row) => `${Math.round((100 * row.bytes) / usage.log)} %`, "number"],
      figure(t`Within the retention time`, "retained", bytes),
      [t`Limit`, (row) => (row.limit ? bytes(row.limit) : "–"), "number"],
    ]);
  const [byTopic, byUser] = [t`Bytes on disk by topic`, t`Bytes on disk by user`];
  return [
    card(byTopic, [
      shares(byTopic, t`Topic`, usage.topics),
      h(
        "small",
        t`The log has ${bytes(usage.log)}. Of that, ${bytes(usage.other)} is metadata or is not counted.`,
      ),
    ]),
    usage.users.length > 0 && card(byUser, shares(byUser, t`User`, usage.users)),
  ];
}
