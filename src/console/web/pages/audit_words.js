// An entry of the audit in words: a sentence for what was done, and a line for each value.
import { t } from "../words.js";

// Places of messages have percent-encoded names, such as "broker-a/%25DLQ%25billing/0/2".
const readable = (text) =>
  /^[^/ ]+\/[^/ ]+\/\d+\/\d+$/.test(text)
    ? text.replace(/(%[\dA-F]{2})+/g, (code) => new URLSearchParams(`_=${code}`).get("_"))
    : text;

// By the action of a route in routes.cc.
const SENTENCES = {
  "alert.rule": (name) => t`Saved the alert rule ${name}.`,
  "alert.delete": (name) => t`Deleted the alert rule ${name}.`,
  "broker.forget": (name) => t`Forgot the broker at ${name}.`,
  "broker.spread": (name) => t`Spread topics onto the replica group ${name}.`,
  "broker.drain": (name) => t`Drained the replica group ${name}.`,
  "broker.undrain": (name) => t`Ended the drain of the replica group ${name}.`,
  "config.change": (name) => t`Changed settings of the ${name}.`,
  "kv.set": (name) => t`Set the key ${name} at the NameServers.`,
  "kv.delete": (name) => t`Deleted the key ${name} at the NameServers.`,
  "user.create": (name) => t`Created the user ${name}.`,
  "user.change": (name) => t`Changed the user ${name}.`,
  "user.delete": (name) => t`Deleted the user ${name}.`,
  "user.copy": (name) => t`Copied the user ${name} to the other brokers.`,
  "policy.set": (name) => t`Set a policy entry of the user ${name}.`,
  "policy.delete": (name) => t`Deleted a policy entry of the user ${name}.`,
  "topic.create": (name) => t`Created the topic ${name}.`,
  "topic.change": (name) => t`Changed the topic ${name}.`,
  "topic.delete": (name) => t`Deleted the topic ${name}.`,
  "topic.purge": (name) => t`Purged the topic ${name}.`,
  "message.send": (name) => t`Sent messages to the topic ${name}.`,
  "message.copy": (name) => t`Copied a message to the topic ${name}.`,
  "message.check": (name) => t`Had a producer asked about the transaction at ${name}.`,
  "message.recall": (name) => t`Recalled the timed message at ${name}.`,
  "message.consume": (name) => t`Handed a message to a member of the consumer group ${name}.`,
  "group.create": (name) => t`Created the consumer group ${name}.`,
  "group.change": (name) => t`Changed the consumer group ${name}.`,
  "group.delete": (name) => t`Deleted the consumer group ${name}.`,
  "group.retries": (name) => t`Set the retry policy of the consumer group ${name}.`,
  "group.reset": (name) => t`Reset the offsets of the consumer group ${name}.`,
  "group.resend": (name) => t`Resent dead letters of the consumer group ${name}.`,
  "group.mark": (name) => t`Marked dead letters of the consumer group ${name}.`,
  "recovery.discard": (name) => t`Gave up the recoverable messages of ${name}.`,
  "recording.fork": (name) => t`Forked the run ${name}.`,
  "broker.writable": (name, { writable }) =>
    writable
      ? t`Allowed writes to the replica group ${name}.`
      : t`Stopped writes to the replica group ${name}.`,
  "site.switch": (name, { site }) => t`Switched the cluster ${name} to the site ${site}.`,
  "site.takeover": (name, { site }) => t`Let the site ${site} take over the cluster ${name}.`,
  "recovery.start": (name, { kind }) =>
    kind === "CHANGED_OFFSETS"
      ? t`Undid a change of the offsets of the consumer group ${name}.`
      : t`Started to recover the messages of ${name}.`,
};

// By the name of a request of another tool: the field that names its subject, and its sentence.
const REQUESTS = {
  UPDATE_AND_CREATE_TOPIC: ["topic", (name) => t`Created or changed the topic ${name}.`],
  DELETE_TOPIC_IN_BROKER: ["topic", SENTENCES["topic.delete"]],
  PURGE_TOPIC: ["topic", SENTENCES["topic.purge"]],
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: [
    "groupName",
    (name) => t`Created or changed the consumer group ${name}.`,
  ],
  DELETE_SUBSCRIPTIONGROUP: ["group", SENTENCES["group.delete"]],
  INVOKE_BROKER_TO_RESET_OFFSET: ["group", SENTENCES["group.reset"]],
  UPDATE_BROKER_CONFIG: ["keys", (keys) => t`Changed the settings ${keys}.`],
};

// The subject of a server's entry has the fields of the request, as in "topic Orders perm 6".
export function sentenceOf({ action, subject, after, server }) {
  if (server && Object.hasOwn(REQUESTS, action)) {
    const [field, sentence] = REQUESTS[action];
    const name = subject.match(`(?:^| )${field} (\\S+)`)?.[1];
    if (name) return sentence(name);
  }
  if (!server && Object.hasOwn(SENTENCES, action))
    return SENTENCES[action](readable(subject), after ?? {});
  return subject ? t`Sent the request ${action} with ${subject}.` : t`Sent the request ${action}.`;
}

// A server reports all settings of a new topic or consumer group as JSON in a text.
function parsed(value) {
  try {
    return /^{.*}$/.test(value) ? JSON.parse(value) : value;
  } catch {
    return value; // The server has cut it.
  }
}

const isPlain = (value) => value === null || typeof value !== "object";

// Returns [name, text] for each value. A name is the path to its value.
export function linesOf(given, name = "") {
  const value = typeof given === "string" ? parsed(given) : given;
  if (isPlain(value)) return value == null ? [] : [[name, readable(`${value}`)]];
  if ("queue" in value && "to" in value)
    return [[`${value.broker}/${value.topic}/${value.queue}`, value.to]];
  if (Array.isArray(value)) return value.flatMap((item) => linesOf(item, name));
  return Object.entries(value).flatMap(([key, item]) => linesOf(item, `${name} ${key}`.trim()));
}
