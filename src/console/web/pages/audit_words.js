// An entry of the audit in words: a sentence for what was done, and a line for each value.
import { t } from "../words.js";

// Places of messages have percent-encoded names, such as "broker-a/%25DLQ%25billing/0/2".
const readable = (text) =>
  /^[^/ ]+\/[^/ ]+\/\d+\/\d+$/.test(text)
    ? text.replace(/(%[\dA-F]{2})+/g, (code) => new URLSearchParams(`_=${code}`).get("_"))
    : text;

const allowedWrites = (name) => t`Allowed writes to the replica group ${name}.`;
const stoppedWrites = (name) => t`Stopped writes to the replica group ${name}.`;
const undoneOffsets = (name) => t`Undid a change of the offsets of the consumer group ${name}.`;
const startedRecovery = (name) => t`Started to recover the messages of ${name}.`;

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
  "broker.writable": (name, { writable }) => (writable ? allowedWrites : stoppedWrites)(name),
  "site.switch": (name, { site }) => t`Switched the cluster ${name} to the site ${site}.`,
  "site.takeover": (name, { site }) => t`Let the site ${site} take over the cluster ${name}.`,
  "recovery.start": (name, { kind }) =>
    (kind === "CHANGED_OFFSETS" ? undoneOffsets : startedRecovery)(name),
};

// The subject of a server's entry has the fields of the request, as in "topic Orders perm 6" or
// "keys a,b and 3 more".
const field =
  (name) =>
  ({ subject }) => {
    const fields = subject.matchAll(/(\S+) (\S+)( and \d+ more)?/g);
    const [, , names, more] = fields.find(([, own]) => own === name) ?? [];
    return names && [...names.split(","), ...(more ? ["…"] : [])].join(", ");
  };

// The names of its values are such as "Topic:orders perm" or "Offset:orders@billing queue 0".
const inValues =
  (pattern) =>
  ({ before, after }) => {
    const names = Object.keys({ ...before, ...after }).map((name) => name.match(pattern)?.[1]);
    return [...new Set(names)].filter(Boolean).join(", ");
  };

const either = (first, second) => (entry) => first(entry) || second(entry);

const [TOPIC, GROUP, BROKER] = ["topic", "group", "brokerName"].map(field);
const USER = either(field("username"), inValues(/^User:(\S+)/));
const POLICY_USER = (entry) => field("subject")(entry)?.replace(/^User:/, "");
const KEY = (entry) => field("key")(entry) && `${field("namespace")(entry)}/${field("key")(entry)}`;
const RECOVERED = either(inValues(/^Topic:(\S+)/), field("id"));
const REPLICA_GROUP = ({ server }) => server.split(" ")[0];

// Gives no sentence if the entry lacks one of the names.
const about =
  (sentence, ...readers) =>
  (entry) => {
    const names = readers.map((read) => read(entry));
    return names.every(Boolean) && sentence(...names);
  };

const savedTopic = (name) => t`Created or changed the topic ${name}.`;
const savedGroup = (name) => t`Created or changed the consumer group ${name}.`;
const changedSettings = about((keys) => t`Changed the settings ${keys}.`, field("keys"));

// By the name of a request of another tool.
const REQUESTS = {
  UPDATE_AND_CREATE_TOPIC: about(savedTopic, TOPIC),
  UPDATE_AND_CREATE_TOPIC_LIST: about(savedTopic, field("topicName")),
  DELETE_TOPIC_IN_BROKER: about(SENTENCES["topic.delete"], TOPIC),
  DELETE_TOPIC_IN_BROKER_LIST: about(SENTENCES["topic.delete"], inValues(/^Topic:(\S+)/)),
  PURGE_TOPIC: about(SENTENCES["topic.purge"], TOPIC),
  REGISTER_TOPIC_IN_NAMESRV: about((name) => t`Registered a route of the topic ${name}.`, TOPIC),
  DELETE_TOPIC_IN_NAMESRV: about((name) => t`Deleted the route of the topic ${name}.`, TOPIC),
  RESUME_CHECK_HALF_MESSAGE: about(SENTENCES["message.check"], field("msgId")),
  CONSUME_MESSAGE_DIRECTLY: about(SENTENCES["message.consume"], GROUP),

  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP: about(savedGroup, field("groupName")),
  UPDATE_AND_CREATE_SUBSCRIPTIONGROUP_LIST: about(savedGroup, field("groupName")),
  DELETE_SUBSCRIPTIONGROUP: about(SENTENCES["group.delete"], GROUP),
  DELETE_SUBSCRIPTION_GROUP_LIST: about(SENTENCES["group.delete"], inValues(/^Group:(\S+)/)),
  UPDATE_AND_GET_GROUP_FORBIDDEN: about(
    (group, topic) => t`Set whether the consumer group ${group} may read the topic ${topic}.`,
    GROUP,
    TOPIC,
  ),
  SET_MESSAGE_REQUEST_MODE: about(
    (group, topic, mode) => t`Let the consumer group ${group} read the topic ${topic} by ${mode}.`,
    field("consumerGroup"),
    TOPIC,
    field("mode"),
  ),
  INVOKE_BROKER_TO_RESET_OFFSET: about(SENTENCES["group.reset"], GROUP),
  UPDATE_CONSUMER_OFFSET: about(SENTENCES["group.reset"], GROUP),
  CLONE_GROUP_OFFSET: about(
    (from, to) => t`Copied the offsets of the consumer group ${from} to ${to}.`,
    field("srcGroup"),
    GROUP,
  ),
  SEED_CONSUMER_OFFSETS: about(
    (name) => t`Set the first offsets of consumer groups in the topic ${name}.`,
    TOPIC,
  ),

  RECOVER: either(
    about(undoneOffsets, inValues(/^Offset:\S+@(\S+)/)),
    about(startedRecovery, RECOVERED),
  ),
  DISCARD_RECOVERABLE: about(SENTENCES["recovery.discard"], RECOVERED),
  CLEAN_EXPIRED_CONSUMEQUEUE: () => t`Deleted the queues whose messages have all expired.`,
  CLEAN_UNUSED_TOPIC: () => t`Deleted the queues of topics that no longer exist.`,
  DELETE_EXPIRED_COMMITLOG: () => t`Deleted the expired files of the log.`,

  UPDATE_DRAIN: about((name) => t`Changed the drain of the replica group ${name}.`, REPLICA_GROUP),
  SWITCH_SITE: about(
    (name, site) => t`Switched the replica group ${name} to the site ${site}.`,
    REPLICA_GROUP,
    field("site"),
  ),
  TAKE_OVER_SITE: about(
    (site, name) => t`Let the site ${site} take over the replica group ${name}.`,
    field("site"),
    REPLICA_GROUP,
  ),
  MANAGE_CATALOG: about(
    (name) => t`Gave an order about the catalog to the replica group ${name}.`,
    REPLICA_GROUP,
  ),
  WIPE_WRITE_PERM_OF_BROKER: about(stoppedWrites, BROKER),
  ADD_WRITE_PERM_OF_BROKER: about(allowedWrites, BROKER),
  CONTROLLER_ELECT_MASTER: about(
    (name) => t`Elected a master of the replica group ${name}.`,
    BROKER,
  ),
  CLEAN_BROKER_DATA: about((name) => t`Forgot members of the replica group ${name}.`, BROKER),

  UPDATE_BROKER_CONFIG: changedSettings,
  UPDATE_NAMESRV_CONFIG: changedSettings,
  UPDATE_CONTROLLER_CONFIG: changedSettings,
  PUT_KV_CONFIG: about(SENTENCES["kv.set"], KEY),
  DELETE_KV_CONFIG: about(SENTENCES["kv.delete"], KEY),

  AUTH_CREATE_USER: about(SENTENCES["user.create"], USER),
  AUTH_UPDATE_USER: about(SENTENCES["user.change"], USER),
  AUTH_DELETE_USER: about(SENTENCES["user.delete"], USER),
  AUTH_CREATE_ACL: about(SENTENCES["policy.set"], POLICY_USER),
  AUTH_UPDATE_ACL: about(SENTENCES["policy.set"], POLICY_USER),
  AUTH_DELETE_ACL: about(SENTENCES["policy.delete"], POLICY_USER),
};

export function sentenceOf(entry) {
  const { action, subject, after, server } = entry;
  if (!server && Object.hasOwn(SENTENCES, action))
    return SENTENCES[action](readable(subject), after ?? {});
  return (
    (Object.hasOwn(REQUESTS, action) && REQUESTS[action](entry)) || t`Sent the request ${action}.`
  );
}

// A server reports a list, and all settings of a new topic or consumer group, as JSON in a text.
function parsed(value) {
  try {
    return /^({.*}|\[.*])$/.test(value) ? JSON.parse(value) : value;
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
