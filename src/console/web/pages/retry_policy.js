// How long a group's messages wait before they come again.
import { ask } from "../api.js";
import { action, field, fields, form } from "../components/form.js";
import { card } from "../components/parts.js";
import { h } from "../dom.js";
import { duration } from "../format.js";
import { t } from "../words.js";

const TYPES = {
  LEVELS: t`The broker's delay levels`,
  EXPONENTIAL: t`Exponential backoff`,
  CUSTOMIZED: t`Custom delays`,
};

function edit(
  name,
  { type, initial = 5000, max = 7200000, multiplier = 2, waits = [10000, 60000] },
) {
  const values = { type, initial, max, multiplier, waits: waits.join(", ") };
  const body = () => {
    const { type, waits, ...growth } = values;
    const listed = waits.match(/[^\s,]+/g)?.map((word) => +word || word);
    return { type, ...{ EXPONENTIAL: growth, CUSTOMIZED: { waits: listed } }[type] };
  };
  form({
    title: `${t`Retry policy`}: ${name}`,
    submit: t`Save`,
    view: () =>
      fields(
        field(values, "type", t`Type`, { options: Object.entries(TYPES) }),
        values.type === "EXPONENTIAL" && [
          field(values, "initial", t`First delay in ms`, { min: 1 }),
          field(values, "multiplier", t`Multiplier`, { min: 1 }),
          field(values, "max", t`Longest delay in ms`, { min: 1 }),
        ],
        values.type === "CUSTOMIZED" &&
          field(values, "waits", t`Delays in ms`, { hint: t`The last one repeats.` }),
      ),
    request: () => ["PUT", ["groups", name, "retries"], body()],
  });
}

export async function retryPolicy(name) {
  const policy = await ask(["groups", name, "retries"]);
  const { type, initial, multiplier, max, waits } = policy;
  const detail = initial
    ? `${duration(initial)} × ${multiplier} … ${duration(max)}`
    : waits?.map(duration).join(", ");
  return card(
    t`Retry policy`,
    h("p", TYPES[type], detail && `: ${detail}`),
    action(t`Change the policy`, () => edit(name, policy)),
  );
}
