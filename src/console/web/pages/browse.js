// A topic's messages, page by page.
import { ask, renewAll } from "../api.js";
import { bar } from "../components/chart.js";
import { failure, missing } from "../components/notices.js";
import { button, input, link, select, submitted, topicLink } from "../components/parts.js";
import { pathOf } from "../components/places.js";
import { plain, table } from "../components/table.js";
import { h } from "../dom.js";
import { bytes, count, exactTime, isoTime, parseTime } from "../format.js";
import { go, here, route } from "../router.js";
import { t } from "../words.js";
import { scanFrom } from "./scan.js";

export const messageTable = (items, withTopic, more = [], empty = t`No messages.`) =>
  table(
    t`Messages`,
    items,
    [
      [t`Time`, (row) => link(exactTime(row.stored), pathOf(row.place))],
      withTopic && [t`Topic`, (row) => topicLink(row.topic)],
      [t`Queue / offset`, (row) => `${row.broker}/${row.queue}@${row.offset}`, "dim"],
      plain(t`Tag`, "tag", "cut"),
      [t`Keys`, (row) => row.keys.join(" "), "cut"],
      [
        t`Body`,
        (row) => (row.text == null ? h("span.dim", t`binary`) : h("code", row.text.slice(0, 200))),
        "cut",
      ],
      [t`Size`, (row) => bytes(row.size), "number"],
      ...more,
    ],
    { empty },
  );

// Fields for a filter, and what they mean to the API.
export const filterFields = () => [
  select({ name: "by", "aria-label": t`Filter by`, value: route().query.by ?? "tag" }, [
    ["tag", t`Tag`],
    ["sql", "SQL92"],
  ]),
  input("filter", t`Filter`, {
    type: "search",
    class: "grow",
    placeholder: t`Tags (a || b) or a SQL filter (price > 5)`,
  }),
];
const bodyField = () => input("body", t`Text in the body`, { maxlength: 1000 });
export const filterOf = ({ by, filter }) => ({ [by === "sql" ? by : "tag"]: filter });

export function apply(query) {
  go(route().path, query);
  renewAll();
}

const progress = ({ scanned, remaining, running, stop, resume }) =>
  h(
    ".row",
    h(
      "span",
      { role: "status" },
      t`Searched ${count(scanned)} of ${count(scanned + remaining)} messages`,
    ),
    bar(scanned / (scanned + remaining)),
    running ? button(t`Pause`, stop) : button(t`Resume`, resume),
  );

// Dead letters have more `columns`, and `marks` to choose from.
export async function browse(topic, { columns, marks } = {}) {
  const { query } = route();
  const { from, broker, queue, offset, cursor, mark, body } = query;
  const wanted = {
    from: from ?? (offset && "oldest"),
    broker,
    queue,
    offset,
    cursor,
    mark,
    body,
    ...filterOf(query),
  };
  const request = [["topics", topic, "messages"], { ...wanted, limit: query.limit }];
  const save = async () => (await import("./export.js")).exportMessages(topic, wanted);
  const page = (answer) => [
    missing(answer),
    answer.error && failure(answer.error),
    (answer.running || answer.paused) && progress(answer),
    h(
      ".card",
      messageTable(
        answer.items,
        false,
        columns,
        answer.next ? t`Nothing found so far.` : undefined,
      ),
      h(
        "p.row",
        h("small.grow", t`${answer.items.length} of ${count(answer.scanned)} scanned`),
        answer.items.length > 0 && button(t`Export`, save),
        answer.next &&
          !answer.running &&
          h("a.button", { href: here({ cursor: answer.next }) }, t`Next`),
      ),
    ),
  ];
  const onsubmit = submitted(({ time, ...values }) =>
    apply({ ...values, from: time ? parseTime(time) : values.from }),
  );
  return [
    h(
      "form.row",
      { onsubmit },
      filterFields(),
      bodyField(),
      marks &&
        select({ name: "mark", "aria-label": t`State`, value: mark ?? "" }, [
          ["", t`All`],
          ...marks,
        ]),
      select(
        {
          name: "from",
          "aria-label": t`Order`,
          value: from || offset ? (from === "newest" ? from : "oldest") : "newest",
        },
        [
          ["newest", t`Newest first`],
          ["oldest", t`Oldest first`],
        ],
      ),
      input("time", t`From`, {
        type: "datetime-local",
        step: 1,
        value: +from ? isoTime(from).slice(0, 19) : "",
      }),
      input("broker", t`Broker`, { size: 8 }),
      input("queue", t`Queue`, { size: 4 }),
      input("offset", t`Offset`, { size: 8 }),
      select(
        { name: "limit", "aria-label": t`Page size`, value: query.limit ?? 50 },
        [50, 200, 500],
      ),
      h("button", t`Show`),
    ),
    await ask(...request).then((first) => page(scanFrom(first, ...request)), failure),
  ];
}
