// The Chinese of the texts that only the pages of proxies have.
export default {
  "Calls/s": "调用/秒",
  Clients: "客户端数",
  Consumers: "消费者",
  "Failed/s": "失败/秒",
  "Not known": "未知",
  "Proxies report to the masters every 5 s. Apache's proxies and those of earlier releases are not shown.":
    "Proxy 每 5 秒向主节点上报一次。Apache 的 Proxy 和较早版本的 Proxy 不会显示。",
  Proxy: "Proxy",
  "Remoting connections": "Remoting 连接数",
  Stopped: "已停止",
  "gRPC clients": "gRPC 客户端",
  "gRPC clients at its last report": "最后一次上报时的 gRPC 客户端",
  "gRPC connections": "gRPC 连接数",
};
