// The Chinese texts of pages/recover.js that zh.js lacks. They are loaded with it.
export default {
  "Acknowledged, not recovered": "已确认，尚未恢复",
  "Can be recovered": "可恢复",
  "Deleted topic {0}": "已删除的主题 {0}",
  "Delivered {0} of {1}": "已投递 {0} 条，共 {1} 条",
  "Give up": "放弃",
  "Include messages that were already consumed": "包含已消费的消息",
  "Its {0} messages can no longer be recovered.": "它的 {0} 条消息将无法再恢复。",
  "Messages of ordered topics may come after newer ones": "允许顺序主题的消息晚于较新的消息到达",
  "Messages stay here until fileReservedTime has passed, or less long if a disk fills up. Each replica group has its own row.":
    "消息保留到 fileReservedTime 期满；磁盘将满时会提前删除。每个副本组各占一行。",
  "Offsets of consumer group {0}": "消费组 {0} 的位点",
  "Purged topic {0}": "已清空的主题 {0}",
  "Records saved at {0}": "保存在 {0} 的记录",
  Recovered: "已恢复",
  "The recovery has started.": "恢复已开始。",
  "Type the id to confirm": "输入 ID 以确认",
  What: "内容",
  "{0} delivers the messages again, with their original ids.":
    "{0} 将以原消息 ID 重新投递这些消息。",
  "Queues: {0}": "队列数：{0}",
  Undone: "已撤销",
  "These queues get back the offsets that they had before {0}. Other queues stay as they are.":
    "这些队列将恢复到 {0} 之前的位点，其他队列不变。",
  "Restored queues: {0}. The newest row takes this undo back.":
    "已恢复 {0} 个队列。最新的一行可取消此次撤销。",
  Undo: "撤销",
};
