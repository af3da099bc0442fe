// Queues against members: who reads each now, and who would with another strategy or number.
import { get } from "../api.js";
import { notice } from "../components/notices.js";
import { badge, choice, input, spaced } from "../components/parts.js";
import { table } from "../components/table.js";
import { h } from "../dom.js";
import { amend, route } from "../router.js";
import { t } from "../words.js";

const MOST_CELLS = 20_000;

export async function allocation({ name, topics }) {
  if (!topics.length) return h("p.dim", t`None.`);
  const { topic, strategy, members: wanted } = route().query;
  const { members, queues } = await get(["groups", name, "allocation"], {
    topic,
    strategy,
    members: wanted,
  });
  const everyone = [
    ...new Set([...members, ...queues.map(({ owner }) => owner).filter(Boolean)]),
  ].sort();
  const moved = queues.filter(({ owner, planned }) => owner !== planned).length;
  const idle = members.filter((member) => !queues.some(({ planned }) => planned === member)).length;
  const cell = (member) => (row) =>
    spaced([
      row.owner === member && badge(t`now`, "good"),
      row.planned === member && badge(t`planned`, "info"),
    ]);
  const shown = queues.slice(0, MOST_CELLS / everyone.length);
  return [
    h(
      ".row",
      choice(
        t`Topic`,
        "topic",
        topics.map((each) => [each]),
      ),
      choice(t`Strategy`, "strategy", [
        ["averagely", "AllocateMessageQueueAveragely"],
        ["circle", "AllocateMessageQueueAveragelyByCircle"],
        ["hash", "AllocateMessageQueueConsistentHash"],
      ]),
      h(
        "label",
        t`Members`,
        " ",
        input("members", t`Members`, {
          type: "number",
          min: 1,
          max: 128,
          value: wanted ?? members.length,
          oninput: ({ target }) =>
            target.value && target.validity.valid && amend({ members: target.value }),
        }),
      ),
    ),
    notice(
      idle ? "warning" : "info",
      t`${moved} of ${queues.length} queues would move. Members without a queue: ${idle}.`,
      t`Nothing is changed here: each consumer has its strategy in its own code.`,
    ),
    h(
      ".card",
      table(t`Allocation`, shown, [
        [t`Queue`, (row) => `${row.broker}/${row.queue}`],
        ...everyone.map((member) => [member, cell(member)]),
      ]),
      shown.length < queues.length && h("small", t`${1}–${shown.length} of ${queues.length}`),
    ),
  ];
}
