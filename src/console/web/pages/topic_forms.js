// Making, changing and purging a topic, and sending to it.
import { field, fields, form } from "../components/form.js";
import { notice } from "../components/notices.js";
import { linesOf, propertiesOf } from "../components/property_lines.js";
import { count, parseTime } from "../format.js";
import { go } from "../router.js";
import { t } from "../words.js";

const TYPES = [
  "NORMAL",
  "FIFO",
  "DELAY",
  "TRANSACTION",
  "PRIORITY",
  "LITE",
  "MIXED",
  "UNSPECIFIED",
];

// The fields and the request that topics and groups have in common. Of one that exists only what
// was changed is sent.
export function editForm(section, title, old, defaults, view) {
  const values = { ...defaults };
  const request = () => {
    const { name, brokers, ...config } = values;
    const changed = Object.entries(config).filter(
      ([key, value]) => !old || value !== defaults[key],
    );
    const body = {
      name,
      ...Object.fromEntries(changed),
      brokers: brokers?.match(/[^\s,]+/g) ?? undefined,
    };
    return old ? ["PATCH", [section, old.name], body] : ["POST", [section], body];
  };
  form({
    title: old ? t`Edit ${old.name}` : title,
    submit: old ? t`Save` : t`Create`,
    view: () =>
      fields(
        !old && field(values, "name", t`Name`, { required: true }),
        field(values, "brokers", t`Brokers`, { placeholder: t`All` }),
        view(values),
      ),
    request,
    done: () => void (old || go([section, values.name])),
  });
}

export function editTopic(old) {
  const {
    readQueues = 8,
    writeQueues = 8,
    perm = "RW",
    type = "NORMAL",
    order = false,
    asyncFlush = false,
  } = old?.configs[0] ?? {};
  editForm(
    "topics",
    t`New topic`,
    old,
    { readQueues, writeQueues, perm, type, order, asyncFlush },
    (values) => [
      old && field(values, "order", t`Ordered`),
      field(values, "readQueues", t`Read queues`, { min: 1 }),
      field(values, "writeQueues", t`Write queues`, { min: 1 }),
      field(values, "type", t`Type`, { options: TYPES }),
      field(values, "perm", t`Permission`, { options: ["RW", "R", "W", "-"] }),
      field(values, "asyncFlush", t`Acknowledge before the sync`),
      values.asyncFlush &&
        notice("warning", t`A power cut can lose acknowledged messages of this topic.`),
    ],
  );
}

// `given` has what the form begins with. With the path of an `original` it sends a copy of that
// message, which keeps all that was not edited.
export function sendMessage(given, original) {
  const first = {
    topic: "",
    body: "",
    delayLevel: 0,
    count: 1,
    ...given,
    properties: linesOf(given?.properties ?? {}),
  };
  const values = { ...first };
  const request = () => {
    const { topic, ...rest } = values;
    const isSent = ([name, value]) => (original ? value !== first[name] : value);
    const body = Object.fromEntries(Object.entries(rest).filter(isSent));
    if ("properties" in body) body.properties = propertiesOf(body.properties);
    body.deliverAt = body.deliverAt ? parseTime(body.deliverAt) : undefined;
    return original
      ? ["POST", [...original, "copy"], { topic: topic.trim(), ...body }]
      : ["POST", ["topics", topic.trim(), "messages"], body];
  };
  form({
    title: t`Send a message`,
    submit: t`Send`,
    view: () =>
      fields(
        field(values, "topic", t`Topic`, { required: true }),
        field(values, "count", t`Copies`, { min: 1, max: 1000 }),
        field(values, "body", t`Body`, { rows: 5, required: true, autofocus: !!given }),
        field(values, "tag", t`Tag`),
        field(values, "keys", t`Keys`),
        field(values, "properties", t`Properties`, {
          rows: 2,
          placeholder: "name=value",
          hint: t`A value in double quotes is read as a JSON string.`,
        }),
        field(values, "delayLevel", t`Delay level`, { min: 0 }),
        field(values, "deliverAt", t`Deliver at`, { type: "datetime-local", step: 1 }),
        field(values, "messageGroup", t`Message group`),
      ),
    request,
    done: ({ sent }) => t`Sent: ${sent.length} (${sent[0].status}, ${sent[0].id})`,
  });
}

export const removalWarning = (messages) =>
  t`Its ${count(messages)} messages are deleted. The Recover page has them until their log files expire, except on Apache's brokers.`;

// Purging takes the name, typed.
export function purgeTopic({ name, messages }) {
  const values = {};
  form({
    title: t`Purge ${name}`,
    submit: t`Purge`,
    danger: true,
    view: () => [
      notice("warning", removalWarning(messages)),
      field(values, "name", t`Type the name to confirm`),
    ],
    request: () => values.name === name && ["DELETE", ["topics", name, "messages"]],
  });
}
