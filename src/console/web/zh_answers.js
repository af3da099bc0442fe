// The Chinese of errors and other sentences in the API's answers, by the formats that they are made
// of: see told in words.js. Of several that fit, the first counts. Findings are in zh_findings.js.
export default {
  "it could not be asked for its saved records": "无法查询其保存的记录",
  "another move is running": "另一次迁移正在进行",
  // Growing and shrinking
  "{0} lacks users of the other brokers": "{0} 缺少其他 Broker 上的用户",
  "Copy them there first.": "请先复制过去。",
  "{0} is being drained": "{0} 正在排空",
  "no replica group of {0} but {1} takes sends": "{0} 中只有 {1} 接收消息",
  "no other replica group can take the messages of topic {0}":
    "没有其他 Broker 能接收主题 {0} 的消息",
  "{0} has no master": "{0} 没有主节点",
  // The brokers' users
  "there is no user {0}": "用户 {0} 不存在",
  "Look for it in the list of users.": "请在用户列表中查找。",
  "{0} is the Console's own user": "{0} 是控制台自己的用户",
  "The change could lock the Console out. Make it with mqadmin.":
    "该修改可能使控制台无法访问。请用 mqadmin 修改。",
  "there is a user {0} already": "用户 {0} 已存在",
  "Change it, or copy it to the brokers that lack it.": "请修改它，或将它复制到缺少它的 Broker。",
  "password, type or enabled": "password、type 或 enabled",
  "{0} does not show a user {1}": "{0} 上未读到用户 {1}",
  "Copy from a broker that responds and has the user.": "请从有响应且有该用户的 Broker 复制。",
  "{0} does not show the password of {1}": "{0} 不提供 {1} 的密码",
  "A broker shows passwords only to a Super user, and only over TLS or loopback.":
    "Broker 只向 Super 用户提供密码，且仅限 TLS 或回环连接。",
  "its users can't be read": "无法读取它的用户",
  "{0} has a blank address": "{0} 含有空地址",
  "{0} has no {1} entry for {2}": "{0} 没有针对 {2} 的 {1} 条目",
  "Look for it on the user's page.": "请在该用户的页面中查找。",
  "a check takes one action, and one resource without *": "检查需要一个操作和一个不含 * 的资源",
  "Ask for Pub on Topic:orders, for example.": "例如检查 Topic:orders 上的 Pub。",
  "Apache's brokers have no check": "Apache 的 Broker 不支持此检查",

  // Access
  "this Console needs a login": "该控制台需要登录",
  "Log in.": "请登录。",
  "name or password is wrong": "用户名或密码错误",
  "Try again.": "请重试。",
  "Use the Console's ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.":
    "请使用控制台的 ROCKETMQ_ACCESS_KEY 和 ROCKETMQ_SECRET_KEY 登录。",
  "the token is wrong": "令牌错误",
  "It was printed at the first start. For a new one delete the file `token` and restart.":
    "令牌在首次启动时已打印。如需新令牌，请删除文件 `token` 并重启。",
  "too many logins wait to be verified": "等待验证的登录过多",
  "there have been too many wrong logins": "登录失败的次数过多",
  "Try again in a minute.": "请一分钟后重试。",
  "this Console has no login": "该控制台无需登录",
  "Just use it.": "直接使用即可。",
  "without a login the Console serves only this machine, as localhost or 127.0.0.1":
    "未启用登录时，控制台只能在本机通过 localhost 或 127.0.0.1 访问",
  "Behind a proxy, start it with --login or --users.":
    "在代理之后使用时，请加 --login 或 --users 启动。",
  "the request comes from a page of another site": "该请求来自其他站点的页面",
  "Open the Console itself. A proxy must pass Host or X-Forwarded-Host on.":
    "请直接打开控制台。代理必须转发 Host 或 X-Forwarded-Host。",
  "a change needs the header X-Requested-With": "修改操作需要请求头 X-Requested-With",
  "Add -H 'X-Requested-With: curl'.": "请加上 -H 'X-Requested-With: curl'。",
  "X-Requested-With is not the csrfToken of this session":
    "X-Requested-With 不是本会话的 csrfToken",
  "Load the page again.": "请重新加载页面。",
  "this Console changes nothing": "该控制台不允许修改",
  "It was started with --read-only.": "它以 --read-only 启动。",
  "{0} has the role {1}": "{0} 的角色是 {1}",
  "That needs the role {0}.": "该操作需要角色 {0}。",

  // Any call
  "the body is too large": "请求体过大",
  "the body is no JSON": "请求体不是 JSON",
  "a JSON object is expected": "应为 JSON 对象",
  "there is no field '{0}', only {1}": "没有字段“{0}”，只有 {1}",
  "too many requests wait for the cluster": "等待集群响应的请求过多",
  "Try again in some seconds.": "请几秒后重试。",
  "too many pages are open": "打开的页面过多",
  "Close some.": "请关闭一些页面。",
  "Correct it and try again.": "请更正后重试。",
  "It may have been deleted, or have expired.": "它可能已被删除或已过期。",
  "The log of that server may say more.": "该服务器的日志可能有更多信息。",
  "Check that this server runs and can be reached. A change may have been made all the same.":
    "请检查该服务器是否在运行且可以连接。修改仍有可能已经生效。",
  "this list can't be sorted by '{0}'": "该列表不能按“{0}”排序",
  "Sort by one of {0}.": "可排序的字段：{0}。",
  "there is no cluster {0}": "集群 {0} 不存在",
  "Choose one of those that the Console was started with.": "请选择控制台启动时配置的集群。",
  "no response within 3 s": "3 秒内没有响应",
  "no response in time": "响应超时",
  "nothing listens at its address": "该地址无人监听",
  "has not responded yet": "尚未响应",
  "does not respond": "没有响应",

  // Why a value is unknown
  "it does not respond": "它没有响应",
  "its changes can't be read": "无法读取它的变更记录",
  "its release does not list them": "它的版本不提供变更记录",
  "it has not responded twice yet": "它的响应还不足两次",
  "no master has counted its bytes": "没有主节点统计过它的字节数",
  "it has just started": "它刚刚启动",
  "it does not report": "它没有上报",
  "there is no proxy {0}": "Proxy {0} 不存在",
  "Look for it in the list of proxies.": "请在 Proxy 列表中查找。",
  "it has not reported it": "它没有提供该值",
  "this broker does not report it": "该 Broker 不提供该值",
  "only a master counts them": "只有主节点统计该值",
  "no broker has responded twice yet": "还没有 Broker 响应过两次",
  "no broker has reported it": "没有 Broker 提供该值",
  "no broker that responds has counted it twice": "还没有可用的 Broker 统计过两次",
  "a broker has not been asked for it yet": "尚未向某个 Broker 查询",
  "the broker has not been asked for it yet": "尚未向该 Broker 查询",
  "not read yet": "尚未读取",
  "the time of the oldest message has not been read yet": "尚未读取最早一条消息的时间",
  "this broker does not know the consumer group": "该 Broker 还不知道这个消费组",
  "members that pop own no queues": "POP 模式的成员不独占队列",
  "neither the broker nor the members have reported it": "Broker 和成员都没有提供该值",
  "members that broadcast keep their offsets themselves": "广播模式的成员自行保存位点",

  // Brokers and settings
  "no broker is known": "没有已知的 Broker",
  "Check that brokers run.": "请检查 Broker 是否在运行。",
  "Check that the NameServers respond and that brokers run.":
    "请检查 NameServer 是否响应、Broker 是否在运行。",
  "the cluster has no broker at {0}": "集群在 {0} 没有 Broker",
  "Take an address from the list of brokers.": "请使用 Broker 列表中的地址。",
  "the cluster has no broker {0}": "集群中没有 Broker {0}",
  "Take a name from the list of brokers.": "请使用 Broker 列表中的名称。",
  "the broker at {0} still responds": "{0} 的 Broker 仍有响应",
  "Stop it first.": "请先停止它。",
  "the master still expects the replica at {0}": "主节点仍在等待 {0} 的副本",
  "First add its id to retiredReplicaIds at the master, remove it from dLegerPeers at the leader, or run mqadmin cleanBrokerMetadata.":
    "请先在主节点的 retiredReplicaIds 中加入它的 ID，在主节点的 dLegerPeers 中删除它，或运行 mqadmin cleanBrokerMetadata。",
  "a NameServer lists the broker at {0}, or no NameServer responds":
    "{0} 的 Broker 仍在 NameServer 中注册，或者没有 NameServer 响应",
  "Stop the broker, and try again when the NameServers have dropped it.":
    "请停止该 Broker，等 NameServer 将它注销后重试。",
  "it has left the NameServers": "它已从 NameServer 消失",
  "{0} vanished {1} ago (last at {2}) and is left out. Start it and repeat this. If it is gone for good: mqadmin forgetBrokerGroup -c {3} -b {4}":
    "{0} 已消失 {1}（最后位于 {2}），未被变更。请启动它并重试。若已永久下线：mqadmin forgetBrokerGroup -c {3} -b {4}",
  "it has no master that responds": "它没有可用的主节点",
  "there is no configuration of {0}": "没有 {0} 的配置",
  "Take config/brokers or config/nameservers.": "请使用 config/brokers 或 config/nameservers。",
  "{0} is none of the cluster's {1}": "{0} 不在集群的 {1} 之中",
  "Take an address from the overview.": "请使用概览中的地址。",
  "it has no key '{0}'; nothing is changed": "它没有配置项“{0}”；未做任何修改",
  "the command line sets {0} again at the next start": "下次启动时命令行会再次设置 {0}",
  "this server neither checks values nor says when they take effect":
    "该服务器既不校验取值，也不说明何时生效",
  "{0} is set for one server at a time": "{0} 须逐台设置",
  "Choose one server. In the API, name its address in `servers`.":
    "请选择一台服务器。使用 API 时，请在 `servers` 中给出其地址。",
  "not changed": "未修改",
  "not between {0} and {1}": "不在 {0} 到 {1} 之间",
  "not one of {0}": "不是 {0} 之一",
  "not a whole number": "不是整数",
  "not a number with a point": "不是小数",
  "not true or false": "不是 true 或 false",
  "it must not be empty": "不能为空",
  "from the next start on": "下次启动后生效",
  "until the next start, since there is no file (-c) to store it in":
    "没有可保存它的文件（-c），只在下次启动前有效",
  "without effect": "不起作用",
  "until the next start, since {0} is read-only": "{0} 是只读文件，只在下次启动前有效",
  "{0} takes effect only at a start, and {1} is read-only": "{0} 只在启动时生效，而 {1} 是只读文件",
  "not written to a file, but it outlasts a restart in the store":
    "未写入文件，但已保存在存储中，重启后仍然有效",
  "not confirmed": "未确认",
  "only {0} is changed": "只修改了 {0}",
  "{0} can't keep a former password": "{0} 不支持保留旧密码",
  "Upgrade that broker, or change the password without keeping the former one.":
    "请升级该 Broker，或在不保留旧密码的情况下修改密码。",
  "'{0}' is no position in a log": "“{0}”不是日志中的位置",
  "Give a number of bytes.": "请给出字节数。",
  "verified and left out by the broker": "已由 Broker 校验并略去",
  "no readable record begins at {0}": "位置 {0} 不是可读记录的起点",
  "Take a position from a ConsumeQueue. Behind the last record of a file the log goes on with the next file.":
    "请使用 ConsumeQueue 中的位置。一个文件的最后一条记录之后，日志从下一个文件继续。",

  // Dangerous settings
  "From its next start its queues have another name. Ordered keys move to other queues, and it leaves its replicas.":
    "下次启动后其队列将改名。顺序消息的 Key 会落到其他队列，它也会脱离原有副本。",
  "From its next start it belongs to another cluster. Commands for this cluster no longer reach it.":
    "下次启动后它属于另一个集群，针对本集群的命令不再作用于它。",
  "From its next start it registers with this id. Two brokers with one name and one id displace each other.":
    "下次启动后它以此 ID 注册。名称和 ID 都相同的两个 Broker 会互相顶替。",
  "From its next start it has another address. Clients that can't reach that address lose this server.":
    "下次启动后它的地址将改变，无法访问新地址的客户端将连不上它。",
  "From its next start replication uses another address. It stops if that address is wrong.":
    "下次启动后复制将使用另一个地址。地址有误则复制中断。",
  "It registers with these NameServers only. Clients of the others no longer find it.":
    "它只向这些 NameServer 注册，其他 NameServer 的客户端将找不到它。",
  "From its next start it looks for its data there. The present data is not moved.":
    "下次启动后它到该位置查找数据。现有数据不会被移动。",
  "The files of its store have the present size. With another size the next start may refuse the store.":
    "现有存储文件是当前的大小。改变大小后，下次启动可能拒绝打开存储。",
  "From its next start it replicates in another mode, and no longer works with its present replicas.":
    "下次启动后它使用另一种复制模式，无法再与现有副本协作。",
  "From its next start, the other DLedger members no longer recognize it.":
    "下次启动后其 DLedger 组不再把它视为同一个成员。",
  "The members of the replica group change. A member that is left out is removed.":
    "DLedger 组的成员将改变，未列出的成员会被移除。",
  "Its next start opens a damaged store without the acknowledged messages that are missing.":
    "下次启动时它会打开损坏的存储，并放弃其中缺失的已确认消息。",
  "Messages older than this many hours will be deleted, unless they are kept as unread.":
    "超过该小时数的消息将被删除，因未读而保留的除外。",
  "Unread messages and dead letters will be deleted when they expire.":
    "未读的消息和死信将在过期时被删除。",
  "A nearly full disk will lose unread messages.": "磁盘将满时会丢失未读的消息。",
  "Once the disk is this full, consumed messages are deleted before their time.":
    "磁盘使用率达到该值后，已消费的消息会被提前删除。",
  "Once the disk is this full, all sends are refused.":
    "磁盘使用率达到该值后，所有发送都会被拒绝。",
  "Producers can no longer send to it, and consumers can no longer read from it.":
    "生产者不能再向它发送，消费者也不能再从它读取。",
  "Producers can no longer send to it.": "生产者不能再向它发送。",
  "Consumers can no longer read from it.": "消费者不能再从它读取。",
  "Sends are acknowledged before they are on disk. A power cut can lose them.":
    "消息落盘前就会被确认，断电可能丢失消息。",
  "Sends are acknowledged with fewer copies. A lost disk can lose them.":
    "确认发送所需的副本变少，磁盘损坏可能丢失消息。",
  "Sends to a SYNC_MASTER fail while fewer replicas than this are in sync.":
    "同步的副本少于该值时，向 SYNC_MASTER 的发送会失败。",
  "Larger messages are refused.": "更大的消息会被拒绝。",
  "Transactional messages are refused.": "事务消息会被拒绝。",
  "From its next start timed messages are refused, and those that wait are not delivered.":
    "下次启动后定时消息会被拒绝，等待中的也不再投递。",
  "It gets the change from the catalog when it is back.": "它恢复后会从目录获得该变更。",
  "It becomes the master and deposes the current one. Messages that only the current master has are lost.":
    "它将成为主节点并取代现有主节点。只有现有主节点才有的消息会丢失。",
  "Sends fail while too few slaves are in sync.": "同步的从节点不足时，发送会失败。",
  "It stops being the master. Nothing can be sent to its queues until a slave is promoted.":
    "它将不再是主节点。在提升一个从节点之前，无法向其队列发送消息。",

  // Topics and groups
  "there is no topic {0}": "主题 {0} 不存在",
  "Look for it in the list of topics.": "请在主题列表中查找。",
  "there is no consumer group {0}": "消费组 {0} 不存在",
  "Look for it in the list of consumer groups.": "请在消费组列表中查找。",
  "Check the name.": "请检查名称。",
  "topic {0} exists": "主题 {0} 已存在",
  "consumer group {0} exists": "消费组 {0} 已存在",
  "Change it, or take another name.": "请修改它，或换一个名称。",
  "The specified {0}: {1}, contains illegal characters, allowing only ^[%|a-zA-Z0-9_-]+$":
    "{0} 名称“{1}”含有非法字符，只允许 ^[%|a-zA-Z0-9_-]+$",
  "The specified topic: {0}, is longer than topic max length: {1}":
    "主题名称“{0}”超过了最大长度 {1}",
  "The specified group: {0}, is longer than group max length: {1}":
    "消费组名称“{0}”超过了最大长度 {1}",
  "{0} is a topic of the system": "{0} 是系统主题",
  "Brokers need it.": "Broker 需要它。",
  "{0} is a consumer group of the system": "{0} 是系统消费组",
  "Brokers and tools need it.": "Broker 和工具需要它。",
  "{0} is a member of {1}": "{0} 是 {1} 的成员",
  "Stop its consumers first. They would create it again, without its offsets.":
    "请先停止该组的消费者：否则它们会重新创建该组，而位点已丢失。",
  "consumer group {0} has no member {1}": "消费组 {0} 没有成员 {1}",
  "It must be running, and connected to a broker that responds.":
    "它必须在运行，并连接到可用的 Broker。",
  "consumer group {0} has not consumed any topic": "消费组 {0} 还没有消费过任何主题",
  "Name the topic.": "请指定主题。",
  "{0} has more than {1} queues": "{0} 的队列超过 {1} 个",
  "The consumer group's list of queues shows their owners.": "消费组的队列列表中有各队列的所有者。",
  "the consumer group has moved from {0} to {1} in {2}": "该组在 {2} 的位点已从 {0} 变为 {1}",
  "Nothing is changed. Make a new preview.": "未做任何修改。请重新预览。",
  "{0} of its queues are set": "已设置其中 {0} 个队列",

  // Messages
  "that is no place of a message": "这不是消息的位置",
  "Write BROKER/TOPIC/QUEUE/OFFSET.": "格式为 BROKER/TOPIC/QUEUE/OFFSET。",
  "{0} has no message {1}": "{0} 中没有消息 {1}",
  "It holds {0} to {1}.": "其中有 {0} 到 {1}。",
  "It is empty.": "它是空的。",
  "{0} does not have that topic.": "{0} 没有该主题。",
  "There may be more, because a broker returns only the newest 64 of a topic. Browse the topic with a filter.":
    "可能还有更多：Broker 只返回每个主题最新的 64 条。请用过滤条件浏览该主题。",
  "Only the {0} topics written to last were searched: name the topic.":
    "只搜索了最近写入的 {0} 个主题：请指定主题。",
  "Keys must match in full and in case. The message may have expired, or its broker may have messageIndexEnable=false.":
    "Key 必须完全匹配且区分大小写。消息可能已过期，或其 Broker 设置了 messageIndexEnable=false。",
  "Nothing has been stored since then.": "此后没有存储任何消息。",
  "{0} topics are too many": "{0} 个主题太多了",
  "Follow {0} at most.": "最多跟踪 {0} 个。",
  "{0} queues have messages, and {1} can be browsed at once: choose a broker or a queue":
    "{0} 个队列有消息，而一次只能浏览 {1} 个：请选择 Broker 或队列",
  "cursor is not the `next` of an earlier page": "cursor 不是之前某一页的 `next`",
  "tag and sql exclude each other": "tag 和 sql 不能同时使用",
  "{0} has no queue that can be written to": "{0} 没有可写的队列",
  "It needs the permission W on a writable master that responds.":
    "它需要在可用且可写的主节点上有 W 权限。",
  "after {0} messages": "发送 {0} 条消息之后",
  "this message is masked": "该消息已脱敏",
  "A copy in another topic would not be masked.": "其副本在其他主题中不会被脱敏。",
  "its body can't be decompressed": "消息体无法解压",
  "A copy would not be the same message.": "副本将与原消息不同。",
  "it is not among the dead letters of {0}": "它不是 {0} 的死信",
  "members that pop in order read no retry topic": "按顺序 POP 的成员不读取重试主题",
  "Apache's broker takes no resend for members that pop":
    "Apache 的 Broker 不支持向 POP 成员重新投递",
  "{0} also belongs to the consumer group {1}": "{0} 也属于消费者组 {1}",
  "Copy the messages to their topic.": "请将消息复制到其原主题。",
  "its copy is stored but may be lost ({0}), so it stays open":
    "副本已存储但可能丢失（{0}），因此仍为待处理",
  "not tried, since a broker does not respond": "有 Broker 没有响应，未尝试",
  "only a master of rocketmq-cpp reports which transactions are open":
    "只有 rocketmq-cpp 的主节点能列出未结束的事务",
  "Browse {0}.": "请浏览 {0}。",
  "this message can't be checked": "该消息不能回查",
  "Take one that was given up, or the half message of an open transaction on a broker of ours.":
    "请选择已放弃回查的消息，或 rocketmq-cpp 的 Broker 上未结束事务的半消息。",
  "this message waits for no timer": "该消息不是等待中的定时消息",
  "Take one of {0}.": "请选择 {0} 中的消息。",

  // The life of a message
  "Sent by {0}": "由 {0} 发送",
  "Stored in {0} at offset {1}": "存入 {0}，位点 {1}",
  "Stored, and held back until its transaction ends": "已存储，事务结束前暂不投递",
  "Stored, and held back until its time": "已存储，到期前暂不投递",
  "Committed, and put into {0} at offset {1}": "已提交，写入 {0}，位点 {1}",
  "Due, and put into {0} at offset {1}": "已到期，写入 {0}，位点 {1}",
  "The producer says {0}, asked by the broker": "Broker 回查，生产者答复 {0}",
  "The producer says {0}": "生产者告知 {0}",
  "Recalled by its producer": "已被生产者撤回",
  "Handed to the listener, which has not returned, on {0}": "已交给 {0} 上的监听器，尚未返回",
  "Handed out, with no trace of an ack, on {0}": "已投递给 {0}，没有确认的轨迹",
  "Consumed on {0}": "在 {0} 上消费成功",
  "The listener failed on {0}": "{0} 上的监听器失败",
  "Sent back, and waits for retry {0}": "已退回，等待第 {0} 次重试",
  "Redelivered: retry {0}": "再次投递：第 {0} 次重试",
  "Dead-lettered": "已放弃，转入死信",
  "{0} is only for dead letters": "{0} 仅用于死信",
  "done, but the marks are not stored": "已完成，但标记未能保存",
  "the Console keeps too many separate marks": "控制台保存的零散标记过多",
  "Reopen some dead letters, or wait until they expire.": "请重新打开一些死信，或等待它们过期。",
  "Resent from the dead letters": "从死信重发",
  "The message is no longer in its topic.": "该消息已不在其主题中。",
  "It is among the consumer group's dead letters.": "它在该组的死信中。",
  "It waits for retry {0}.": "它在等待第 {0} 次重试。",
  "Recalled before it was due": "到期前已被撤回",
  "Given up, since no producer ended its transaction": "没有生产者结束其事务，已放弃",
  "Committed, and held back until its time": "已提交，到期前暂不投递",
  "Its transaction is open: no producer has committed it or rolled it back.":
    "其事务尚未结束：还没有生产者提交或回滚。",
  "Its transaction was committed.": "其事务已提交。",
  "Its transaction was rolled back. No consumer gets it.": "其事务已回滚，消费者不会收到它。",
  "No producer has ended its transaction, so the broker set it aside in TRANS_CHECK_MAX_TIME_TOPIC. By default it is still checked.":
    "没有生产者结束其事务，Broker 已将它移入 TRANS_CHECK_MAX_TIME_TOPIC。默认仍会继续回查。",
  "The broker does not tell whether its transaction is open.":
    "无法从 Broker 得知其事务是否已结束。",
  "Its transaction has ended, but the broker's index does not tell how.":
    "其事务已结束，但无法从 Broker 的索引得知结果。",
  "It fell due, and the broker put it into its topic.": "它已到期，Broker 已将其写入主题。",
  "It was recalled. No consumer gets it.": "它已被撤回，消费者不会收到它。",
  "It is overdue, and no copy of it is found in its topic.":
    "它已过到期时间，但主题中找不到它的副本。",
  "The broker holds it back until it is due.": "Broker 在到期前暂不投递它。",
  'The subscription "{0}" leaves it out.': "订阅“{0}”将它过滤掉了。",
  "Not known": "未知",
  "The consumer group has no offset in its queue.": "该组在其队列中没有位点。",
  "The consumer group's offset {0} is past its last retry.":
    "该组的位点 {0} 已越过它的最后一次重试。",
  "The consumer group's offset {0} is past it.": "该组的位点 {0} 已越过它。",
  "It is number {0} of those that wait in its queue.": "它在队列的等待消息中排第 {0} 位。",
  "It was handed out, and is not acknowledged.": "它已被投递，尚未确认。",
  "It was handed out, and may be acknowledged. An earlier one is not.":
    "它已被投递，可能已确认；更早的一条消息尚未确认。",
  "Its broker does not respond.": "它所在的 Broker 没有响应。",
  "No broker has the trace topic.": "没有 Broker 有轨迹主题。",
  "Set traceTopicEnable=true on a broker.": "请在某个 Broker 上设置 traceTopicEnable=true。",
  "The broker has traceOn=false.": "该 Broker 设置了 traceOn=false。",
  "Set traceOn=true on the brokers.": "请在 Broker 上设置 traceOn=true。",
  "No client has written a trace of it.": "没有客户端记录它的轨迹。",
  "Switch tracing on in its producer and consumers: enableMsgTrace in Java, trace_topic in C++.":
    "请在生产者和消费者中开启轨迹：Java 用 enableMsgTrace，C++ 用 trace_topic。",

  // Filters
  "no member of {0} subscribes to {1} now": "{0} 目前没有成员订阅 {1}",
  "Brokers know subscriptions only while members run. Give the expression itself.":
    "Broker 只在成员运行时知道订阅。请直接给出表达式。",
  "The SQL filter matches these values.": "对这些值，条件成立。",
  "The SQL filter does not match these values.": "对这些值，条件不成立。",
  "The SQL filter does not match these values. The message has no {0}, and no comparison with a missing property is true.":
    "对这些值，条件不成立。消息没有属性 {0}，与缺失属性的比较都不成立。",
  "The expression matches its tag.": "表达式包含它的 Tag。",
  "Its tag is none of those named. Tags must match in full and in case.":
    "它的 Tag 不在所列之中。Tag 必须完全匹配且区分大小写。",
  "It has no tag, and only * matches such a message.": "它没有 Tag，只有 * 能匹配这样的消息。",
  "no tag in subscription '{0}'": "订阅“{0}”中没有 Tag",
  "at character {0}": "第 {0} 个字符处",
  "the SQL filter is empty": "条件为空",
  "the SQL filter is too deep": "条件嵌套过深",
  "the SQL filter ends where a property, a number or a text is missing":
    "条件不完整，缺少属性、数字或文本",
  "the SQL filter ends where {0} is missing": "条件不完整，缺少 {0}",
  "expected a property, a number or a text, not '{0}'": "应为属性、数字或文本，而不是“{0}”",
  "expected {0}, not '{1}'": "应为 {0}，而不是“{1}”",
  "'{0}' does not belong here": "“{0}”不应出现在这里",
  "'{0}' means nothing here": "“{0}”在这里没有意义",
  "a text without its closing quote": "文本缺少结束引号",
  "this is neither true nor false": "这不是一个真假值",
  "nothing equals NULL: write IS NULL or IS NOT NULL":
    "不能用等号比较 NULL：请写 IS NULL 或 IS NOT NULL",
  "only numbers and properties are greater or less than others": "只有数字和属性可以比较大小",

  // Alerts
  "{0} is {1}, above {2}.": "{0} 为 {1}，超过 {2}。",
  "there is no rule {0}": "规则 {0} 不存在",
  "Look for it among the alerts.": "请在告警页面中查找。",
  "there are 100 rules": "规则已达 100 条",
  "Delete one.": "请先删除一条。",
  "The Console's --data must be writable.": "控制台的 --data 目录必须可写。",
  "it responded with {0}": "它返回了 {0}",

  // Recordings
  "a recording has neither messages nor settings, and can't be changed":
    "录制中没有消息和配置，也不能修改",
  "A recording has brokers, topics, consumer groups and their charts.":
    "其中有 Broker、主题、消费组及其图表。",
  "this is no recording": "这不是录制",
  "See mqconsole --recording.": "请参阅 mqconsole --recording。",
  "{0} has states alone": "{0} 只包含状态",
  "Write it again with `rmq-sim recording`.": "请用 `rmq-sim recording` 重新生成。",
  "the run has no broker {0}": "该次运行中没有 Broker {0}",
  "Name one of its lanes.": "请指定其中一条泳道。",
  "{0} runs are open": "已打开 {0} 次运行",
  "Start the Console again; the forks stay as files.": "请重启控制台；分叉仍保留为文件。",
  "another fork is being made": "正在生成另一个分叉",
  "Choose a moment of the fault phase at which that broker runs, or try the command.":
    "请选择故障期间该 Broker 仍在运行的时刻，或直接运行命令。",
  "this Console has no simulator": "该控制台没有模拟器",
  "Start it with --recording FILE --simulator rmq-sim.":
    "请用 --recording FILE --simulator rmq-sim 启动。",

  // What is wrong with a field, behind its name
  "{0} is missing": "缺少 {0}",
  "{0} is needed": "需要 {0}",
  "{0} is too long": "{0} 过长",
  "{0} is '{1}', and must be one of {2}": "{0} 为“{1}”，必须是 {2} 之一",
  "{0} is '{1}', and must be a whole number from {2} to {3}":
    "{0} 为“{1}”，必须是 {2} 到 {3} 之间的整数",
  "{0} must be a single value": "{0} 必须是单个值",
  "{0} must be a list of 1 to {1} items": "{0} 必须是含 1 到 {1} 项的列表",
  "{0} must be a list of texts": "{0} 必须是文本列表",
  "{0} must be an object": "{0} 必须是对象",
  "{0} must be a time": "{0} 必须是时间",
  "{0} must be newest, oldest or a time": "{0} 必须是 newest、oldest 或时间",
  "{0} must be earliest, latest or a time": "{0} 必须是 earliest、latest 或时间",
  "{0} must be ms, from 1 to a year": "{0} 必须是毫秒数，从 1 到一年",
  "{0} must be a name, or the begin of names with * behind it":
    "{0} 必须是名称，或以 * 结尾的名称前缀",
  "{0} must name a key": "{0} 必须指定配置项",
  "{0} needs its real value": "{0} 需要真实的值",
  "{0} needs a queue": "{0} 需要同时指定队列",
  "it lacks this consumer group": "它没有该消费组",
  "{0} is no read queue": "{0} 不是读队列",
  "{0} is named twice": "{0} 出现了两次",
  "offset {0} is outside {1}, which goes from {2} to {3}": "位点 {0} 超出 {1} 的范围 {2} 到 {3}",
  "{0} has nothing with the id {1}": "{0} 没有 ID 为 {1} 的条目",
  "it has been given up already": "它已被放弃",
  "its recovery has begun already": "它的恢复已开始",
  "it has been recovered already": "它已被恢复",
  "Nothing is changed.": "未做任何更改。",
  "its master has not taken the change": "其主节点未接受该更改",
  "It gets the change from its master when it is back.": "它恢复后会从主节点获得该更改。",
  "a disk is never more than 100 % full": "磁盘使用率不会超过 100 %",
  "there is a rule {0} already": "规则 {0} 已存在",
  "Choose another name, or edit that rule.": "请换个名称，或编辑该规则。",
  "no topic or consumer group can have the name '{0}'": "主题或消费组不能命名为“{0}”",
  "{0} cannot be . or ..": "{0} 不能是 . 或 ..",
};
