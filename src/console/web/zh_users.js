// The Chinese texts of the pages of users that zh.js lacks. They are loaded with those pages.
export default {
  "A Super user passes every check.": "Super 用户可通过所有检查。",
  "Access control is off on {0}: any client may do anything.":
    "{0} 未开启访问控制：任何客户端都可执行任何操作。",
  "Access control only logs on {0}: no request is refused.":
    "{0} 的访问控制只记录日志，不拒绝任何请求。",
  Action: "操作",
  "All other brokers get the password, type, state and policies that {0} has.":
    "其他所有 Broker 将采用 {0} 上的密码、类型、状态和策略。",
  Allowed: "允许",
  Change: "修改",
  Check: "检查",
  Copy: "复制",
  "Copy it from the broker that is right, or repeat the change that failed.":
    "请从正确的 Broker 复制，或重做失败的修改。",
  "Copy to the others": "复制到其他 Broker",
  "Copy {0} from {1}": "从 {1} 复制 {0}",
  Decision: "决策",
  "Default entries decide only if no Custom entry matches.":
    "仅当没有 Custom 条目匹配时，Default 条目才生效。",
  Differences: "差异",
  Disable: "禁用",
  "Disable {0}": "禁用 {0}",
  Disabled: "已禁用",
  "Empty: any. Example: 10.0.0.7, 10.1.0.0/16": "留空表示不限。例如：10.0.0.7, 10.1.0.0/16",
  Enable: "启用",
  "Enable {0}": "启用 {0}",
  Enabled: "已启用",
  Entries: "条目",
  "It replaces an entry with the same resource and policy.": "它会替换资源和策略都相同的条目。",
  "Its policies are lost, and its clients are refused.": "它的策略将丢失，其客户端将被拒绝。",
  "Leave it empty to keep the password.": "留空则保留原密码。",
  Missing: "缺失",
  "Missing on a broker": "部分 Broker 上缺失",
  "New entry": "新建条目",
  "New password": "新密码",
  "New user": "新建用户",
  "No entries. A Normal user is refused without one.": "没有条目。没有条目的 Normal 用户会被拒绝。",
  "Not enforced": "未强制执行",
  "Only {0}": "仅 {0}",
  "Passwords differ": "密码不一致",
  Policies: "策略",
  "Policies differ": "策略不一致",
  "On {0} policies apply only to administration: every user may send and consume.":
    "在 {0} 上，策略只对管理操作生效：所有用户都可以发送和消费。",
  Policy: "策略",
  Refused: "拒绝",
  "Remove accessLogOnly from the broker's file, and restart it.":
    "请从 Broker 的配置文件中删除 accessLogOnly 并重启。",
  Resource: "资源",
  "Set authenticationEnabled, authorizationEnabled and initAuthenticationUser in the broker's file, and restart it.":
    "请在 Broker 的配置文件中设置 authenticationEnabled、authorizationEnabled 和 initAuthenticationUser 并重启。",
  "Set authorizationEnabled in the broker's file, and restart it.":
    "请在 Broker 的配置文件中设置 authorizationEnabled 并重启。",
  "Source address (optional)": "来源地址（可选）",
  "Source addresses": "来源地址",
  "Start the Console with a Super user in ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.":
    "请在 ROCKETMQ_ACCESS_KEY 和 ROCKETMQ_SECRET_KEY 中指定 Super 用户后启动控制台。",
  "States differ": "状态不一致",
  "The Console has no Super user on {0}. Changes of users need one.":
    "控制台在 {0} 上没有 Super 用户。修改用户需要 Super 用户。",
  "The Console has no user, and is refused by {0}.": "控制台没有用户，被 {0} 拒绝。",
  "The Console signs as this user. Change it with mqadmin.":
    "控制台以此用户签名。请用 mqadmin 修改它。",
  "The Console's user {0} is refused by {1}.": "控制台的用户 {0} 被 {1} 拒绝。",
  "The brokers differ in this user.": "此用户在各 Broker 上不一致。",
  "The brokers refuse each request of a disabled user. Its policies stay.":
    "Broker 会拒绝已禁用用户的所有请求。其策略保留。",
  "The clients' access key": "客户端的 AccessKey",
  "The clients' secret key": "客户端的 SecretKey",
  "The entry is deleted on all brokers. The other entries decide then.":
    "该条目将在所有 Broker 上删除，之后由其他条目决定。",
  "Clients that still sign with it are refused at once.": "仍用它签名的客户端将立即被拒绝。",
  "End it now": "立即停用",
  "End the former password": "停用旧密码",
  "Hours that the former password still works": "旧密码继续有效的小时数",
  "The former password works until {0}.": "旧密码有效至 {0}。",
  "With 0, a new password cuts off running clients at once.":
    "填 0 时，新密码会立即使运行中的客户端被拒绝。",
  "Types differ": "类型不一致",
  "Which entry decides?": "哪个条目起决定作用？",
  "These are the users with which clients and tools sign their requests to the brokers. They cannot log in to the Console, whose logins are made with mqconsole --add-user.":
    "这些是客户端和工具向 Broker 签名请求所用的用户。它们不能登录控制台；控制台的登录用 mqconsole --add-user 创建。",
  Password: "密码",
  "This Console": "本控制台",
  User: "用户",
};
