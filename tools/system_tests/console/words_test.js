// How sentences and changes of the servers are put into Chinese. It needs no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES } from "./sources.js";

Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => "zh" } });
const { inWords, learn } = await import(`${PAGES}/words.js`);

test("each finding takes its own translation, not that of a shorter one", async () => {
  const { default: findings } = await import(`${PAGES}/zh_findings.js`);
  const filled = (format) => format.replace(/{(\d)}/g, "v$1");
  for (const [english, chinese] of Object.entries(findings))
    assert.equal(inWords(filled(english)), filled(chinese));
});

test("the finding after a takeover is Chinese, with the alarm of each member", () => {
  const alarm = (address) =>
    `the member at ${address} has cut acknowledged records from its log, and has saved them. ` +
    "List them with mqadmin listRecoverable, and deliver or discard them with mqadmin recoverMessages";
  const alarms = ["10.0.0.1:10911", "10.0.0.2:10911"].map(alarm).join("; ");
  const text = inWords(`a has acknowledged messages that wait to be recovered: ${alarms}.`);
  assert.match(text, /^a 有已确认的消息等待恢复：.*10.0.0.1:10911.*10.0.0.2:10911/);
  assert.doesNotMatch(text, /member|acknowledged/);
});

test("a sentence of a broker that has no translation stays as it is", () => {
  const cause = "deleteWhen is 04 at the master and 05 at the replica n1";
  assert.equal(
    inWords(`The members of a are in conflict: ${cause}.`),
    `a 的成员存在冲突：${cause}。`,
  );
});

test("a server's entry of the audit names its subject, or else its request", async () => {
  await learn("./zh_audit.js");
  const { linesOf, sentenceOf } = await import(`${PAGES}/pages/audit_words.js`);
  const said = (action, subject, values) =>
    sentenceOf({ server: "broker-a 10.0.0.1:10911", action, subject, ...values });
  assert.equal(said("SWITCH_SITE", "site west"), "将副本组 broker-a 切换到了站点 west。");
  assert.equal(said("UPDATE_CONSUMER_OFFSET", "topic group group b"), "重置了消费组 b 的位点。");
  assert.equal(said("AUTH_DELETE_USER", "username bob"), "删除了用户 bob。");
  assert.equal(
    said("DELETE_TOPIC_IN_BROKER_LIST", "", { before: { "Topic:a": "{}", "Topic:b": "{}" } }),
    "删除了主题 a, b。",
  );
  assert.equal(
    said("UPDATE_BROKER_CONFIG", "keys traceOn,zone and 3 more"),
    "更改了配置 traceOn, zone, …。",
  );
  assert.equal(said("PURGE_TOPIC", ""), "发送了请求 PURGE_TOPIC。");
  assert.deepEqual(linesOf({ openTopics: '["a"]' }), [["openTopics", "a"]]);
});
