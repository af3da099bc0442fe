// The Chinese of findings, by the formats that findings.cc makes them of: see inWords in words.js.
// The sentences come first, then what stands in them. Of several that fit, the first counts.
export default {
  "Members disagree about {0}: {1} {2}, {3} {4}. Messages are skipped or stay unread.":
    "成员对 {0} 的订阅不一致：{1} {2}，{3} {4}。消息会被跳过或无人读取。",
  "Give all members the same subscriptions, or give each kind of member a group of its own.":
    "让所有成员使用相同的订阅，或为每类成员使用单独的消费组。",
  "{0} and {1} have the same client id {2}, so they read the same queues.":
    "{0} 与 {1} 的客户端 ID 都是 {2}，因此读取相同的队列。",
  "Give each an instance name of its own. A member that has just reconnected shows so for two minutes.":
    "为每个成员设置不同的实例名。刚重连的成员也会这样显示两分钟。",
  "Consumption is switched off on {0}.": "{0} 上的消费已关闭。",
  "Switch consumeEnable on in the group's settings.": "在消费组的设置中开启 consumeEnable。",
  "{0} may not be read on {1}.": "{0} 在 {1} 上不可读。",
  "{0} has {1} beyond its read queues on {2}.": "{0} 在 {2} 上有 {1}位于读队列之外。",
  "Raise its number of read queues until the group has consumed them.":
    "请调大读队列数，直到该组消费完这些消息。",
  "Give the topic the permission RW.": "将主题的权限设为 RW。",
  "Set brokerPermission to 6.": "将 brokerPermission 设为 6。",
  "No consumer is connected, with {0} waiting.": "没有消费者连接，{0}在等待。",
  "No consumer is connected.": "没有消费者连接。",
  "Start a consumer of this group, or delete the group if it is no longer used.":
    "启动该组的消费者；若不再使用，请删除该组。",
  "Its brokers have different settings: {0}.": "各 Broker 的设置不一致：{0}。",
  "Set them for the whole cluster, here or with mqadmin updateSubGroup -c.":
    "请在此处或用 mqadmin updateSubGroup -c 为整个集群设置。",
  "Set them for the whole cluster, here or with mqadmin updateTopic -c --keep.":
    "请在此处或用 mqadmin updateTopic -c --keep 为整个集群设置。",
  "{0} vanished {1} ago: each change of the whole cluster misses it, and fails.":
    "{0} 已消失 {1}：对整个集群的变更都会漏掉它并失败。",
  "Start it and repeat those changes. If it is gone for good, run mqadmin forgetBrokerGroup.":
    "请启动它并重做这些变更。若已永久下线，请运行 mqadmin forgetBrokerGroup。",
  "{0} and {1} differ in {2} of their users: {3}.": "{0} 与 {1} 有 {2} 个用户不一致：{3}。",
  "An admin sees which under Users, and can copy each from one broker to the others.":
    "管理员可在“用户”页查看，并复制到其他 Broker。",
  "No member reads {0}, with {1} waiting.": "没有成员读取 {0}，{1}在等待。",
  "All members must have the same subscriptions and the same allocation strategy, and reach this broker.":
    "所有成员的订阅和分配策略必须相同，并且都能连接该 Broker。",
  "{0} has stood at offset {1} for {2}: {3} does not get past that message.":
    "{0} 停在位点 {1} 已有 {2}：{3} 无法越过这条消息。",
  "{0} queues have stood for up to {1}, each at a message that its member does not get past.":
    "{0} 个队列已停滞，最长 {1}：每个队列都停在其成员无法越过的一条消息上。",
  "The group is orderly: a message on which the listener hangs or fails holds up all behind it. Look at the message, and at the member's threads and log. A reset of the offset is the last resort: the group never gets the messages that it skips.":
    "该组为顺序消费：监听器在一条消息上卡住或失败，其后的消息都会被阻塞。请查看该消息以及成员的线程和日志。重置位点是最后的手段：被跳过的消息该组将永远收不到。",
  "The listener does not finish the message. Look at it, and at the member's threads and log. A reset of the offset is the last resort: the group never gets the messages that it skips.":
    "监听器没有处理完这条消息。请查看该消息以及成员的线程和日志。重置位点是最后的手段：被跳过的消息该组将永远收不到。",
  "Catching up: consumes {0}, and is done in about {1}.": "正在追赶：{0}，预计还需 {1}。",
  "Wait, or add members to be done sooner.": "请等待，或增加成员以加快速度。",
  "Too slow: consumes {0}, and is {1} behind.": "消费太慢：{0}，落后 {1}。",
  "Add members, up to {0}, or make the listener faster.": "增加成员（最多 {0} 个），或加快监听器。",
  "Make the listener faster, or add queues: each has a member of its own already.":
    "加快监听器或增加队列：每个队列已有独立的成员。",
  "Add members, or make them faster.": "增加成员，或加快成员的处理。",
  "The group has not acknowledged {0}, the oldest for {1}.": "该组有 {0}未确认，最早的已有 {1}。",
  "A message that was handed out comes again when its invisible time is over. If the number stays, look at the members' logs.":
    "已投递的消息会在不可见时间结束后再次投递。若数量一直不变，请查看成员的日志。",
  "The listener fails: {0} % of the messages come again, the last one {1} ago.":
    "监听器失败：{0} % 的消息在重试，最近一次在 {1}前。",
  "A few messages come again, the last one {0} ago.": "少量消息在重试，最近一次在 {0}前。",
  "Look at the consumers' logs and at the messages of {0}.": "请查看消费者的日志和 {0} 中的消息。",
  "The group has dead-lettered {0}.": "该组有 {0}转入死信。",
  "Fix the cause, then resend or dismiss the dead letters.": "排除原因后重发或忽略死信。",
  "No member subscribes to {0} any more, with {1} unread.": "已没有成员订阅 {0}，还有 {1}未读。",
  "Subscribe again if they are needed. They don't count as lag.":
    "如有需要请重新订阅。它们不计入堆积。",
  "{0} expired before the group came to read.": "{0}在被该组读取之前已过期。",
  "Raise fileReservedTime, or consume sooner.": "调大 fileReservedTime，或更早消费。",
  "The disk of {0} is full: it refuses messages.": "{0} 的磁盘已满，拒绝接收消息。",
  "The disk of {0} is {1} % full: messages may be deleted before their time.":
    "{0} 的磁盘已用 {1} %：消息可能被提前删除。",
  "Make room, or lower fileReservedTime.": "释放空间，或调小 fileReservedTime。",
  "Parts of the log of {0} can't be read.": "{0} 的部分日志无法读取。",
  "The broker's own log names them. Replace the disk.":
    "Broker 的运行日志列出了具体位置。请更换磁盘。",
  "{0} has dropped {1} in the last {2} minutes: {3}.": "{0} 在最近 {2} 分钟内丢弃了 {1}：{3}。",
  "The broker's log has their topics and keys. Its page explains the reasons.":
    "Broker 的运行日志记录了它们的主题和 Key。其页面解释了各个原因。",
  "{0} refuses requests of clients: {1}.": "{0} 拒绝了客户端的请求：{1}。",
  "{0} refuses requests of this group: {1}.": "{0} 拒绝了该消费组的请求：{1}。",
  "Give the clients an access key and a secret key.": "请为客户端配置 AccessKey 和 SecretKey。",
  "The broker's log has the name. Create that user, or give the clients another.":
    "Broker 的运行日志记录了用户名。请创建该用户，或让客户端改用其他用户。",
  "Give the clients the present password. The broker's log has their addresses.":
    "请为客户端配置当前密码。Broker 的运行日志记录了它们的地址。",
  "Enable the user, or stop its clients.": "请启用该用户，或停止其客户端。",
  "The broker's log names the permission. Add it to the user's policy.":
    "Broker 的运行日志记录了缺少的权限。请将其加入该用户的策略。",
  "Raise pullRateLimits. More members do not help.": "请调高 pullRateLimits。增加成员没有帮助。",
  "The broker's log has their addresses, and the cause.": "Broker 的运行日志记录了地址和原因。",
  "{0} does not answer: its queues are shown as they were last.":
    "{0} 没有响应：其队列显示的是最后已知的状态。",
  "{0} does not reach {1}, which keeps the catalog: users, groups and topics can't be changed there.":
    "{0} 无法连接保管目录的 {1}：无法在那里更改用户、消费组和主题。",
  "Start that broker, or see moveCatalog of mqadmin.":
    "请启动该 Broker，或参见 mqadmin 的 moveCatalog。",
  "{0} has not joined the catalog, because its users or groups differ.":
    "{0} 尚未加入目录，因为其用户或消费组与目录不同。",
  "joinCatalog of mqadmin shows the differences.": "mqadmin 的 joinCatalog 会列出差异。",
  "See to that broker.": "请检查该 Broker。",
  "The proxy at {0} has not reported for {1}.": "Proxy {0} 已有 {1}没有上报。",
  "Look at its process, its log and the network. It is shown for an hour.":
    "请检查其进程、日志和网络。它会显示一小时。",
  "The proxy was stopped {0} ago.": "该 Proxy 已于 {0}前停止。",
  "The proxy was stopped {0} ago. No other proxy is up.":
    "该 Proxy 已于 {0}前停止。没有其他 Proxy 在运行。",
  "Start it if clients need it. It is shown for 15 minutes.":
    "如客户端需要，请启动它。它会显示 15 分钟。",
  "{0} of the proxy's {1} calls have failed in the last minute.":
    "最近一分钟，该 Proxy 的 {1} 次调用中有 {0} 次失败。",
  "Look at the brokers, and at whether the proxy reaches them.":
    "请检查各 Broker，以及该 Proxy 能否连接它们。",
  "The NameServer at {0} is down: {1}.": "NameServer {0} 不可用：{1}。",
  "Look at its process and the network, and at the Console's -n.":
    "请检查其进程、网络以及控制台的 -n 参数。",
  "{0} is down: {1}.": "{0} 不可用：{1}。",
  "Look at its process, its log and the network. If it is gone for good, forget it on its page.":
    "请检查其进程、日志和网络。如果它已永久下线，请在其页面上将它移除。",
  "No NameServer lists {0}: clients don't find it.":
    "{0} 未在任何 NameServer 注册：客户端找不到它。",
  "Check its namesrvAddr, and that it reaches them.": "请检查其 namesrvAddr 以及网络是否可达。",
  "{0} has no master that answers: nothing can be sent to it.":
    "{0} 没有可用的主节点：无法向它发送消息。",
  "Start the master or promote a slave. DLedger elects one while most members run.":
    "启动主节点或提升一个从节点。多数成员在运行时，DLedger 会自动选主。",
  "Producers are kept away from {0}.": "{0} 已禁止生产者写入。",
  "Make it writable again when its maintenance is over.": "维护结束后请恢复写入。",
  "{0} lacks these replicas: {1}.": "{0} 缺少这些副本：{1}。",
  "Start them. Remove one that is gone for good with dLegerPeers, cleanBrokerMetadata or retiredReplicaIds.":
    "请启动它们。永久下线的副本请用 dLegerPeers、cleanBrokerMetadata 或 retiredReplicaIds 移除。",
  "Replication waits at {0}: {1}.": "{0} 的复制正在等待：{1}。",
  "It goes on by itself when the cause is gone.": "原因消除后会自动继续。",
  "{0} is {1} MiB behind its master.": "{0} 落后主节点 {1} MiB。",
  "Look at the network between them, and at its disk.": "请检查两者之间的网络及其磁盘。",
  "{0} has {1} write queues and {2} read queues on {3}: what goes to the others is never consumed.":
    "{0} 在 {3} 上有 {1} 个写队列、{2} 个读队列：写入其余队列的消息永远不会被消费。",
  "Give it at least as many read queues.": "读队列数不应少于写队列数。",

  "does not subscribe to it": "未订阅",
  "they are not signed": "请求未签名",
  "their user does not exist": "用户不存在",
  "User:{0} signs with a wrong password": "用户 {0} 的密码错误",
  "User:{0} signs with its former password": "用户 {0} 仍在使用旧密码",
  "User:{0} is disabled": "用户 {0} 已停用",
  "User:{0} lacks a permission": "用户 {0} 缺少权限",
  "they exceed a rate limit": "超出了速率限制",
  "subscribes to {0}": "订阅了 {0}",
  "{0} messages a second while {1} arrive": "每秒消费 {0} 条，到达 {1} 条",
  "{0} (and {1} other queues)": "{0}（及另外 {1} 个队列）",
  "{0} (and 1 other queue)": "{0}（及另外 1 个队列）",
  "{0} messages": "{0} 条消息",
  "1 message": "1 条消息",
  "its member": "其成员",
  "no answer within 3 s": "3 秒内没有响应",
  "it has left the NameServers": "它已从 NameServer 消失",
  "nothing listens at its address": "该地址无人监听",
  "{0} at {1}": "{0}（{1}）",
  "{0} s": "{0} 秒",
  "{0} min": "{0} 分钟",
  "{0} h": "{0} 小时",
  "{0} days": "{0} 天",
};
