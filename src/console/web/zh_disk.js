// The Chinese of the texts that only the page of bytes on disk has.
export default {
  "Free space": "剩余空间",
  "At the present rate, the disk will not become full.": "按当前速率，磁盘不会写满。",
  "At the present rate, the disk will be full in {0}.": "按当前速率，磁盘将在 {0} 后写满。",
  "The disk is full.": "磁盘已满。",
  "Bytes on disk by topic": "各主题的磁盘占用",
  "Bytes on disk by user": "各用户的磁盘占用",
  "On disk": "磁盘占用",
  "Share of the log": "占日志的比例",
  "Within the retention time": "保留时间内",
  Limit: "限额",
  "The log has {0}. Of that, {1} is metadata or is not counted.":
    "日志共 {0}，其中 {1} 是元数据或未被统计。",
  "This broker does not count its bytes by topic.": "此 Broker 不按主题统计字节数。",
  User: "用户",
  "Set a limit": "设置限额",
  "The whole replica group {0} refuses sends beyond this limit. The setting is storedByteLimits.":
    "整个副本组 {0} 将拒绝超出此限额的发送。对应配置为 storedByteLimits。",
  "For example 20GiB. Leave it empty to remove this limit.": "例如 20GiB。留空则删除此限额。",
};
