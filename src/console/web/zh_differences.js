// The Chinese of the texts that only the table of different subscriptions has.
export default {
  "Different subscriptions": "不一致的订阅",
  "its last member has left": "最后一个成员已离开",
  "Not subscribed": "未订阅",
  "Waiting for a member": "等待成员的消息",
  "Blocked queues": "被阻塞的队列",
};
