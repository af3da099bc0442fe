// The Chinese of findings, by the formats that the server makes them of: see inWords in words.js.
// The sentences come first, then what stands in them. Of several that fit, the first counts.
export default {
  "Members disagree about {0}: {1}, but {2}. Messages are skipped or stay unread.":
    "成员对 {0} 的订阅不一致：{1}，而 {2}。消息会被跳过或无人读取。",
  "Members disagree about {0}: {1}, but {2}. Each message goes to a member that selects it.":
    "成员对 {0} 的订阅不一致：{1}，而 {2}。每条消息都会投递给订阅它的成员。",
  "Members disagree about {0}: {1}, but {2}. The consumer group has {3} waiting for another member.":
    "成员对 {0} 的订阅不一致：{1}，而 {2}。有 {3}在等待其他成员。",
  "Members disagree about {0}: {1}, but {2}. To keep the order, the consumer group waits for another member in {3}.":
    "成员对 {0} 的订阅不一致：{1}，而 {2}。为保持顺序，有 {3}在等待其他成员。",
  "{0} lacks the learners {1}, which lag by up to {2}.": "{0} 缺少学习者 {1}，最多落后 {2}。",
  "The home does not wait for them. Check them and the link to their site.":
    "主站点不等待它们。请检查它们及站点间的网络。",
  "The site {0} lags {1} behind {2}.": "站点 {0} 落后 {2} {1}。",
  "A takeover would lose that much. Check the link to that site.":
    "接管会丢失这段时间的消息。请检查站点间的网络。",
  "Start the site {0}. If it is lost, order a takeover on the Sites page.":
    "请启动站点 {0}。若它已丢失，请在“站点”页接管。",
  "This is normal during a rolling deployment.": "这在滚动发布期间是正常的。",
  "Finish the deployment or roll it back. Messages that wait too long are dropped or become dead letters.":
    "请完成或回滚发布。等待过久的消息会被丢弃或成为死信。",
  "Give all members the same subscriptions, or use a separate consumer group for each kind of member.":
    "让所有成员使用相同的订阅，或为每类成员使用单独的消费组。",
  "{0} and {1} have the same client id {2}, so they read the same queues.":
    "{0} 与 {1} 的客户端 ID 都是 {2}，因此读取相同的队列。",
  "Give each member its own instance name. A member that has just reconnected also appears twice, for two minutes.":
    "为每个成员设置不同的实例名。刚重连的成员也会这样显示两分钟。",
  "Consumption is switched off on {0}.": "{0} 上的消费已关闭。",
  "Switch consumeEnable on in the consumer group's settings.":
    "在消费组的设置中开启 consumeEnable。",
  "{0} may not be read on {1}.": "{0} 在 {1} 上不可读。",
  "{0} has {1} beyond its read queues on {2}.": "{0} 在 {2} 上有 {1}位于读队列之外。",
  "Raise its number of read queues until those messages are consumed.":
    "请调大读队列数，直到该组消费完这些消息。",
  "Give the topic the permission RW.": "将主题的权限设为 RW。",
  "Set brokerPermission to 6.": "将 brokerPermission 设为 6。",
  "No consumer is connected, with {0} waiting.": "没有消费者连接，{0}在等待。",
  "No consumer is connected.": "没有消费者连接。",
  "Start a consumer, or delete this consumer group if it is no longer used.":
    "启动该组的消费者；若不再使用，请删除该组。",
  "Its brokers have different settings: {0}.": "各 Broker 的设置不一致：{0}。",
  "Set them for the whole cluster, here or with mqadmin updateSubGroup -c.":
    "请在此处或用 mqadmin updateSubGroup -c 为整个集群设置。",
  "Set them for the whole cluster, here or with mqadmin updateTopic -c --keep.":
    "请在此处或用 mqadmin updateTopic -c --keep 为整个集群设置。",
  "{0} vanished {1} ago. Each change of the whole cluster fails for it.":
    "{0} 已消失 {1}：对整个集群的变更都会漏掉它并失败。",
  "Start it and repeat those changes. If it is gone for good, run mqadmin forgetBrokerGroup.":
    "请启动它并重做这些变更。若已永久下线，请运行 mqadmin forgetBrokerGroup。",
  "{0} and {1} differ in {2} of their users: {3}.": "{0} 与 {1} 有 {2} 个用户不一致：{3}。",
  "An admin can see these users under Users, and copy each from one broker to the others.":
    "管理员可在“用户”页查看，并复制到其他 Broker。",
  "No member reads {0}, with {1} waiting.": "没有成员读取 {0}，{1}在等待。",
  "All members must subscribe to the same topics, have the same allocation strategy, and reach this broker.":
    "所有成员订阅的主题和分配策略必须相同，并且都能连接该 Broker。",
  "{0} has stood at offset {1} for {2}: {3} does not get past that message.":
    "{0} 停在位点 {1} 已有 {2}：{3} 无法越过这条消息。",
  "{0} queues have stood for up to {1}, each at a message that its member does not get past.":
    "{0} 个队列已停滞，最长 {1}：每个队列都停在其成员无法越过的一条消息上。",
  "This consumer group is orderly, so a message on which the listener hangs or fails blocks all later ones. Look at the message, and at the member's threads and log. Reset the offset only as a last resort, because skipped messages are never delivered.":
    "该组为顺序消费：监听器在一条消息上卡住或失败，其后的消息都会被阻塞。请查看该消息以及成员的线程和日志。重置位点是最后的手段：被跳过的消息该组将永远收不到。",
  "The listener does not finish the message. Look at the message, and at the member's threads and log. Reset the offset only as a last resort, because skipped messages are never delivered.":
    "监听器没有处理完这条消息。请查看该消息以及成员的线程和日志。重置位点是最后的手段：被跳过的消息该组将永远收不到。",
  "Catching up: consumes {0}, and is done in about {1}.": "正在追赶：{0}，预计还需 {1}。",
  "Wait, or add members to be done sooner.": "请等待，或增加成员以加快速度。",
  "Too slow: consumes {0}, and is {1} behind.": "消费太慢：{0}，落后 {1}。",
  "Add members, up to {0}, or make the listener faster.": "增加成员（最多 {0} 个），或加快监听器。",
  "Make the listener faster, or add queues. Each queue already has its own member.":
    "加快监听器或增加队列：每个队列已有独立的成员。",
  "Add members, or make them faster.": "增加成员，或加快成员的处理。",
  "The consumers have not acknowledged {0}. The oldest has waited for {1}.":
    "该组有 {0}未确认，最早的已有 {1}。",
  "A message is delivered again when its invisible time ends. If the number does not fall, look at the members' logs.":
    "已投递的消息会在不可见时间结束后再次投递。若数量一直不变，请查看成员的日志。",
  "The listener fails: {0} % of the messages are retried, the last one {1} ago.":
    "监听器失败：{0} % 的消息在重试，最近一次在 {1}前。",
  "A few messages were retried, the last one {0} ago.": "少量消息在重试，最近一次在 {0}前。",
  "Look at the consumers' logs and at the messages of {0}.": "请查看消费者的日志和 {0} 中的消息。",
  "This consumer group has dead-lettered {0}.": "该组有 {0}转入死信。",
  "Fix the cause, then resend or dismiss the dead letters.": "排除原因后重发或忽略死信。",
  "No member subscribes to {0} any more, with {1} unread.": "已没有成员订阅 {0}，还有 {1}未读。",
  "Subscribe again if those messages are needed. They are not counted as lag.":
    "如有需要请重新订阅。它们不计入堆积。",
  "{0} expired before being consumed.": "{0}在被该组读取之前已过期。",
  "Raise fileReservedTime, or consume sooner.": "调大 fileReservedTime，或更早消费。",
  "The disk of {0} is full: it refuses messages.": "{0} 的磁盘已满，拒绝接收消息。",
  "The disk of {0} is {1} % full: messages may be deleted before their time.":
    "{0} 的磁盘已用 {1} %：消息可能被提前删除。",
  "Their disks are full. Their own pages say what to do.": "它们的磁盘已满。处理办法见各自的页面。",
  "Free disk space, or lower fileReservedTime.": "释放空间，或调小 fileReservedTime。",
  "Parts of the commit log of {0} can't be read.": "{0} 的部分日志无法读取。",
  "The broker logs which byte ranges are corrupt. Replace the disk.":
    "Broker 的运行日志列出了具体位置。请更换磁盘。",
  "{0} has dropped {1} in the last {2} minutes: {3}.": "{0} 在最近 {2} 分钟内丢弃了 {1}：{3}。",
  "The broker's log has their topics and keys. Its page explains the reasons.":
    "Broker 的运行日志记录了它们的主题和 Key。其页面解释了各个原因。",
  "{0} refuses requests of clients: {1}.": "{0} 拒绝了客户端的请求：{1}。",
  "{0} refuses requests of this consumer group: {1}.": "{0} 拒绝了该消费组的请求：{1}。",
  "Give the clients an access key and a secret key.": "请为客户端配置 AccessKey 和 SecretKey。",
  "The broker's log has the name. Create that user, or give the clients another.":
    "Broker 的运行日志记录了用户名。请创建该用户，或让客户端改用其他用户。",
  "Give the clients the current password. The broker's log has their addresses.":
    "请为客户端配置当前密码。Broker 的运行日志记录了它们的地址。",
  "Enable the user, or stop its clients.": "请启用该用户，或停止其客户端。",
  "The broker's log names the permission. Add it to the user's policy.":
    "Broker 的运行日志记录了缺少的权限。请将其加入该用户的策略。",
  "they exceed a limit of stored bytes": "它们超出了存储字节数限额",
  "The broker's Disk tab shows who has reached a limit. Raise storedByteLimits, or wait for the retention time.":
    "Broker 的“磁盘”页显示谁已达到限额。请调高 storedByteLimits，或等待保留时间过去。",
  "Raise pullRateLimits. More members do not help.": "请调高 pullRateLimits。增加成员没有帮助。",
  "The broker's log has their addresses, and the cause.": "Broker 的运行日志记录了地址和原因。",
  "{0} does not respond, so its queues are shown as last seen.":
    "{0} 没有响应：其队列显示的是最后已知的状态。",
  "{0} can't reach the catalog leader {1}, so it refuses changes of users, consumer groups and topics.":
    "{0} 无法连接保管目录的 {1}：无法在那里更改用户、消费组和主题。",
  "Start that replica group. If it is gone for good, use mqadmin moveCatalog.":
    "请启动该 Broker，或参见 mqadmin 的 moveCatalog。",
  "{0} has not joined the catalog, because its users or consumer groups differ.":
    "{0} 尚未加入目录，因为其用户或消费组与目录不同。",
  "mqadmin joinCatalog shows the differences.": "mqadmin 的 joinCatalog 会列出差异。",
  "The overview shows what is wrong with that broker.": "概览页显示了该 Broker 的问题。",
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
  "Check that the brokers are up and that the proxy can reach them.":
    "请检查各 Broker，以及该 Proxy 能否连接它们。",
  "The NameServer at {0} is down: {1}.": "NameServer {0} 不可用：{1}。",
  "Look at its process and the network, and check the Console's flag -n.":
    "请检查其进程、网络以及控制台的 -n 参数。",
  "{0} is down: {1}.": "{0} 不可用：{1}。",
  "Look at its process, its log and the network. If it is gone for good, forget it on its page.":
    "请检查其进程、日志和网络。如果它已永久下线，请在其页面上将它移除。",
  "No NameServer lists {0}, so clients can't find it.":
    "{0} 未在任何 NameServer 注册：客户端找不到它。",
  "Check its namesrvAddr, and that it can reach the NameServers.":
    "请检查其 namesrvAddr 以及网络是否可达。",
  "{0} has no master, so it accepts no messages.": "{0} 没有可用的主节点：无法向它发送消息。",
  "Writes are switched off at {0}.": "{0} 已禁止生产者写入。",
  "Make it writable again when its maintenance is over.": "维护结束后请恢复写入。",
  "{0} lacks the replicas with these ids: {1}.": "{0} 缺少这些副本：{1}。",
  "Replication waits at {0}: {1}.": "{0} 的复制正在等待：{1}。",
  "The broker continues by itself when the cause is removed.": "原因消除后会自动继续。",
  "{0} has acknowledged messages that wait to be recovered: {1}.":
    "{0} 有已确认的消息等待恢复：{1}。",
  "Recover them or give them up before they expire, on the Recover page or with mqadmin recoverMessages.":
    "请在过期前于恢复页面或用 mqadmin recoverMessages 恢复或放弃。",
  "The members of {0} are in conflict: {1}.": "{0} 的成员存在冲突：{1}。",
  "Give each member its own identity, and all members the same settings.":
    "请让各成员身份唯一、设置一致。",
  "{0} is {1} MiB behind its master.": "{0} 落后主节点 {1} MiB。",
  "Look at the network between the two brokers, and at the replica's disk.":
    "请检查两者之间的网络及其磁盘。",
  "{0} has {1} write queues and {2} read queues on {3}, so messages in the extra queues are never consumed.":
    "{0} 在 {3} 上有 {1} 个写队列、{2} 个读队列：写入其余队列的消息永远不会被消费。",
  "Give the topic at least as many read queues as write queues.": "读队列数不应少于写队列数。",
  "{0} of {1} servers are down. No server responds on these hosts: {2}.":
    "{1} 个服务中有 {0} 个不可用。这些主机上没有任何服务响应：{2}。",
  "{0} of {1} servers are down.": "{1} 个服务中有 {0} 个不可用。",
  "Check first what these hosts share, such as a site, a rack or a network.":
    "请先检查这些主机共用的机房、机架或网络。",
  "Other servers on their hosts respond, so look at these processes and their logs.":
    "同一主机上的其他服务仍有响应，请检查这些进程及其日志。",
  "No broker reaches the controller at {0}: {1}.": "没有 Broker 能连接 Controller {0}：{1}。",
  "Look at its process, its log and the network.": "请检查其进程、日志和网络。",
  "Only {0} of {1} controllers can be reached, so no failover is possible for {2}.":
    "{1} 个 Controller 中只有 {0} 个可连接，{2} 无法进行故障切换。",
  "Start the controllers that are down. Do not stop a broker until then, because its replica group would refuse all sends.":
    "请启动不可用的 Controller。在此之前不要停止 Broker，否则其副本组会拒绝所有发送。",
  "{0} reaches only {1} of {2} controllers that know its in-sync set, which is no majority.":
    "{0} 只能连接 {2} 个 Controller 中保存了其同步副本集的 {1} 个，不足多数。",
  "Check the network between this broker and the controllers. Its page shows the state of each.":
    "请检查该 Broker 与 Controller 之间的网络。其页面显示了各 Controller 的状态。",
  "{0} runs, but does not serve yet: {1}.": "{0} 正在运行，但尚未提供服务：{1}。",
  "Start the members that are down. DLedger elects a leader when a majority of its members run and reach each other.":
    "请启动不可用的成员。多数成员在运行且互相连通时，DLedger 会自动选主。",
  "Start the controllers that are down. An election needs a majority of them.":
    "请启动不可用的 Controller。选主需要多数 Controller。",
  "Start the members that are down, and check the controllers. They elect only a member that was in sync. mqadmin getSyncStateSet shows which those are.":
    "请启动不可用的成员，并检查 Controller。只有同步副本能当选，mqadmin getSyncStateSet 会列出它们。",
  "A member runs, but does not serve yet. Its own finding says what it waits for.":
    "有成员正在运行但尚未提供服务。它自己的提示说明了在等待什么。",
  "Start the master.": "请启动主节点。",
  "Start the master. If it will be down for long, promote a slave on that slave's page.":
    "请启动主节点。若它将长时间停机，请在从节点的页面上将其提升为主节点。",
  "Start them. If one is gone for good, remove it from dLegerPeers at the leader.":
    "请启动它们。永久下线的副本请在 Leader 的 dLegerPeers 中移除。",
  "Start them. If one is gone for good, remove it with mqadmin cleanBrokerMetadata.":
    "请启动它们。永久下线的副本请用 mqadmin cleanBrokerMetadata 移除。",
  "Start them. If one is gone for good, add its id to retiredReplicaIds at the master.":
    "请启动它们。永久下线的副本请将其 ID 加入主节点的 retiredReplicaIds。",
  "{0} has no master, so consumption there may pause.": "{0} 没有主节点，其上的消费可能暂停。",
  "{0} has just failed over or restarted, so consumers may still be reconnecting.":
    "{0} 刚完成故障切换或重启，消费者可能仍在重连。",
  "Clients find the new master by themselves, usually within a minute.":
    "客户端会自动找到新的主节点，通常不超过一分钟。",
  "Check that the only consumer can reach this broker, and look at its log and its allocation strategy.":
    "请确认唯一的消费者能连接该 Broker，并查看其日志和分配策略。",
  "{0} vanished {1} ago. The catalog keeps changes for it until it is back.":
    "{0} 已消失 {1}。目录会为它保留变更，直到它恢复。",
  "Start it. If it is gone for good, run mqadmin forgetBrokerGroup.":
    "请启动它。若已永久下线，请运行 mqadmin forgetBrokerGroup。",

  "{0} does not subscribe to it": "{0} 未订阅",
  "they are not signed": "请求未签名",
  "their user does not exist": "用户不存在",
  "User:{0} signs with a wrong password": "用户 {0} 的密码错误",
  "User:{0} signs with its former password": "用户 {0} 仍在使用旧密码",
  "User:{0} is disabled": "用户 {0} 已停用",
  "User:{0} lacks a permission": "用户 {0} 缺少权限",
  "they exceed a rate limit": "超出了速率限制",
  '{0} subscribes to "{1}"': "{0} 订阅了“{1}”",
  'a former member subscribed to "{0}"': "已离开的成员订阅过“{0}”",
  "{0} messages a second while {1} arrive": "每秒消费 {0} 条，到达 {1} 条",
  "{0} (and {1} other queues)": "{0}（及另外 {1} 个队列）",
  "{0} (and 1 other queue)": "{0}（及另外 1 个队列）",
  "{0} messages": "{0} 条消息",
  "1 message": "1 条消息",
  "{0} queues": "{0} 个队列",
  "1 queue": "1 个队列",
  "its member": "其成员",
  "no response within 3 s": "3 秒内没有响应",
  "it has left the NameServers": "它已从 NameServer 消失",
  "nothing listens at its address": "该地址无人监听",
  "{0} at {1}": "{0}（{1}）",
  "{0} s": "{0} 秒",
  "{0} min": "{0} 分钟",
  "{0} h": "{0} 小时",
  "{0} days": "{0} 天",
  "{0} runs, but refuses the Console: {1}.": "{0} 在运行，但拒绝控制台：{1}。",
  "Start the Console with a user that the servers accept, in ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.":
    "请在 ROCKETMQ_ACCESS_KEY 和 ROCKETMQ_SECRET_KEY 中设置服务器接受的用户。",
  "the member at {0} has cut acknowledged records from its log, and has saved them. List them with mqadmin listRecoverable, and deliver or discard them with mqadmin recoverMessages":
    "成员 {0} 从日志中截去了已确认的记录，并已保存",
};
