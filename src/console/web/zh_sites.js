// The Chinese texts of pages/sites.js that zh.js lacks. They are loaded with it.
export default {
  'A number with "about" is an estimate. It assumes that the home has gone on at its last rate.':
    "带“约”的数字是估计值，假定主站点一直按最后的速率接收消息。",
  "A switch needs all replica groups, and one is blocked.": "切换需要所有副本组，但有副本组受阻。",
  "Already there": "已在该站点",
  "Asking all members…": "正在查询所有成员…",
  Blocked: "受阻",
  Follows: "跟随中",
  Generation: "代次",
  Home: "主站点",
  "Lag of {0}": "{0} 的延迟",
  Leads: "主节点",
  "Lost messages": "丢失的消息",
  "Lost seconds": "丢失的秒数",
  "Messages that only the home has are missing until it returns and you recover them.":
    "仅存于主站点的消息将缺失，直到它恢复且你找回这些消息。",
  "No broker has a site. The setting zone gives it one.":
    "没有 Broker 设置了站点。请用配置项 zone 设置。",
  "No message is lost, and clients keep running.": "不会丢失消息，客户端继续运行。",
  Plan: "计划",
  "Replica group": "副本组",
  Site: "站点",
  Step: "步骤",
  "Still leads an earlier generation": "仍是旧代次的主节点",
  Switch: "切换",
  "Switch to {0}": "切换到 {0}",
  "Take over": "接管",
  "Take over at {0}": "由 {0} 接管",
  Takeover: "接管",
  "The move is running. Cancel stops further orders, and undoes nothing.":
    "迁移正在进行。取消只会停止后续指令，不会撤销任何操作。",
  "The site {0} serves {1}.": "{1} 已由站点 {0} 提供服务。",
  "Type the site to accept the loss": "输入站点名称以接受丢失",
  "Until it hears of the takeover, the old home serves the clients that still reach it. Stop it if you can.":
    "原主站点在得知接管之前，仍会为能连上它的客户端提供服务。请尽可能停止它。",
  Voter: "投票者",
  "When the old home has returned from a takeover, get back what only it had:":
    "接管之后，待原主站点恢复，可找回仅存于它的消息：",
  "about {0}": "约 {0}",
};
