// The bytes of a broker's log by topic and by user.
import { call, change, get, mayAdminister, url } from "../api.js";
import { adminAction, field, form } from "../components/form.js";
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

// `list` is a value of storedByteLimits. An empty limit removes the entry of `subject`.
function withLimit(list, subject, limit) {
  const others = list
    .split(/[,;]/)
    .map((entry) => entry.trim())
    .filter((entry) => entry && entry.split("=")[0].trim() !== subject);
  return [...others, ...(limit ? [`${subject}=${limit.replaceAll(" ", "")}`] : [])].join(",");
}

function setLimit({ name, address }, subject, limit) {
  const values = { limit: limit ? `${limit}` : "" };
  const request = (list) => [
    "PATCH",
    ["config", "brokers"],
    {
      set: { storedByteLimits: withLimit(list, subject, values.limit.trim()) },
      servers: [address],
    },
  ];
  form({
    title: `${t`Set a limit`}: ${subject}`,
    submit: t`Save`,
    view: () => [
      h(
        "p",
        t`The whole replica group ${name} refuses sends beyond this limit. The setting is storedByteLimits.`,
      ),
      field(values, "limit", t`Limit`, {
        pattern: "[^,;=]*",
        hint: t`For example 20GiB. Leave it empty to remove this limit.`,
      }),
    ],
    request: () => request("…"),
    // The other limits are read at the last moment, so that a change of them is not overwritten.
    async send() {
      const { keys, missing } = await call("GET", url(["config", "brokers"], { server: address }));
      if (missing.length > 0) throw { cause: missing[0].why };
      return change(
        ...request(keys.find((key) => key.name === "storedByteLimits").values[0].value),
      );
    },
  });
}

export async function diskUsage(broker) {
  const { address, status } = broker;
  const { usage } = await get(["brokers", address, "disk"]);
  if (!usage) return notice("info", t`This broker does not count its bytes by topic.`);
  const shares = (title, kind, type, rows) =>
    table(title, rows, [
      plain(kind, "name"),
      figure(t`On disk`, "bytes", bytes),
      [t`Share of the log`, (row) => `${Math.round((100 * row.bytes) / usage.log)} %`, "number"],
      figure(t`Within the retention time`, "retained", bytes),
      [t`Limit`, (row) => (row.limit ? bytes(row.limit) : "–"), "number"],
      mayAdminister() && [
        t`Actions`,
        (row) =>
          adminAction(t`Set a limit`, () => setLimit(broker, `${type}:${row.name}`, row.limit)),
      ],
    ]);
  const [byTopic, byUser] = [t`Bytes on disk by topic`, t`Bytes on disk by user`];
  return [
    freeSpace(status),
    card(byTopic, [
      shares(byTopic, t`Topic`, "Topic", usage.topics),
      h(
        "small",
        t`The log has ${bytes(usage.log)}. Of that, ${bytes(usage.other)} is metadata or is not counted.`,
      ),
    ]),
    usage.users.length > 0 && card(byUser, shares(byUser, t`User`, "User", usage.users)),
  ];
}
