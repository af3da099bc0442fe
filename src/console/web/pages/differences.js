// How the members of a consumer group differ, and what waits for them, at each broker.
import { BROKER_COLUMN } from "../components/columns.js";
import { card, topicLink } from "../components/parts.js";
import { figure, table } from "../components/table.js";
import { h } from "../dom.js";
import { t } from "../words.js";

// A broker lists only the first client ids.
const named = ({ members, clientIds }) =>
  members
    ? clientIds.join(", ") + (members > clientIds.length ? ", …" : "")
    : t`its last member has left`;

const sides = ({ filters, unsubscribed }) => [
  filters.map((filter) => h("", h("code", filter.expression), ": ", named(filter))),
  unsubscribed.members > 0 && h("", t`Not subscribed`, ": ", named(unsubscribed)),
];

export const differences = (rows) =>
  card(
    t`Different subscriptions`,
    table(t`Different subscriptions`, rows, [
      [t`Topic`, (row) => topicLink(row.topic)],
      BROKER_COLUMN,
      [t`Subscriptions`, sides, "prose"],
      figure(t`Waiting for a member`, "waiting"),
      [t`Blocked queues`, (row) => row.blockedQueues.join(", ") || "–"],
    ]),
  );
