// How sentences of the server are put into Chinese. It needs no browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGES } from "./sources.js";

Object.defineProperty(globalThis, "localStorage", { value: { getItem: () => "zh" } });
const { inWords } = await import(`${PAGES}/words.js`);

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
