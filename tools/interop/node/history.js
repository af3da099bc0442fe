// Node's loads for tools/failover_clients, which describes the output and the constants.
// Arguments: the name of the simple consumer's load, and that of the push consumer's.
import { Buffer } from "node:buffer";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import rocketmq from "rocketmq-client-nodejs";
import { SHORT_LEASE } from "./trial.js";

const PAUSE = 200;
const REFUSE_EVERY = 10;
const CLIENT = { endpoints: process.env.INTEROP_GRPC, namespace: "" };
const { SUCCESS, FAILURE } = rocketmq.ConsumeResult;

const record = (...words) => process.stdout.write(`${words.join(" ")}\n`);
const recordDelivery = (word, view) => record(view.topic, word, view.body, view.deliveryAttempt, view.receiptHandle);
const consumerOptions = (load) => ({ ...CLIENT, consumerGroup: load, subscriptions: new Map([[load, "*"]]) });

function consume(view) {
  const accepted = view.deliveryAttempt > 1 || Number(view.body) % REFUSE_EVERY !== 0;
  recordDelivery(accepted ? "consumed" : "refused", view);
  return accepted ? SUCCESS : FAILURE;
}

async function repeat(step) {
  for (let number = 1; ; number++) {
    await step(number).catch((error) => process.stderr.write(`${error}\n`));
    await sleep(PAUSE);
  }
}

const [simple, push] = process.argv.slice(2);
// With several topics here, the client may miss the proxy's settings and never finish its startup.
const producer = new rocketmq.Producer({ ...CLIENT, topic: simple });
const consumer = new rocketmq.SimpleConsumer(consumerOptions(simple));
const pushConsumer = new rocketmq.PushConsumer({ ...consumerOptions(push), messageListener: { consume } });
for (const client of [producer, consumer, pushConsumer]) await client.startup();

async function send(number) {
  for (const topic of [simple, push]) {
    await producer.send({ topic, body: Buffer.from(String(number)) });
    record(topic, "sent", number);
  }
}

async function receive() {
  for (const view of await consumer.receive(16, SHORT_LEASE)) {
    if (consume(view) !== SUCCESS) continue;
    await consumer.ack(view);
    recordDelivery("acked", view);
  }
}

await Promise.all([repeat(send), repeat(receive)]);
