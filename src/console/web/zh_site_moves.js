// The Chinese of the reasons and notes of a move to another site: see told in words.js.
export default {
  "its new master is still starting": "它的新主节点仍在启动",
  "it needs a takeover that you have not confirmed": "它需要接管，而你尚未确认",
  "its generation or its members have changed since the plan. If it does not serve soon, make a new plan":
    "制定计划之后，它的代次或成员已变化。若它未能很快提供服务，请重新制定计划",
  "it waits for another replica group": "它在等待另一个副本组",
  "no member is registered": "没有已注册的成员",
  "no member with the zone {0} responds": "站点 {0} 没有成员响应",
  "no member of the site responds": "该站点没有成员响应",
  "the site has not caught up, or is not voting yet": "该站点尚未追平，或尚未参与投票",
  "{0} does not serve yet": "{0} 尚未提供服务",
};
