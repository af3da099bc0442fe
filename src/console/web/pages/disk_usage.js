// The bytes of a broker's log by topic and by user.
import { ask } from "../api.js";
import { notice } from "../components/notices.js";
import { card } from "../components/parts.js";
import { figure, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { bytes, seconds } from "../format.js";
import { t } from "../words.js";

function forecast(left) {
  if (left > 0) return t`At the present rate, the disk will be full in ${seconds(left)}.`;
  return left < 0 ? t`At the present rate, the disk will not become full.` : t`The disk is full.`;
}

// SPACE-10. Apache's broker and earlier releases have none of these rows in their status.
function freeSpace(status) {
  const valueOf = (key) => status.find((row) => row.key === key)?.value;
  const left = valueOf("diskFullInSeconds");
  if (left === undefined) return false;
  const sentences = [forecast(+left), valueOf("diskOldestFile"), valueOf("diskAdvice")];
  return card(t`Free space`, h("p", sentences.filter(Boolean).join(" ")));
}

export async function diskUsage(address, status) {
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
    freeSpace(status),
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
