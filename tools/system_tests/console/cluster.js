// Servers and client programs as processes, which end with the test file.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { Client } from "./client.js";
import { breaches, learnContract } from "./contract.js";
import { PAGES } from "./sources.js";

const GET_BROKER_CLUSTER_INFO = 106;

// Returns the first true result of `look`. What it throws counts as "not yet".
export async function until(look, seconds = 30) {
  const deadline = Date.now() + seconds * 1000;
  for (let cause; ; await pause(30)) {
    try {
      const found = await look();
      if (found) return found;
    } catch (error) {
      cause = error;
    }
    if (Date.now() > deadline) throw new Error(`after ${seconds} s not yet: ${look}`, { cause });
  }
}

export class Cluster {
  directory = mkdtempSync(join(tmpdir(), "console-test-"));
  environment = {}; // of the programs that are started from now on
  #processes = [];
  #clients = [];
  #port;

  // Test files run at the same time: each has a `number` of its own, from 0 to 14, for its ports.
  constructor(number) {
    this.#port = +(process.env.PORTS ?? 24000) + number * 80;
    process.on("exit", () => this.#processes.forEach((child) => child.kill("SIGKILL")));
    for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));
  }

  // A broker also takes the ports two below and one above its own.
  nextPort = () => (this.#port += 4);

  file(name, text) {
    writeFileSync(join(this.directory, name), text);
    return join(this.directory, name);
  }

  // Starts one of our programs.
  run = (program, ...flags) => this.runCommand([join(process.env.BIN, program), ...flags]);

  runCommand([program, ...flags], environment = {}) {
    const log = join(this.directory, `${basename(program)}-${this.#processes.length}.log`);
    const output = openSync(log, "a");
    const child = spawn(program, flags, {
      cwd: this.directory,
      env: { HOME: this.directory, ...this.environment, ...environment },
      stdio: ["pipe", output, output],
    });
    this.#processes.push(child);
    child.output = () => readFileSync(log, "utf8");
    child.ended = once(child, "exit");
    child.end = (signal = "SIGKILL") => (child.kill(signal), child.ended);
    return child;
  }

  // Waits for `look`; a failure has what the program has printed.
  async ready(child, look) {
    await until(async () => child.exitCode !== null || (await look())).catch((error) => {
      throw new Error(`${child.spawnfile} is not ready: ${child.output()}`, { cause: error });
    });
    if (child.exitCode !== null) throw new Error(`${child.spawnfile} has ended: ${child.output()}`);
  }

  #configure(port, keys) {
    const all = { listenPort: port, bindAddress: "127.0.0.1", ...keys };
    return this.file(
      `${port}.conf`,
      Object.entries(all)
        .map((pair) => `${pair.join("=")}\n`)
        .join(""),
    );
  }

  async client(address) {
    const client = await Client.connect(address);
    this.#clients.push(client);
    return client;
  }

  // Returns its process.
  async startNameServer() {
    const port = this.nextPort();
    this.nameServer = `127.0.0.1:${port}`;
    const child = this.run(
      "mqnamesrv",
      "-c",
      this.#configure(port, { kvConfigPath: join(this.directory, "kv.json") }),
    );
    await this.ready(child, async () => (this.routes = await this.client(this.nameServer)));
    return child;
  }

  // Returns {address, file, process, start, registered} at once.
  launchBroker(keys, port = this.nextPort()) {
    const address = `127.0.0.1:${port}`;
    const file = this.#configure(port, {
      brokerName: "broker-a",
      brokerIP1: "127.0.0.1",
      namesrvAddr: this.nameServer,
      storePathRootDir: join(this.directory, `store-${port}`),
      mappedFileSizeCommitLog: 64 << 20,
      traceTopicEnable: true,
      // The clients of tests send no heartbeats, and a file may run for more than two minutes.
      channelExpiredTimeout: 3_600_000,
      serverChannelMaxIdleTimeSeconds: 3600,
      ...keys,
    });
    const broker = {
      address,
      file,
      start: () => (broker.process = this.run("mqbroker", "-c", file)),
      registered: () =>
        this.ready(broker.process, async () =>
          (await this.routes.ask(GET_BROKER_CLUSTER_INFO)).body.includes(address),
        ),
    };
    broker.start();
    return broker;
  }

  async startBroker(keys) {
    const broker = this.launchBroker(keys);
    await broker.registered();
    return broker;
  }

  // Returns {name, address, process} at once. The proxy serves only gRPC.
  launchProxy(proxyName) {
    const grpcServerPort = this.nextPort();
    const keys = { proxyName, grpcServerPort, remotingListenPort: -1, bindAddress: "127.0.0.1" };
    const file = this.file(`${proxyName}.json`, JSON.stringify(keys));
    return {
      name: `${proxyName}:${grpcServerPort}`,
      address: `127.0.0.1:${grpcServerPort}`,
      process: this.run("mqproxy", "-n", this.nameServer, "-pc", file),
    };
  }

  // Returns {url, login, process, start, api}. It serves the pages of the source tree.
  async startConsole(...flags) {
    if (this.nameServer && !flags.includes("--clusters")) flags.push("-n", this.nameServer);
    const listen = `127.0.0.1:${this.nextPort()}`;
    flags.push("--data", join(this.directory, `console-${this.#port}`));
    // A Console that has a user asks for that user's password.
    const { ROCKETMQ_ACCESS_KEY: user, ROCKETMQ_SECRET_KEY: password } = this.environment ?? {};
    const login = user ? { Authorization: `Basic ${btoa(`${user}:${password}`)}` } : {};
    const server = {
      url: `http://${listen}/`,
      login,
      async api(path, method = "GET", body) {
        const url = `${server.url}api/v1/${path}`;
        const headers = { "X-Requested-With": "test", ...login };
        const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
        const answer = await response.json();
        const faults = breaches({ method, url, sent: body, status: response.status, answer });
        if (faults.length) throw new Error(faults.join("\n"));
        return answer;
      },
      start: async () => {
        server.process = this.run("mqconsole", "--listen", listen, "--pages", PAGES, ...flags);
        await this.ready(server.process, () => fetch(`${server.url}api/v1/session`));
        await learnContract(server.url, login);
      },
    };
    await server.start();
    return server;
  }

  async stop() {
    for (const client of this.#clients) client.close();
    await Promise.all(this.#processes.map((child) => child.end()));
    rmSync(this.directory, { recursive: true });
  }
}
