// A client of the remoting protocol that does only what it is told, so that a test decides where
// each offset stands and what each member is called.
import { once } from "node:events";
import { connect } from "node:net";

const SEND_MESSAGE = 10;
const PULL_MESSAGE = 11;
const QUERY_CONSUMER_OFFSET = 14;
const UPDATE_CONSUMER_OFFSET = 15;
const UPDATE_AND_CREATE_TOPIC = 17;
const CREATE_TOPIC_LIST = 18;
const GET_MAX_OFFSET = 30;
const HEART_BEAT = 34;
const CONSUMER_SEND_MSG_BACK = 36;
const UPDATE_AND_CREATE_SUBSCRIPTIONGROUP = 200;
const GET_CONSUMER_RUNNING_INFO = 307;
const [ANSWER, ONE_WAY] = [1, 2];
const CONTENT = [0, 19, 20]; // success; a pull without a message, or without a match

let ids = 0;

export class Client {
  told = []; // the headers of one-way requests that it has got
  #waiting = new Map();
  #opaque = 0;
  #unread = Buffer.alloc(0);
  #runningInfo = "{}";

  static async connect(address) {
    const [host, port] = address.split(":");
    const client = new Client();
    client.socket = connect({ host, port, noDelay: true });
    await once(client.socket, "connect");
    client.socket.on("data", (bytes) => client.#read(bytes));
    client.socket.on("error", (error) =>
      client.#waiting.forEach((answer) => answer({ code: -1, remark: error.message })),
    );
    return client;
  }

  close = () => this.socket.destroy();

  #write(header, body = "") {
    const parts = [
      JSON.stringify({ language: "OTHER", version: 401, flag: 0, ...header }),
      body,
    ].map((part) => Buffer.from(part));
    const lengths = Buffer.alloc(8);
    lengths.writeInt32BE(4 + parts[0].length + parts[1].length);
    lengths.writeInt32BE(parts[0].length, 4);
    this.socket.write(Buffer.concat([lengths, ...parts]));
  }

  #read(bytes) {
    this.#unread = Buffer.concat([this.#unread, bytes]);
    while (this.#unread.length >= 8 && this.#unread.length >= 4 + this.#unread.readInt32BE()) {
      const [end, headerEnd] = [4 + this.#unread.readInt32BE(), 8 + this.#unread.readUIntBE(5, 3)];
      const header = JSON.parse(this.#unread.subarray(8, headerEnd));
      const { code, flag, opaque } = header;
      if (flag & ANSWER)
        this.#waiting.get(opaque)({ ...header, body: `${this.#unread.subarray(headerEnd, end)}` });
      else if (flag & ONE_WAY) this.told.push(header);
      else
        this.#write(
          { code: code === GET_CONSUMER_RUNNING_INFO ? 0 : 3, flag: ANSWER, opaque },
          this.#runningInfo,
        );
      this.#unread = this.#unread.subarray(end);
    }
  }

  async ask(code, fields = {}, body) {
    const opaque = ++this.#opaque;
    const extFields = Object.fromEntries(
      Object.entries(fields).map(([name, value]) => [name, `${value}`]),
    );
    this.#write({ code, opaque, extFields }, body);
    const answer = await new Promise((resolve) => this.#waiting.set(opaque, resolve));
    this.#waiting.delete(opaque);
    if (!CONTENT.includes(answer.code))
      throw new Error(`request ${code}: ${answer.code} ${answer.remark}`);
    return answer;
  }

  createTopic(topic, queues = 2) {
    const fields = { defaultTopic: "TBW102", perm: 6, topicFilterType: "SINGLE_TAG", order: false };
    return this.ask(UPDATE_AND_CREATE_TOPIC, {
      topic,
      readQueueNums: queues,
      writeQueueNums: queues,
      ...fields,
    });
  }

  createTopics(names) {
    const topicConfigList = names.map((topicName) => ({
      topicName,
      readQueueNums: 1,
      writeQueueNums: 1,
      perm: 6,
    }));
    return this.ask(CREATE_TOPIC_LIST, {}, JSON.stringify({ topicConfigList }));
  }

  createGroup = (groupName) =>
    this.ask(UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, {}, JSON.stringify({ groupName }));

  // Returns {id, offsetId, topic, queue, offset}.
  async send(topic, body, { queue = 0, sysFlag = 0, ...given } = {}) {
    const id = `7F000001${(++ids).toString(16).toUpperCase().padStart(24, "0")}`;
    const properties = Object.entries({ UNIQ_KEY: id, ...given })
      .map(([name, value]) => `${name}\x01${value}\x02`)
      .join("");
    const fields = {
      producerGroup: "shop",
      defaultTopic: "TBW102",
      defaultTopicQueueNums: 2,
      flag: 0,
      bornTimestamp: Date.now(),
    };
    const { extFields } = await this.ask(
      SEND_MESSAGE,
      { topic, queueId: queue, sysFlag, properties, ...fields },
      body,
    );
    return { id, offsetId: extFields.msgId, topic, queue, offset: extFields.queueOffset };
  }

  // `make(i)` gives [body, properties]; the queues take turns.
  async sendMany(topic, count, make = (i) => [`message ${i}`], queues = 2) {
    const sent = [];
    for (let first = 0; first < count; first += 200) {
      const batch = Array.from({ length: Math.min(200, count - first) }, (_, i) => {
        const [body, properties] = make(first + i);
        return this.send(topic, body, { queue: (first + i) % queues, ...properties });
      });
      sent.push(...(await Promise.all(batch)));
    }
    return sent;
  }

  commit = (consumerGroup, topic, queueId, commitOffset) =>
    this.ask(UPDATE_CONSUMER_OFFSET, { consumerGroup, topic, queueId, commitOffset });

  committed = async (consumerGroup, topic, queueId) =>
    (await this.ask(QUERY_CONSUMER_OFFSET, { consumerGroup, topic, queueId })).extFields.offset;

  end = async (topic, queueId) =>
    (await this.ask(GET_MAX_OFFSET, { topic, queueId })).extFields.offset;

  // Makes this connection a member that pulls once from the `queues` of broker-a.
  async join(groupName, clientID, topic, tags = "*", queues = []) {
    const tagsSet = tags === "*" ? [] : [tags];
    const subscription = {
      topic,
      subString: tags,
      expressionType: "TAG",
      subVersion: Date.now(),
      tagsSet,
    };
    const claims = queues.map(
      (queueId) =>
        `${JSON.stringify({ brokerName: "broker-a", queueId, topic })}:{"cachedMsgCount":32}`,
    );
    this.#runningInfo = `{"mqTable":{${claims}},"properties":{},"jstack":"main: waits","subscriptionSet":[${JSON.stringify(subscription)}]}`;
    const consumer = {
      groupName,
      consumeType: "CONSUME_PASSIVELY",
      messageModel: "CLUSTERING",
      consumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
      subscriptionDataSet: [subscription],
    };
    await this.ask(
      HEART_BEAT,
      {},
      JSON.stringify({
        clientID,
        consumerDataSet: [consumer],
        producerDataSet: [{ groupName: "shop" }],
      }),
    );
    const pull = {
      consumerGroup: groupName,
      topic,
      subscription: tags,
      queueOffset: 0,
      maxMsgNums: 1,
    };
    const fixed = { sysFlag: 4, commitOffset: 0, suspendTimeoutMillis: 0, subVersion: 0 };
    for (const queueId of queues) await this.ask(PULL_MESSAGE, { queueId, ...pull, ...fixed });
  }

  // Makes a dead letter of a message.
  giveUp(group, { id, offsetId, topic }) {
    const offset = BigInt(`0x${offsetId.slice(16)}`);
    return this.ask(CONSUMER_SEND_MSG_BACK, {
      group,
      offset,
      delayLevel: -1,
      originMsgId: id,
      originTopic: topic,
      maxReconsumeTimes: 16,
    });
  }

  // The trace that a client reports of one attempt to consume.
  traceConsumption(group, { id }, ms, success) {
    const now = Date.now();
    const records = [
      ["SubBefore", now, "DefaultRegion", group, `call-${++ids}`, id, 0, "null"],
      ["SubAfter", `call-${ids}`, id, ms, success, "null", success ? 0 : 4, now + ms, group],
    ];
    return this.send(
      "RMQ_SYS_TRACE_TOPIC",
      records.map((fields) => `${fields.join("\x01")}\x02`).join(""),
      { KEYS: id },
    );
  }
}
