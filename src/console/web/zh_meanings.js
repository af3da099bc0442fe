// What the settings of brokers and NameServers mean, in Chinese, by the sentence of the server.
export default {
  "Lets the broker start although acknowledged messages are lost or can't be delivered. The broker then sets it back to false in its file.":
    "即使已确认的消息丢失或无法投递，也允许 Broker 启动。之后 Broker 会在配置文件中把它改回 false。",
  "Logs the requests that access control would refuse, but still serves them.":
    "记录访问控制本会拒绝的请求，但仍然处理它们。",
  "A message is recent, and assumed to be in the page cache, while the CommitLog written after it is smaller than this share of the machine's memory. With 0, a new consumer group that asks for the last offset gets no earlier message.":
    "只要消息之后写入的 CommitLog 小于机器内存的这一比例，该消息就算新近消息，并假定在页缓存中。设为 0 时，从最新位点开始的新消费组不会收到更早的消息。",
  "Reads users and permissions from plain_acl.yml and conf/acl (ACL 1.0), and turns on authentication and authorization.":
    "从 plain_acl.yml 和 conf/acl（ACL 1.0）读取用户和权限，并开启认证和授权。",
  "This broker copies the log, but never joins the in-sync set and never leads.":
    "该 Broker 复制日志，但从不加入同步集合，也从不成为主节点。",
  "Requires requests to be signed by a known user. docs/security.md lists the exceptions.":
    "要求请求由已知用户签名。例外情况见 docs/security.md。",
  "Makes a broker check each request against the user's policies. It needs authenticationEnabled.":
    "让 Broker 按用户的策略检查每个请求。它需要 authenticationEnabled。",
  "Creates a consumer group when a client first uses it.": "客户端首次使用某消费组时创建该消费组。",
  "Creates a topic when a producer first sends to it.": "生产者首次向某主题发送时创建该主题。",
  "The local IP address that the broker listens on. 0.0.0.0 means all addresses.":
    "Broker 监听的本地 IP 地址。0.0.0.0 表示所有地址。",
  "The cluster that the broker belongs to.": "Broker 所属的集群。",
  "With DLedger or in controller mode, the member with the lowest number wins an election among members with equal logs. It does not depose a master.":
    "在 DLedger 或控制器模式下，日志相同的成员中数字最小者赢得选举。它不会罢免现任主节点。",
  "Refuses a send with SYSTEM_BUSY once it has waited waitTimeMillsInSendQueue for the store. The message is not stored.":
    "发送等待存储达到 waitTimeMillsInSendQueue 后，以 SYSTEM_BUSY 拒绝。该消息不会被存储。",
  "The address or host name that clients are told to connect to. Set it in containers, and on machines with several networks.":
    "告知客户端连接的地址或主机名。在容器中或有多个网络的机器上请设置它。",
  "The address that slaves are told to connect to.": "告知从节点连接的地址。",
  "A master has the id 0, and each of its slaves has a different id above 0. With DLedger and in controller mode, the election decides which broker is the master.":
    "主节点的 ID 为 0，各从节点的 ID 大于 0 且互不相同。在 DLedger 和控制器模式下，主节点由选举决定。",
  "The name under which clients see the broker's queues. All replicas of a broker have the same name.":
    "客户端看到该 Broker 的队列时所用的名称。同一 Broker 的所有副本同名。",
  "What clients may do: 6 send and consume, 4 only consume, 2 only send.":
    "客户端可以做什么：6 发送和消费，4 仅消费，2 仅发送。",
  "A MASTER waits for a slave that is in sync, and otherwise goes on alone. A SYNC_MASTER always needs its slaves, an ASYNC_MASTER never waits for them, and a SLAVE copies its master's log. Changing the value promotes or demotes the broker.":
    "MASTER 等待处于同步状态的从节点，没有时独自继续。SYNC_MASTER 始终需要从节点，ASYNC_MASTER 从不等待从节点，SLAVE 复制主节点的日志。更改此值会提升或降级该 Broker。",
  "Lets clients send to and consume from the topic that has the broker's name.":
    "允许客户端收发与 Broker 同名的主题。",
  "The brokerName of the replica group that creates the catalog, which shares users, consumer groups and topics across the cluster. If empty, this replica group does not use the catalog.":
    "创建目录的副本组的 brokerName；目录在整个集群中共享用户、消费组和主题。留空则本副本组不使用目录。",
  "A client that sends no heartbeat for this long is removed from its producer groups and consumer groups.":
    "客户端这么久未发心跳，就会被移出其生产者组和消费组。",
  "Deletes unread messages, too, above diskSpaceCleanForciblyRatio.":
    "超过 diskSpaceCleanForciblyRatio 时，也删除未读的消息。",
  "Keeps dead letters, and the messages that a consumer group has not consumed, after their CommitLog file has expired.":
    "CommitLog 文件过期后，仍保留死信以及消费者组尚未消费的消息。",
  "The consumer groups for which no messages are kept, separated by commas. A name may end with *.":
    "不为其保留消息的消费者组，以逗号分隔。名称可以以 * 结尾。",
  "How often the broker looks for files to delete, and for messages that are older than the reserve.time of their topic.":
    "Broker 多久查找一次要删除的文件，以及超过其主题 reserve.time 的消息。",
  "Lets clients send to and consume from the topic that has the cluster's name.":
    "允许客户端收发与集群同名的主题。",
  "Compresses every registration. A registration above 8 MiB is compressed in any case.":
    "压缩每次注册。超过 8 MiB 的注册总是会被压缩。",
  "Keys that can't be changed over the network, separated by semicolons.":
    "不能通过网络更改的配置项，以分号分隔。",
  "The lag, measured in the CommitLog, at which disableConsumeIfConsumerReadSlowly disables a consumer group.":
    "disableConsumeIfConsumerReadSlowly 禁用消费组的堆积量，按 CommitLog 计算。",
  "The controllers, as host:port;host:port.": "控制器，格式为 host:port;host:port。",
  "The name of the replica group in DLedger. It must be the same on all members.":
    "副本组在 DLedger 中的名称。所有成员必须相同。",
  "The members of the replica group, as n0-host:port;n1-host:port. A member with /learner appended does not vote. Changing it at the leader adds or removes members.":
    "副本组的成员，格式为 n0-host:port;n1-host:port。带 /learner 后缀的成员不投票。在 Leader 上更改它可增删成员。",
  "This member's id in dLegerPeers.": "本成员在 dLegerPeers 中的 ID。",
  "How consumers get messages if they ask the broker for their assignment. The command mqadmin setConsumeMode overrides it for one consumer group and topic.":
    "向 Broker 请求分配的消费者如何获取消息。mqadmin setConsumeMode 可为某个消费组和主题另行设置。",
  "A POP consumer also reads the queues of this many other members of its consumer group. With 0 or less, each member reads all queues.":
    "POP 消费者还会读取同组这么多个其他成员的队列。为 0 或更小时，每个成员读取全部队列。",
  "The most messages that a search by unique id returns.": "按唯一 ID 查找时返回的消息数上限。",
  "The most queues that an automatically created topic gets. The producer may ask for fewer.":
    "自动创建的主题最多有多少个队列。生产者可以要求更少。",
  "The pause after deleting a CommitLog file.": "删除一个 CommitLog 文件后的停顿。",
  "The pause after deleting files of a ConsumeQueue.": "删除一个 ConsumeQueue 的文件后的停顿。",
  "The most CommitLog files that are deleted in one round.": "每轮删除的 CommitLog 文件数上限。",
  "The hours of the day, in local time, in which expired files are deleted, as in 04;16.":
    "一天中删除过期文件的钟点（本地时间），例如 04;16。",
  "Disables a consumer group that lags by more than consumerFallbehindThreshold, until an operator enables it again.":
    "禁用堆积超过 consumerFallbehindThreshold 的消费组，直到运维人员重新启用。",
  "Above this disk use, expired files are deleted at any hour.":
    "磁盘使用率超过此值时，任何钟点都会删除过期文件。",
  "Above this disk use, the oldest consumed messages are deleted before they expire. 100 turns that off.":
    "磁盘使用率超过此值时，最旧的已消费消息会在过期前被删除。设为 100 则关闭此行为。",
  "Above this disk use, sends are refused.": "磁盘使用率超过此值时拒绝发送。",
  "Lets a SYNC_MASTER acknowledge with fewer copies while slaves are out of sync, down to minInSyncReplicas.":
    "从节点不同步时，允许 SYNC_MASTER 以更少的副本确认，最少为 minInSyncReplicas。",
  "Exports the metrics of connected producers and consumers.": "导出已连接的生产者和消费者的指标。",
  "Lets the brokers of this replica group elect their master with the help of controllers. A send is acknowledged once all brokers in the in-sync set have it.":
    "让本副本组的 Broker 借助控制器选举主节点。同步集合中的所有 Broker 都收到消息后才确认发送。",
  "Creates the system's consumer groups on first use even if autoCreateSubscriptionGroup is off.":
    "即使 autoCreateSubscriptionGroup 关闭，也在首次使用时创建系统消费组。",
  "Replicates with Raft: the replicas elect their leader, and a send is acknowledged once a majority has it.":
    "使用 Raft 复制：副本自行选举 Leader，多数副本收到消息后才确认发送。",
  "Exports the metrics of consumer lag and dead letters.": "导出消费堆积和死信的指标。",
  "Serves light queues (Apache's LMQ), which are the topics and consumer groups whose names begin with %LMQ%. It needs enableMultiDispatch. Lite topics work without either key.":
    "支持轻量队列（Apache 的 LMQ），即名称以 %LMQ% 开头的主题和消费组。它需要 enableMultiDispatch。Lite 主题不需要这两项。",
  "Refuses a send that would create more light queues than maxLmqConsumeQueueNum.":
    "拒绝会使轻量队列数超过 maxLmqConsumeQueueNum 的发送。",
  "Exports the metrics of the store and of timed messages.": "导出存储和定时消息的指标。",
  "Allows topics with the message.type MIXED.": "允许 message.type 为 MIXED 的主题。",
  "Puts a message into the light queues that its property INNER_MULTI_DISPATCH names. It needs enableLmq.":
    "把消息放入其属性 INNER_MULTI_DISPATCH 指定的轻量队列。它需要 enableLmq。",
  "Allows consumers to subscribe with SQL filters.": "允许消费者使用 SQL 过滤器订阅。",
  "Exports the metrics of requests and their latency.": "导出请求及其延迟的指标。",
  "Exports the metrics of messages sent and consumed.": "导出消息发送和消费的指标。",
  "Returns the lists of all topics and all consumer groups in pages, to tools that ask for pages.":
    "对请求分页的工具，分页返回全部主题和全部消费组的列表。",
  "Exports the metrics of the broker itself: its topics, its consumer groups and its waiting requests.":
    "导出 Broker 自身的指标：主题、消费组和等待中的请求。",
  "Refuses a message whose type differs from the message.type of its topic.":
    "拒绝类型与其主题的 message.type 不符的消息。",
  "Exports the metrics of transactions.": "导出事务的指标。",
  "Adds Apache's checksum to every stored message, as a property that consumers see.":
    "给每条存储的消息加上 Apache 的校验和，作为消费者可见的属性。",
  "Treats every address of a host name in namesrvAddr as a NameServer. The names are looked up every 120 s.":
    "把 namesrvAddr 中主机名的每个地址都当作 NameServer。每 120 秒解析一次。",
  "A CommitLog file expires when its newest message is this old.":
    "CommitLog 文件中最新的消息达到这个时长后，文件即过期。",
  "How often a checkpoint syncs the ConsumeQueues and the index. Recovery after a crash starts at the last checkpoint.":
    "检查点多久把 ConsumeQueue 和索引刷盘一次。崩溃恢复从最后一个检查点开始。",
  "How often changed consumer offsets are written to their file, if the tables are small.":
    "表较小时，多久把更改过的消费位点写入文件一次。",
  "How often the progress of the delay levels is saved. After a crash, the broker finds later deliveries in its queues, and does not repeat them.":
    "多久保存一次各延迟级别的进度。崩溃后，Broker 会在队列中找到其后的投递，不会重复投递。",
  "SYNC_FLUSH acknowledges a message once it is synced to the disk. ASYNC_FLUSH acknowledges it before the sync, so a power cut can lose the newest messages. The attribute flush.disk.type does that for one topic.":
    "SYNC_FLUSH 在消息刷盘后才确认。ASYNC_FLUSH 在刷盘前确认，因此断电可能丢失最新的消息。属性 flush.disk.type 可对单个主题这样设置。",
  "How often the CommitLog is synced with ASYNC_FLUSH.":
    "使用 ASYNC_FLUSH 时，CommitLog 多久刷盘一次。",
  "How often new ConsumeQueue entries are written to their files.":
    "新的 ConsumeQueue 条目多久写入文件一次。",
  "A second secret that is accepted for the inner user while its secret is being changed.":
    "更换内部用户的密钥期间，同时接受的第二个密钥。",
  "Addresses or networks of Apache's brokers. They may replicate with this broker, and tell it about consumer groups, without proving the inner user's secret.":
    "Apache 的 Broker 的地址或网段。它们无需证明持有内部用户的密钥，即可与该 Broker 复制并告知消费组信息。",
  "Limits replication to maxHaTransferByteInSecond.":
    "把复制速度限制为 maxHaTransferByteInSecond。",
  "A replication connection that is silent for this long is closed.":
    "复制连接这么久没有动静就会被关闭。",
  "The port that slaves connect to. With DLedger the port in dLegerPeers is used.":
    "从节点连接的端口。使用 DLedger 时采用 dLegerPeers 中的端口。",
  "The host and replication port that a slave copies from. If empty, the slave asks the NameServers.":
    "从节点的复制来源的主机和复制端口。留空则询问 NameServer。",
  "A replica whose replication lag reaches this size is out of sync.":
    "复制延迟达到此大小的副本即为不同步。",
  "A slave that lags for this long is out of sync, in controller mode and at a MASTER. Sends wait for that slave until then. A value below one second is treated as one second.":
    "在控制器模式下以及对 MASTER 而言，落后这么久的从节点即为不同步。在此之前发送会等待它。小于一秒的值按一秒处理。",
  "How often an idle master sends a heartbeat to a slave that runs Apache RocketMQ.":
    "空闲的主节点多久向运行 Apache RocketMQ 的从节点发送一次心跳。",
  "The most data in one transfer to a slave that runs Apache RocketMQ.":
    "向运行 Apache RocketMQ 的从节点一次传输的数据量上限。",
  "The most memory that the broker uses to cache the end of the CommitLog. While no consumer lags, it uses 8 MiB.":
    "Broker 缓存 CommitLog 末尾所用的内存上限。没有消费者堆积时使用 8 MiB。",
  "How many copies of a message a SYNC_MASTER needs before it acknowledges, including its own. A MASTER waits for as many of them as are in sync.":
    "SYNC_MASTER 确认消息前需要的副本数，包括它自己。MASTER 只等待其中处于同步状态的副本。",
  'The first Super user, as {"username":"NAME","password":"SECRET"}.':
    '第一个 Super 用户，格式为 {"username":"NAME","password":"SECRET"}。',
  'The inner user, with which servers sign their requests to each other, as {"accessKey":"NAME","secretKey":"SECRET"}.':
    '服务器之间为请求签名所用的内部用户，格式为 {"accessKey":"NAME","secretKey":"SECRET"}。',
  "The memory for requests above 512 KiB that are being read or handled. Further ones wait. Requests from 64 to 512 KiB get a quarter as much in addition. Below 32 MiB, both sizes shrink with this value. 0 means a quarter of maxMemoryBytes.":
    "正在读取或处理的、大于 512 KiB 的请求可用的内存。超出的请求会等待。64 到 512 KiB 的请求另有其四分之一。低于 32 MiB 时，这两个大小随此值缩小。0 表示 maxMemoryBytes 的四分之一。",
  "The port for clients. The broker also listens on this port minus 2 (Apache's VIP channel).":
    "客户端端口。Broker 还监听此端口减 2（Apache 的 VIP 通道）。",
  "Serves the pulls of lite pull consumers.": "处理 Lite Pull 消费者的拉取。",
  "A lite consumer that is silent for this long loses its subscriptions.":
    "Lite 消费者这么久没有动静就会失去其订阅。",
  "How often the broker looks for lite topics that have expired.":
    "Broker 多久查找一次过期的 Lite 主题。",
  "A master grants or renews a consumer's lock on a queue only if a majority of totalReplicas has the lock. With DLedger and in controller mode, locks are always replicated and committed.":
    "只有 totalReplicas 中的多数持有锁时，主节点才授予或续期消费者的队列锁。在 DLedger 和控制器模式下，锁总是会被复制并提交。",
  "The format of log lines. Also set by --log-format and ROCKETMQ_LOG_FORMAT.": "日志行的格式。",
  "The least severe level that is logged. Also set by --log-level and ROCKETMQ_LOG_LEVEL.":
    "写入日志的最低级别。",
  "Holds a pull that finds no message for as long as the consumer asks. If off, shortPollingTimeMills applies.":
    "没有消息的拉取按消费者要求的时长挂起。关闭时使用 shortPollingTimeMills。",
  "The name of mappedFileSizeCommitLog before RocketMQ 4.5.2. It is used only if that key is not set and the store has files of this size.":
    "mappedFileSizeCommitLog 在 RocketMQ 4.5.2 之前的名称。仅当该项未设置且存储中有此大小的文件时才使用。",
  "The name of mappedFileSizeConsumeQueue before RocketMQ 4.5.2. It is used only if that key is not set and the store has files of this size.":
    "mappedFileSizeConsumeQueue 在 RocketMQ 4.5.2 之前的名称。仅当该项未设置且存储中有此大小的文件时才使用。",
  "The size of each CommitLog file. It must be the same on all replicas. Do not change it for an existing store.":
    "每个 CommitLog 文件的大小。所有副本必须相同。已有的存储请勿更改。",
  "The size of each ConsumeQueue file; a message takes 20 bytes in it. Do not change it for an existing store.":
    "每个 ConsumeQueue 文件的大小；每条消息占 20 字节。已有的存储请勿更改。",
  "The size of each file of the timer log. Do not change it for an existing store.":
    "定时日志每个文件的大小。已有的存储请勿更改。",
  "The most pulls that read old messages from the disk at the same time. Further ones wait.":
    "同时从磁盘读取旧消息的拉取数上限。超出的会等待。",
  "The most client connections at each port. Further ones are closed.":
    "每个端口的客户端连接数上限。超出的连接会被关闭。",
  "The most connections from one IP address at each port.":
    "每个端口上来自同一 IP 地址的连接数上限。",
  "The most sends that the broker remembers for deduplication, in all topics with a dedup.window together. Each takes 40 bytes of memory.":
    "Broker 为去重记住的发送数上限，所有带 dedup.window 的主题合计。每条占 40 字节内存。",
  "How much of the end of the CommitLog a new master reads, to learn the recent sends to topics with a dedup.window.":
    "新主节点读取 CommitLog 末尾多少数据，以获知带 dedup.window 的主题最近的发送。",
  "The most delayed or timed messages that the broker delivers in one round.":
    "Broker 每轮投递的延迟或定时消息数上限。",
  "The highest rate at which the log is sent to each replica if haFlowControlEnable is on.":
    "haFlowControlEnable 开启时，向每个副本发送日志的最高速度。",
  "The number of hash slots in each index file.": "每个索引文件的哈希槽数。",
  "The most pulls that may wait for new messages at the same time. Further ones are refused.":
    "同时等待新消息的拉取数上限。超出的会被拒绝。",
  "The number of keys that one index file holds.": "一个索引文件容纳的 Key 数。",
  "The most subscriptions to lite topics, of all clients together.":
    "Lite 主题的订阅数上限，所有客户端合计。",
  "The most light queues and lite topics, if enableLmqQuota is on.":
    "enableLmqQuota 开启时，轻量队列和 Lite 主题的数量上限。",
  "The broker's memory budget, at least 128 MiB. Small sends, held pulls and pops, unread responses and hotTailSize may each use an eighth of it, and large requests a quarter. 0 means half of the memory that the machine, its cgroup, ulimit -v and ulimit -d allow.":
    "Broker 的内存预算，至少 128 MiB。小的发送、挂起的拉取和 POP、未读取的响应以及 hotTailSize 各可使用八分之一，大请求可使用四分之一。0 表示机器、cgroup、ulimit -v 和 ulimit -d 所允许内存的一半。",
  "The largest message body, or batch, that the broker accepts.": "Broker 接受的最大消息体或批次。",
  "The most pops that may wait for new messages at the same time. Further ones get POLLING_FULL.":
    "同时等待新消息的 POP 请求数上限。超出的得到 POLLING_FULL。",
  "The most data that one pull returns from old messages.": "一次拉取返回的旧消息的数据量上限。",
  "The most data that one pull returns from recent messages.":
    "一次拉取返回的新近消息的数据量上限。",
  "The most old messages that one pull returns.": "一次拉取返回的旧消息条数上限。",
  "The most recent messages that one pull returns.": "一次拉取返回的新近消息条数上限。",
  "How long a queue of an ordered consumer group waits before a message that only another member selects. After that, such messages become dead letters. With POP, no message waits for a filter that has not been used for this long.":
    "顺序消费组的队列在只有其他成员才选中的消息前等待多久。之后这类消息成为死信。使用 POP 时，消息不会等待这么久未被使用的过滤器。",
  "The delays of level 1, level 2 and so on, separated by spaces. Each is a number followed by s, m, h or d. Retries use these levels too.":
    "级别 1、级别 2 等的延迟，以空格分隔。每项是数字加 s、m、h 或 d。重试也使用这些级别。",
  "Indexes messages, so that they can be found by key and by unique id.":
    "为消息建立索引，以便按 Key 和唯一 ID 查找。",
  "PROM opens an HTTP port for Prometheus and health probes. DISABLE, OTLP_GRPC and LOG export nothing.":
    "PROM 为 Prometheus 和健康探针开放一个 HTTP 端口。DISABLE、OTLP_GRPC 和 LOG 不导出任何内容。",
  "Labels that are added to all metrics, as in zone:a,team:shop.":
    "添加到所有指标上的标签，例如 zone:a,team:shop。",
  "The local address of the metrics port.": "指标端口的本地地址。",
  "The HTTP port for metrics and health probes.": "指标和健康探针的 HTTP 端口。",
  "Reads users and permissions from plain_acl.yml and conf/acl without turning on any check.":
    "从 plain_acl.yml 和 conf/acl 读取用户和权限，但不开启任何检查。",
  "The fewest copies that enableAutoInSyncReplicas and controller mode accept, including the master's. 0 means 2 in controller mode with three or more brokers, and otherwise 1.":
    "enableAutoInSyncReplicas 和控制器模式接受的最少副本数，包括主节点。0 在有三个或更多 Broker 的控制器模式下表示 2，否则表示 1。",
  "No lite topic expires sooner than this after its last message.":
    "Lite 主题在最后一条消息之后至少保留这么久。",
  "The topic for message traces that traceTopicEnable creates.":
    "traceTopicEnable 所创建的消息轨迹主题。",
  "The NameServers that the broker registers with, as host:port;host:port. Also set by -n and NAMESRV_ADDR.":
    "Broker 向其注册的 NameServer，格式为 host:port;host:port。",
  "Notifies the members of a consumer group when a member joins or leaves, so that they rebalance at once.":
    "有成员加入或离开时通知消费组的成员，使其立即重平衡。",
  "While a write to the CommitLog takes longer than this, new sends get SYSTEM_BUSY.":
    "当一次 CommitLog 写入超过这个时长时，新的发送得到 SYSTEM_BUSY。",
  "The path of plain_acl.yml.": "plain_acl.yml 的路径。",
  "The most popped messages that may be unacknowledged at this broker. At the limit, pops get no new messages. Each takes about 70 bytes of memory.":
    "该 Broker 上已 POP 但未确认的消息数上限。达到上限后，POP 得不到新消息。每条约占 70 字节内存。",
  "The most popped messages that one consumer group may leave unacknowledged in one topic.":
    "一个消费组在一个主题中已 POP 但未确认的消息数上限。",
  "The id of the member that should lead whenever it can. Changing it transfers the leadership.":
    "只要可能就应担任 Leader 的成员的 ID。更改它会转移领导权。",
  "In a PRIORITY topic, the queue with the highest number is served first. If off, queue 0 is served first.":
    "在 PRIORITY 主题中先服务编号最大的队列。关闭时先服务队列 0。",
  "The most pulls and pops per second for individual users, topics or consumer groups. Further ones are refused. docs/security.md has the format.":
    "单个用户、主题或消费组每秒的拉取和 POP 次数上限。超出的会被拒绝。格式见 docs/security.md。",
  "If the broker has at least this many queues, each checkpoint also saves a snapshot of them, which speeds up the next start.":
    "Broker 至少有这么多队列时，每个检查点还会保存队列的快照，以加快下次启动。",
  "Lets a producer recall a timed message before it is due.": "允许生产者在定时消息到期前撤回它。",
  "The host and replication port of a slave. A master with an empty store waits for that slave and copies its log before it serves.":
    "某个从节点的主机和复制端口。存储为空的主节点会等待该从节点，复制其日志后才提供服务。",
  "The region that the broker reports to clients. It appears in message traces.":
    "Broker 向客户端报告的地域，会出现在消息轨迹中。",
  "How long the broker waits for a NameServer's response to a registration.":
    "Broker 等待 NameServer 响应注册的时长。",
  "How often the broker renews its registration. The broker limits the value to the range of 10 s to 60 s.":
    "Broker 多久续期一次注册。该值被限制在 10 秒到 60 秒之间。",
  "Refuses pull consumers. Push consumers are still served.":
    "拒绝 Pull 消费者。Push 消费者不受影响。",
  "Refuses transactional messages.": "拒绝事务消息。",
  "The ids of slaves that are permanently removed, separated by commas. The master stops reporting them as missing.":
    "已永久移除的从节点的 ID，以逗号分隔。主节点不再报告它们缺失。",
  "How fast the background check for corruption reads the store. 0 turns it off.":
    "后台损坏检查读取存储的速度。0 表示关闭。",
  "The shortest pause between two passes of the background check for corruption. The check also pauses long enough to be idle for nine tenths of the time.":
    "两遍后台损坏检查之间的最短间隔。检查还会暂停足够久，使九成的时间处于空闲。",
  "The most bytes of messages per second for individual users or topics. Further sends get SYSTEM_BUSY. docs/security.md has the format.":
    "单个用户或主题每秒的消息字节数上限。超出的发送得到 SYSTEM_BUSY。格式见 docs/security.md。",
  "The most send requests per second for individual users or topics. Further ones get SYSTEM_BUSY. docs/security.md has the format.":
    "单个用户或主题每秒的发送请求数上限。超出的得到 SYSTEM_BUSY。格式见 docs/security.md。",
  "The most sends that may wait for the store. Further ones get SYSTEM_BUSY.":
    "等待存储的发送数上限。超出的发送得到 SYSTEM_BUSY。",
  "A connection without traffic for this long is closed.": "连接这么久没有流量就会被关闭。",
  "Divides the queues among consumers that ask the broker for their assignment. If off, each gets all queues.":
    "在向 Broker 请求分配的消费者之间划分队列。关闭时每个消费者得到全部队列。",
  "A connection moves to a network thread once this many of its requests have waited behind others. Each 8 KiB of a request or response is counted as one more request. A connection with TLS moves at once.":
    "一个连接有这么多请求排在其他请求之后等待过，就转到网络线程。请求或响应每 8 KiB 多算一个请求。TLS 连接立即转移。",
  "The number of network threads for busy connections, at most 64. With 0 the broker's main thread serves all connections.":
    "服务繁忙连接的网络线程数，最多 64。为 0 时由主线程服务所有连接。",
  "How long a pull that finds no message is held if longPollingEnable is off.":
    "longPollingEnable 关闭时，没有消息的拉取挂起多久。",
  "After a stop signal, a broker with DLedger or in controller mode hands over its leadership, removes itself from the routes, and forwards its clients' requests for this long. Apache's clients need 30 s to learn the new route. With 0 the broker stops at once.":
    "收到停止信号后，DLedger 或控制器模式下的 Broker 交出领导权、退出路由，并在这段时间内转发客户端的请求。Apache 的客户端需要 30 秒获知新路由。为 0 时立即停止。",
  "Redirects consumers that read old messages from the disk to a slave.":
    "把从磁盘读取旧消息的消费者转到从节点。",
  "A SYNC_MASTER responds with FLUSH_SLAVE_TIMEOUT if its slaves have not acknowledged a send within this time.":
    "从节点在此时间内未确认发送时，SYNC_MASTER 返回 FLUSH_SLAVE_TIMEOUT。",
  "The most topics or consumer groups in one such page.": "每页最多包含的主题或消费组数。",
  "Sends are refused before this time. 0 turns that off.": "在此时间之前拒绝发送。0 表示不限制。",
  "The file in which Apache's broker stored its id. It is read once, at the first start on Apache's store.":
    "Apache 的 Broker 保存其 ID 的文件。只在首次基于 Apache 的存储启动时读取一次。",
  "The directory of the CommitLog. Set it to put the CommitLog on another disk.":
    "CommitLog 的目录。设置它可把 CommitLog 放到另一块磁盘上。",
  "The file in which Apache's broker stored its epochs. It is read once, at the first start on Apache's store.":
    "Apache 的 Broker 保存 epoch 的文件。只在首次基于 Apache 的存储启动时读取一次。",
  "The directory of the store: CommitLog, ConsumeQueues, index, topics and offsets.":
    "存储目录，包含 CommitLog、ConsumeQueue、索引、主题和位点。",
  "Stores the replies of request-reply messaging, besides passing them to the requester.":
    "请求-应答模式的应答除转给请求方外，还会被存储。",
  "The most bytes that individual users or topics may have stored within the retention time. Further sends get SYSTEM_BUSY. docs/security.md has the format.":
    "单个用户或主题在保留时间内可存储的字节数上限。超出的发送得到 SYSTEM_BUSY。格式见 docs/security.md。",
  "How long the messages that a filter selects are kept for its consumer group after the last member with that filter has left. It should cover the restart of a member.":
    "使用某过滤器的最后一个成员离开后，该过滤器选中的消息为其消费组保留多久。它应长于成员重启的时间。",
  "With SYNC_FLUSH, a send that is not synced within this time fails. The message may still be delivered.":
    "使用 SYNC_FLUSH 时，在此时间内未刷盘的发送会失败。该消息仍可能被投递。",
  "How often the files of the timer wheel are synced.": "时间轮的文件多久刷盘一次。",
  "The longest delay of a timed message. A send with a longer one is refused.":
    "定时消息的最长延迟。延迟更长的发送会被拒绝。",
  "The time that one slot of the timer wheel covers, and so the precision of delivery.":
    "时间轮一个槽位覆盖的时长，即投递精度。",
  "A timed message that is due more than this many slots ahead is written to the CommitLog again at the end of each such window, until it is due.":
    "到期时间超出这么多槽位的定时消息，会在每个这样的窗口结束时重新写入 CommitLog，直到到期。",
  "Accepts and delivers timed messages, which have a delivery time of their own. If off, new ones are refused and stored ones are not delivered.":
    "接受并投递自带投递时间的定时消息。关闭时拒绝新的定时消息，已存储的也不再投递。",
  "The number of brokers in this replica group. Only lockInStrictMode uses it.":
    "本副本组的 Broker 数。只有 lockInStrictMode 使用它。",
  "Tells clients that they may write traces of this broker's messages.":
    "告知客户端可以为该 Broker 的消息写入轨迹。",
  "Creates the topic named by msgTraceTopicName. RMQ_SYS_TRACE_TOPIC exists in any case.":
    "创建 msgTraceTopicName 指定的主题。RMQ_SYS_TRACE_TOPIC 始终存在。",
  "How often the broker asks producers about open transactions.":
    "Broker 多久向生产者回查一次未决事务。",
  "After this many checks without an outcome, the transaction's message moves to TRANS_CHECK_MAX_TIME_TOPIC, where it is not checked again and expires. With -1 it moves there after 15 checks, but is kept and checked at growing intervals until the transaction ends.":
    "回查这么多次仍无结果后，事务消息移入 TRANS_CHECK_MAX_TIME_TOPIC，不再回查，到期后删除。设为 -1 时，消息在回查 15 次后移入该主题，但会保留，并以递增的间隔继续回查，直到事务结束。",
  "How long the broker collects finished transactions before it records them together in one internal message (an op message).":
    "Broker 收集已结束的事务多久，再把它们一起记入一条内部消息（op 消息）。",
  "The size at which an op message is written without waiting for transactionOpBatchInterval.":
    "op 消息达到此大小就写入，不再等待 transactionOpBatchInterval。",
  "How old an open transaction must be before the broker asks a producer for its outcome. A message may set its own time.":
    "未决事务存在多久之后，Broker 才向生产者回查其结果。消息可以自行设置此时间。",
  "The addresses or networks of the load balancers that are trusted to pass on the client's address with the PROXY protocol.":
    "受信任的负载均衡器的地址或网段，它们可通过 PROXY 协议传递客户端地址。",
  "The addresses or networks whose machines may use and administer a server that has no access control. Also set by ROCKETMQ_TRUSTED_NETWORKS.":
    "这些地址或网段中的机器可以使用和管理没有访问控制的服务器。",
  "Uses TLS for this server's own requests to NameServers and brokers.":
    "该服务器向 NameServer 和 Broker 发出的请求使用 TLS。",
  "How long a send may wait for the store if brokerFastFailureEnable is on.":
    "brokerFastFailureEnable 开启时，发送可以等待存储多久。",
  "The site of this broker, such as its data centre. Routes show the zone of each master. ROCKETMQ_ZONE and -Drocketmq.zone set it too.":
    "该 Broker 的站点，例如其数据中心。路由会显示每个主节点的 zone。ROCKETMQ_ZONE 和 -Drocketmq.zone 也可设置它。",
  "The local address that the server listens on. 0.0.0.0 means all addresses.":
    "服务器监听的本地地址。0.0.0.0 表示所有地址。",
  "The file that changed settings are saved to if the NameServer was started without -c.":
    "NameServer 启动时没有 -c 的情况下，保存配置更改的文件。",
  "The name of the set of controllers, which mqadmin getControllerMetaData shows.":
    "这组控制器的名称，mqadmin getControllerMetaData 会显示它。",
  "All controllers with the addresses at which brokers call them, as in n0-host:9878;n1-other:9878. It must be the same at each controller.":
    "所有控制器及 Broker 访问它们的地址，例如 n0-host:9878;n1-other:9878。每个控制器上必须相同。",
  "This controller's id in controllerDLegerPeers. It listens on that entry's port.":
    "本控制器在 controllerDLegerPeers 中的 ID。它监听该条目的端口。",
  "The directory in which the controller stores its votes and the in-sync sets.":
    "控制器保存其投票和同步集合的目录。",
  "Chooses whether the controllerDLeger keys or the jRaft keys list the controllers. Both types behave the same.":
    "选择用 controllerDLeger 系列还是 jRaft 系列配置项列出控制器。两种类型的行为相同。",
  "Removes a topic from a broker's routes when the broker's registration no longer lists it.":
    "Broker 的注册不再包含某主题时，把该主题从其路由中移除。",
  "Serves requests for the list of all topics.": "处理获取全部主题列表的请求。",
  "Also runs a controller, on a port of its own. This file then has the controller's keys too.":
    "同时在单独的端口上运行一个控制器。此时该文件也包含控制器的配置项。",
  "Lets a broker outside the in-sync set become master when no member of the set can. Acknowledged messages may then be lost.":
    "同步集合中没有成员能成为主节点时，允许集合之外的 Broker 成为主节点。此时可能丢失已确认的消息。",
  "Serves requests for the topics of a cluster, and for the lists of Apache's unit topics.":
    "处理获取集群的主题以及 Apache 单元主题列表的请求。",
  "The addresses at which brokers call the controllers, in the order of jRaftInitConf.":
    "Broker 访问各控制器的地址，顺序与 jRaftInitConf 相同。",
  "Replaces controllerDLegerGroup if controllerType is jRaft.":
    "controllerType 为 jRaft 时，代替 controllerDLegerGroup。",
  "The ids of all controllers if controllerType is jRaft, separated by commas. Nothing listens on these ports.":
    "controllerType 为 jRaft 时所有控制器的 ID，以逗号分隔。这些端口上没有监听。",
  "This controller's id in jRaftInitConf.": "本控制器在 jRaftInitConf 中的 ID。",
  "The file of the NameServer's key-value store.": "NameServer 键值存储的文件。",
  "The port for clients and brokers.": "客户端和 Broker 的端口。",
  "Refuses requests for routes for waitSecondsForService after the start, so that brokers can register first.":
    "启动后的 waitSecondsForService 内拒绝路由请求，以便 Broker 先注册。",
  "Tells the replicas of a broker when the lowest brokerId among them changes. Apache's acting masters need this.":
    "副本中最小的 brokerId 变化时通知该 Broker 的各副本。Apache 的代理主节点需要它。",
  "Adds a topic's fixed list of queues (mqadmin updateOrderConf) to its route.":
    "把主题的固定队列列表（mqadmin updateOrderConf）加入其路由。",
  "Sends the fixed lists of queues (mqadmin updateOrderConf) to each broker that registers.":
    "把固定队列列表（mqadmin updateOrderConf）发给每个注册的 Broker。",
  "Requires requests for routes and lists to be signed by a user that the brokers know. It needs authenticationEnabled.":
    "要求获取路由和列表的请求由 Broker 已知的用户签名。它需要 authenticationEnabled。",
  "How often the NameServer looks for brokers whose registration has expired, and removes them from the routes.":
    "NameServer 多久查找一次注册已过期的 Broker，并把它们移出路由。",
  "A connection without traffic for this long is closed. 0 turns that off.":
    "连接这么久没有流量就会被关闭。0 表示不关闭。",
  "Shows a slave as a read-only master while its master is down. Only Apache's brokers with enableSlaveActingMaster use this.":
    "主节点不可用时，把一个从节点显示为只读的主节点。只有开启 enableSlaveActingMaster 的 Apache Broker 使用它。",
  "How long the NameServer remembers a replica group after its last broker has gone. During that time, an mqadmin command that changes the whole cluster reports the missing replica group and exits with an error. 0 turns this off.":
    "副本组的最后一个 Broker 消失后，NameServer 记住它多久。在此期间，更改整个集群的 mqadmin 命令会报告缺失的副本组并以错误退出。0 表示关闭。",
  "How long needWaitForService refuses requests for routes.":
    "needWaitForService 拒绝路由请求的时长。",
  "recallMessageEnable alone decides whether this broker accepts a recall":
    "该 Broker 是否接受撤回只由 recallMessageEnable 决定",
  "this broker finds a timed message to delete by its unique key alone":
    "该 Broker 只按唯一 Key 查找要删除的定时消息",
  "this broker has no RocksDB, and can't read what Apache's broker has stored there":
    "该 Broker 没有 RocksDB，无法读取 Apache 的 Broker 存在其中的数据",
  "this broker replicates by brokerRole, DLedger or controller mode only":
    "该 Broker 只通过 brokerRole、DLedger 或控制器模式复制",
  "a slave never takes over for its master here; use enableDLegerCommitLog for automatic failover":
    "这里的从节点从不接替主节点；自动故障转移请使用 enableDLegerCommitLog",
  "this broker also accepts stored messages that have no such checksum":
    "该 Broker 也接受没有这种校验和的已存储消息",
  "use messageIndexEnable to turn this broker's index off": "请用 messageIndexEnable 关闭索引",
  "this broker loads no Java plug-in, and has no tiered storage":
    "该 Broker 不加载 Java 插件，也没有分层存储",
  "this broker limits the use of the whole disk, not its share of it":
    "该 Broker 限制的是整块磁盘的使用率，而不是它所占的份额",
  "this server connects directly, not through a SOCKS proxy": "该服务器直接连接，不经过 SOCKS 代理",
  "this broker keeps its log in storePathCommitLog; `storectl import` converts a log of Apache's DLedger":
    "该 Broker 把日志保存在 storePathCommitLog；`storectl import` 可转换 Apache DLedger 的日志",
  "use recallMessageEnable to turn this broker's recall off": "请用 recallMessageEnable 关闭撤回",
  "this broker can't pause its timed messages": "该 Broker 不能暂停定时消息",
  "this NameServer does not ask another cluster for routes that it lacks":
    "该 NameServer 不会向其他集群查询它没有的路由",
};
