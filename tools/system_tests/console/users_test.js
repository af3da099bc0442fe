// The brokers' users and policies.
import assert from "node:assert/strict";
import { after } from "node:test";
import {
  card,
  dialog,
  fill,
  follow,
  journey,
  misses,
  press,
  row,
  sees,
  submit,
  visit,
} from "./browser.js";
import { Cluster, until } from "./cluster.js";
import { inspectInAllLooks } from "./inspection.js";

const cluster = new Cluster(10);
after(() => cluster.stop());
const CLOSED = {
  authenticationEnabled: true,
  authorizationEnabled: true,
  initAuthenticationUser: '{"username":"admin","password":"s3cret-of-admin"}',
};
await cluster.startNameServer();
await cluster.startBroker(CLOSED);
const second = await cluster.startBroker({ ...CLOSED, brokerName: "broker-b" });

async function consoleOf(user, password, ...flags) {
  cluster.environment = user && { ROCKETMQ_ACCESS_KEY: user, ROCKETMQ_SECRET_KEY: password };
  return cluster.startConsole(...flags);
}
const server = await consoleOf("admin", "s3cret-of-admin");
const brokersUp = (count) =>
  until(async () => (await server.api("brokers")).items.filter(({ up }) => up).length === count);
await brokersUp(2);

journey("a user is created, given a policy, checked, disabled and deleted", async (open) => {
  const page = await open(server, "users");
  await press(page, "New user");
  await fill(dialog(page), { Name: "shop", Password: "s3cret-of-shop" });
  assert.match(await dialog(page).locator("pre").textContent(), /"password":"…"/);
  assert.doesNotMatch(await page.content(), /s3cret/);
  await inspectInAllLooks(page, "new_user");
  await submit(page, "Create");
  await press(page, "New entry");
  await fill(dialog(page), { Resource: "Topic:Ord*", Pub: true, "Source addresses": "," });
  await press(dialog(page), "Save");
  await sees(dialog(page).getByRole("alert"), "sourceIps has a blank address");
  await inspectInAllLooks(page, "new_entry");
  await submit(page, "Save", { "Source addresses": "" });
  const check = card(page, "Which entry decides?");
  await fill(check, { Resource: "Topic:Orders" });
  await press(check, "Check");
  await sees(row(check, "broker-b", "Allowed"), "Allow Pub on Topic:Ord* (Custom)");
  await press(row(page, "Topic:Ord*"), "Edit");
  await submit(page, "Save", { Decision: "Deny" });
  await sees(row(check, "broker-b", "Refused"), "Deny Pub on Topic:Ord* (Custom)");
  await inspectInAllLooks(page, "user");
  await press(row(page, "Topic:Ord*"), "Delete");
  await submit(page, "Delete");
  await sees(row(check, "broker-a"), "no policy matches");
  await press(page, "Edit");
  await submit(page, "Save", {
    "New password": "s3cret-anew",
    "Hours that the former password still works": "2",
  });
  await sees(page, "The former password works until");
  await press(page, "End the former password");
  await submit(page, "End it now");
  await misses(page, "The former password works until");
  await press(page, "Disable");
  await submit(page, "Disable");
  await sees(row(check, "broker-a"), "User:shop is disabled");
  await press(page, "Delete");
  await submit(page, "Delete", { "Type the name to confirm": "shop" });
  await row(page, "admin", "Super This Console").waitFor();
  assert.equal(await row(page, "shop").count(), 0);

  await visit(page, "audit");
  await sees(page, "user.create");
  assert.doesNotMatch(await page.content(), /s3cret/);
  assert.match(server.process.output(), /user\.create/);
  assert.doesNotMatch(server.process.output() + second.process.output(), /s3cret/);
});

journey("a change that a broker missed is shown, and repaired by a copy", async (open) => {
  await second.process.end();
  await brokersUp(1);
  const page = await open(server, "users");
  await press(page, "New user");
  await fill(dialog(page), { Name: "<b>till/1", Password: "s3cret-of-till" });
  await press(dialog(page), "Create");
  await sees(dialog(page).locator(".notice.bad"), "broker-b");
  second.start();
  await brokersUp(2);
  await page.reload();
  await row(page, "<b>till/1", "Missing on a broker").waitFor();
  await inspectInAllLooks(page, "users");
  await follow(page, "<b>till/1");
  await row(page, "broker-b", "Missing").waitFor();
  await inspectInAllLooks(page, "user_differs");
  await press(row(page, "broker-a"), "Copy to the others");
  await submit(page, "Copy");
  await row(page, "broker-b", "Enabled").waitFor();
  await misses(page, "The brokers differ");
});

journey("the page says when the Console's user is lacking or is not Super", async (open) => {
  await sees(await open(await consoleOf(), "users"), "has no user, and is refused by broker-a");
  await server.api("acl/users", "POST", { name: "watcher", password: "s3cret" });
  const entry = { resource: "*", actions: ["Get", "List"], decision: "Allow" };
  await server.api("acl/users/watcher/entry", "PUT", entry);
  const watcher = await consoleOf("watcher", "s3cret");
  await until(async () => (await watcher.api("acl")).brokers?.length === 2);
  await sees(await open(watcher, "users"), "no Super user on broker-a, broker-b");
  await sees(await open(watcher, "users", { locale: "zh-CN" }), "上没有 Super 用户");
});

journey("a viewer has no page of users", async (open) => {
  const page = await open(await consoleOf("admin", "s3cret-of-admin", "--read-only"), "users");
  await sees(page.getByRole("alert"), "forbidden");
  assert.equal(await page.getByRole("link", { name: "Users" }).count(), 0);
});

journey("the page says where access control is off", async (open) => {
  await cluster.startBroker({ brokerName: "broker-c" });
  await brokersUp(3);
  const page = await open(server, "users");
  await sees(page, "Access control is off on broker-c: any client may do anything.");
  await inspectInAllLooks(page, "users_off");
});
