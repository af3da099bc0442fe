// The Chinese texts of the login.
export default {
  "Log in": "登录",
  Password: "密码",
  "The Console printed it when it started.": "控制台启动时已将它输出。",
  "This is a login of the Console. The brokers' users, which clients sign with, cannot log in here. The exception is the Console's own user, if it has no other logins.":
    "这是控制台的登录。客户端用于签名的 Broker 用户不能在此登录；仅当控制台没有其他登录方式时，它自己的用户可以登录。",
  Token: "令牌",
  User: "用户",
};
