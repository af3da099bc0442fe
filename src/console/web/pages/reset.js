// Moving a group's offsets. The preview is the request: exactly the offsets in it are set.
import { call, get, url } from "../api.js";
import { field, fields, form } from "../components/form.js";
import { failure, missing, notice } from "../components/notices.js";
import { toned } from "../components/parts.js";
import { figure, plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { count, isoTime, parseTime } from "../format.js";
import { t } from "../words.js";

const isOffset = (text) => /^\d+$/.test(text);
const moveOf = ({ from, to }) => (isOffset(to) && isOffset(from) ? BigInt(to) - BigInt(from) : 0n);

async function previewOf(group, { to, time, other, topic }) {
  const target = { time: parseTime(time), group: "earliest" }[to] ?? to;
  if (Number.isNaN(target) || (to === "group" && !other)) return {};
  const ask = (name) =>
    call("POST", url(["groups", name, "reset"]), { topic: topic || undefined, to: target });
  const preview = await ask(group);
  if (to !== "group") return preview;
  const { queueList } = await get(["groups", other]);
  const twin = (rows, row) =>
    rows.find(
      ({ topic, broker, queue }) =>
        topic === row.topic && broker === row.broker && queue === row.queue,
    );
  const shared = preview.queues.filter((row) => twin(queueList, row)?.committed);
  // For a group that pops, `committed` counts its acks. Its preview has the offset.
  const theirs = shared.length > 0 ? await ask(other) : { missing: [] };
  const isNew = ({ address }) => !preview.missing.some((known) => known.address === address);
  return {
    ...preview,
    missing: [...preview.missing, ...theirs.missing.filter(isNew)],
    queues: shared
      .map((row) => ({ ...row, to: twin(theirs.queues, row)?.from }))
      .filter((row) => row.to),
  };
}

// Says how many messages the moves of these queues repeat and skip.
export function effect(queues) {
  const sum = (sign) =>
    count(
      queues
        .map((row) => moveOf(row) * sign)
        .reduce((all, move) => (move > 0 ? all + move : all), 0n),
    );
  const skipped = sum(1n);
  return notice(
    skipped === "0" ? "info" : "warning",
    t`${sum(-1n)} messages are consumed again, ${skipped} are skipped.`,
    "",
    { role: "status" },
  );
}

export const QUEUE_COLUMNS = [
  plain(t`Topic`, "topic"),
  plain(t`Broker`, "broker"),
  figure(t`Queue`, "queue"),
  figure(t`Before`, "from"),
];

const COLUMNS = [
  ...QUEUE_COLUMNS,
  [
    t`After`,
    (row) =>
      h("input", {
        size: 12,
        value: row.to,
        "aria-label": `${row.topic} ${row.broker} ${row.queue}`,
        oninput: ({ target }) => (row.to = target.value.trim()),
      }),
  ],
  [t`Changes`, (row) => toned(count(moveOf(row)), moveOf(row) > 0 && "warn"), "number"],
];

export function resetOffsets({ name, topics, members }) {
  const values = {
    topic: topics[0] ?? "",
    to: "time",
    time: isoTime(Date.now() - 3600e3).slice(0, 19),
  };
  const targets = [
    ["time", t`A time`],
    ["earliest", t`The oldest message`],
    ["latest", t`The end: skip the backlog`],
    ["group", t`Where another consumer group is`],
  ];
  let preview = {};
  let latest;
  async function look() {
    preview = {};
    const mine = (latest = previewOf(name, values).catch((error) => ({ error })));
    const answer = await mine;
    if (mine === latest) preview = answer;
    draw();
  }
  const draw = form({
    title: `${t`Reset offsets`}: ${name}`,
    submit: t`Reset offsets`,
    danger: true,
    look: "wide",
    view: () => [
      fields(
        field(values, "topic", t`Topic`, {
          options: topics.length > 0 && [...topics, ["", t`All`]],
        }),
        field(values, "to", t`Move to`, { options: targets }),
        values.to === "time" && field(values, "time", t`Time`, { type: "datetime-local", step: 1 }),
        values.to === "group" && field(values, "other", t`Consumer group`),
      ),
      preview.error && failure(preview.error),
      missing(preview),
      preview.queues && [
        effect(preview.queues),
        h("p.dim", t`An admin can undo this on the Recover page, except on Apache's brokers.`),
        h(".card", table(t`Changes`, preview.queues, COLUMNS)),
      ],
    ],
    changed: (control) => control.id && look(),
    // Members move the offsets all the time; without any, a move since the preview is a conflict.
    request: () =>
      preview.queues?.length > 0 &&
      preview.queues.every(({ to }) => isOffset(to)) && [
        "PUT",
        ["groups", name, "offsets"],
        { strict: members === 0, queues: preview.queues.map(({ change, ...row }) => row) },
      ],
  });
  look();
}
