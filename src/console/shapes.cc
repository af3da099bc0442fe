#include "console/shapes.h"

namespace rmq::console {

std::string_view NamedShapes() {
  return R"(
Problem = {error: {code: 'bad_request' | 'login_required' | 'forbidden' | 'not_found' | 'conflict' |
  'too_many' | 'refused' | 'unreachable' | 'recorded', cause: text, remedy: text}}
Partial = {missing: [{server: text, address: text, why: text}]}
OfState = {at: time, ...Partial}
Unknown = {unknown?: {*: text}}
Paging = {q?: text, sort?: text, offset?: int, limit?: int}
Page = {total: int, offset: int, ...OfState}
Finding = {code: text, level: 'info' | 'warning' | 'error', text: text, remedy: text, places: [text]}
Effect = 'live' | 'start' | 'none'
Results = {ok: bool, results: [{server: text, address: text, ok: bool, note: text,
  changes?: [{key: text, before: text, after: text, effect: Effect?}]}]}
Queue = {topic: text, broker: text, queue: int}
Filter = {tag?: text, sql?: text}

RecordingHead = {title: text, begin: time, end: time}
Recording = {...RecordingHead, times: [time], events: [{at: time, kind: text, node: text, text: text}],
  runs: [{...RecordingHead, file: text}], mayFork: bool}
Session = {user: text?, role: 'viewer' | 'operator' | 'admin'?, login: 'none' | 'password' | 'token',
  csrfToken: text?, readOnly: bool, version: text, now: time, nameServers: [text],
  cluster: text?, clusters: [text], recording: RecordingHead?}
AuditEntry = {at: time, user: text, from: text, cluster?: text?, action: text, subject: text, before: any, after: any,
  ok: bool, note: text, origin?: text, id?: text, server?: text, onBehalfOf?: text?, omittedValues?: int}
AlertRule = {name: text, subject?: text, above?: int, forSeconds?: int,
  when: 'error' | 'warning' | 'lag' | 'lagSeconds' | 'deadLetters' | 'diskPercent' | 'behindBytes'}
Alerts = {...Page, rules: [AlertRule], webhook: {server: text, delivered: int, dropped: int, why: text?}?,
  items: [{rule: text, state: 'pending' | 'firing', kind: text, name: text, code: text?, text: text, since: time}]}
KeyValues = {...Partial, namespace: text, namespaces: [text], servers: [text],
  items: [{key: text, values: [text?]}]}

Acl = {...Partial, consoleUser: text?, refusing: [text], brokers: [{server: text, address: text,
  mode: 'off' | 'log_only' | 'authentication' | 'enforced'?, consoleIsSuper: bool}]}
UserType = 'Normal' | 'Super'
UserDifferences = ['presence' | 'type' | 'status' | 'policies' | 'password']
AclSlot = {policyType?: 'Custom' | 'Default', resource: text}
AclEntry = {...AclSlot, actions: [text], sourceIps?: [text], decision: 'Allow' | 'Deny'}
AclUserRow = {name: text, type: UserType, enabled: bool, formerPasswordUntil?: int, entries: int,
  differences: UserDifferences}
AclUser = {...Partial, name: text, differences: UserDifferences, entries: [{...AclEntry, brokers: [text]}],
  brokers: [{server: text, address: text, user: {type: UserType, enabled: bool, formerPasswordUntil?: int}?}]}

ProxyRow = {name: text, address: text, state: 'up' | 'stopped' | 'down' | 'unknown', seen: time, version: text,
  started: time, producers: int?, consumers: int?, grpcConnections: int?, remotingConnections: int?,
  callRate: number?, failureRate: number?, ...Unknown}
Proxy = {...ProxyRow, ...OfState, findings: [Finding],
  clients: [{type: text, group: text?, language: text, count: int}]}

BrokerRow = {name: text, id: int, member: text?, address: text, cluster: text,
  role: 'master' | 'slave' | 'leader' | 'follower' | 'learner', up: bool, why: text?, seen: time?,
  version: text?, serverVersion: text?, native: bool, started: time?, writable: bool, draining?: bool, waiting?: bool, refused?: bool,
  far?: bool, inRate: number?, outRate: number?,
  sendP99Ms: number?, diskUsed: number?, term: int?, replicasInSync: int?, behindBytes: int?, ...Unknown}
Broker = {...BrokerRow, ...OfState, findings: [Finding],
  status: [{key: text, value: text, section: text, meaning: text?}],
  replication: {mode: text?, logEnd: offset?, term: int?, master: text?, epochs: [{term: int, begin: offset}],
    peers: [{id: text?, address: text, up: bool, role: text, term: int?, votedFor: text?, logEnd: offset?}],
    controllers: [{address: text, id: text?, reachable: bool, why: text?, hasInSyncSet: bool}],
    replicas: [{address: text, offset: offset, behindBytes: int, inSync: bool}]},
  timers: {waiting: int?, ...Unknown}, delays: [{level: int, waiting: int}],
  transactions: {open: int?, ...Unknown},
  dropped: {total: int, reasons: [{reason: text, count: int, meaning: text?}]}?}
Spread = {topics: [{name: text, queues: int}], ordered: [{name: text, cause: 'fifo' | 'lite' | 'order' | 'group', group: text?}],
  groups: [text], offsets: int, modes: int, lackingUsers: int}
Drain = {draining: bool, mayGo: bool, left: [{kind: text, count: int, group: text?, topic: text?}],
  moved: {waiting: int, deadLetters: int, discarded: int}}
Recoverable = {broker: text, id: text, kind: 'DELETED_TOPIC' | 'PURGED_TOPIC' | 'SAVED_RECORDS' | 'CHANGED_OFFSETS',
  state: 'AVAILABLE' | 'RUNNING' | 'RECOVERED' | 'DISCARDED', at: time, topic: text?, group: text?, member: text?,
  acknowledged: bool, messages: int, topics: [{name: text, messages: int}], queues: int, delivered: int,
  problem: text?, notes: [text]}
Sites = {name: text, cluster: text, home: text?, generation: int, findings: [Finding],
  members: [{address: text, site: text?, role: 'voter' | 'learner', state: 'leads' | 'follows' | 'waits' | 'down' | 'stale'}],
  lags: [{site: text, lagSeconds: number?}]}
SiteStep = {name: text, home: text?, action: 'none' | 'switch' | 'takeover' | 'blocked', address: text?, reason: text?,
  loss: {seconds: number, messages: int, estimate: bool}?, ticket: text?}
Client = {clientId: text, address: text, language: text, version: text}
Waiting = {...Partial, timers: [{broker: text, topic: text, waiting: int}],
  delays: [{broker: text, level: int, waiting: int}],
  due: [{withinSeconds: int?, waiting: int}], transactions: [{broker: text, address: text, open: int?, ...Unknown}]}
Store = {min: offset?, written: offset?, flushed: offset?, dispatched: offset?, indexed: offset?,
  directories: [{kind: 'commitlog' | 'index' | 'consumequeue', path: text, count: int,
    files: [{name: text, size: int}]}]?}
DiskShare = {name: text, bytes: int, retained: int, limit: int?}
Units = {min: offset, max: offset, next: offset?,
  units: [{offset: offset, position: offset, size: int, tagsCode: offset}]}
Record = {place: text, next: offset, checksumFits: bool,
  fields: [{name: text, at: int, size: int, hex: text?, value: text}]}
Config = {...Partial, servers: [{server: text, address: text, described: bool, file: text?}],
  keys: [{name: text, type: text?, default: text?, min: offset?, max: offset?, oneOf: [text]?,
    meaning: text?, unit: text?, defaultNote: text?, unsupported: text?,
    effect: Effect?, important: bool, locked: bool, drift: bool, perServer: bool, shared: bool,
    values: [{value: text, running: text?, origin: text?}?]}]}

Perm = 'RW' | 'R' | 'W' | '-'
TopicRow = {name: text, kind: 'normal' | 'retry' | 'dlq' | 'system', type: text, perm: Perm,
  queues: int, brokers: [text], messages: int?, inRate: number?, lastWrite: time?, groups: int,
  inBytesRate: number?, retentionHours: number?, spark: [number], ...Unknown}
Topic = {...TopicRow, ...OfState, findings: [Finding],
  configs: [{broker: text, readQueues: int, writeQueues: int, perm: Perm, order: bool, type: text,
    asyncFlush: bool}],
  queueList: [{broker: text, queue: int, min: offset, max: offset, lastWrite: time?}],
  consumers: [{group: text, lag: int?, lagSeconds: number?, members: int, ...Unknown}]}
TopicChange = {readQueues?: int, writeQueues?: int, perm?: Perm, order?: bool, brokers?: [text],
  asyncFlush?: bool,
  type?: 'NORMAL' | 'FIFO' | 'DELAY' | 'TRANSACTION' | 'PRIORITY' | 'LITE' | 'MIXED' | 'UNSPECIFIED'}

GroupRow = {name: text, kind: 'normal' | 'system', members: int, mode: 'push' | 'pull' | 'pop'?,
  model: 'CLUSTERING' | 'BROADCASTING'?, topics: [text], lag: int?, lagSeconds: number?,
  outRate: number?, inRate: number?, retrying: int, deadLetters: int, openDeadLetters: int, consistent: bool,
  level: 'ok' | 'info' | 'warning' | 'error', why: text?,
  byBroker: [{broker: text, lag: int?, outRate: number?}], ...Unknown}
GroupSettings = {consumeEnable?: bool, consumeBroadcastEnable?: bool, consumeMessageOrderly?: bool,
  retryQueueNums?: int, retryMaxTimes?: int, consumeTimeoutMinute?: int}
Subscription = {topic: text, type: text, expression: text}
SomeMembers = {members: int, clientIds: [text]}
Group = {...GroupRow, ...OfState, findings: [Finding], drainSeconds: number?, config: GroupSettings,
  queueList: [{...Queue, min: offset, max: offset, committed: offset?, lag: int?, lagSeconds: number?,
    owner: text?, ...Unknown}],
  lite: {parent: text, subscriptions: int, deepest: [{name: text, broker: text, lag: int, lagSeconds: number?}]}?,
  differences: [{topic: text, broker: text, waiting: int, blockedQueues: [int], unsubscribed: SomeMembers,
    filters: [{type: text, expression: text, ...SomeMembers}]}],
  memberList: [{...Client, queues: int, subscriptions: [Subscription]}], brokers: [text]}
Member = {properties: {*: text}, subscriptions: [Subscription], stack: text?,
  queues: [{...Queue, committed: offset?, cached: int, locked: bool, lastPull: time?, lastConsume: time?}]}
Allocation = {...OfState, topic: text, members: [text],
  queues: [{broker: text, queue: int, owner: text?, planned: text}]}
RetryPolicy = {type: 'LEVELS' | 'EXPONENTIAL' | 'CUSTOMIZED', initial?: int, max?: int, multiplier?: int,
  waits?: [int]}
Move = {...Queue, from?: offset, to: offset, change?: int}

Alarm = {...Finding, name: text,
  kind: 'broker' | 'nameserver' | 'controller' | 'proxy' | 'group' | 'topic' | 'cluster'}
Overview = {...OfState, ...Unknown, topics: int, groups: int, messages: int, inRate: number?,
  outRate: number?, lag: int?, nameServers: [{address: text, up: bool, refused: bool, why: text?}],
  brokers: [BrokerRow], proxies: [ProxyRow], laggards: [GroupRow], busiest: [TopicRow],
  controllers: [{address: text, id: text?, up: bool?, why: text?}], alarms: [Alarm],
  incidents: [{cause: Alarm, consequences: [Alarm], consequenceCount: int}]}

Mark = 'open' | 'resent' | 'dismissed'
Message = {id: text, offsetId: text, place: text, ...Queue, offset: offset, tag: text?, keys: [text],
  born: time, bornHost: text, stored: time, storeHost: text, retries: int, properties: {*: text},
  size: int, text: text?, base64: text?, truncated: bool, mark?: Mark}
MarkResults = {ok: bool, results: [{place: text, ok: bool, skipped: bool, note: text}]}
Messages = {...Partial, items: [Message]}
Life = {...Partial, message: Message,
  outcome: {text: text, due: time?, state: 'open' | 'committed' | 'rolled_back' | 'given_up' |
    'scheduled' | 'released' | 'recalled' | 'unknown'}?,
  events: [{kind: text, at: time, ms: number?, group: text?, host: text?, ok: bool, text: text,
    source: 'trace' | 'broker', place: text?}],
  spans: [{kind: text, at: time, ms: int, group: text?}],
  kept: [{address: text, master: bool, state: 'synced' | 'written' | 'behind' | 'unknown'}],
  groups: [{group: text, state: text, text: text, ms: int?, due: time?}],
  trace: {found: bool, why: text?, remedy: text?}}
Explanation = {matches: bool, type: 'TAG' | 'SQL92', expression: text, text: text,
  values: [{name: text, value: text?}]}
MessageFields = {tag?: text, keys?: text, properties?: {*: text}, delayLevel?: int,
  deliverAt?: time, messageGroup?: text, count?: int}
Sent = {sent: [{id: text, offsetId: text, place: text?, status: text}]}
)";
}

}  // namespace rmq::console
