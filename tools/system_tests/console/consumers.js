// Three real consumers of one topic, each in its own consumer group: our push consumer, and
// Apache's Java push consumers for remoting and for gRPC, which tools/lib/deployments.py describes.
import { execFileSync } from "node:child_process";

export const GROUPS = ["cpp", "remoting", "grpc"];
// Java's listeners accept these numbers at the first attempt.
export const BODIES = ["1000", "2000"];

// Builds the Java program unless it is in the cache.
function javaCommand() {
  const script =
    "from lib.deployments import JAVA; JAVA.build(); print('\\t'.join(JAVA.command()))";
  const cwd = new URL("../..", import.meta.url);
  const printed = execFileSync("python3", ["-B", "-c", script], { cwd, encoding: "utf8" });
  return printed.trim().split("\n").at(-1).split("\t");
}

// Returns a function that counts how often a consumer group has consumed each body.
export async function startConsumers(cluster, topic) {
  const proxy = cluster.launchProxy("edge");
  await cluster.ready(proxy.process, () => cluster.client(proxy.address));
  const flags = ["--namesrv", cluster.nameServer, "--topic", topic, "--group", "cpp"];
  const ours = cluster.run("push_consumer", ...flags);
  const apaches = cluster.runCommand(
    [...javaCommand(), "java", `push;remoting;${topic};*`, `grpc;grpc;${topic};*`],
    { PATH: process.env.PATH, NAMESRV_ADDR: cluster.nameServer, INTEROP_GRPC: proxy.address },
  );
  return (group) => {
    const lines =
      group === "cpp"
        ? ours.output().matchAll(/^\w+ \d+ \d+ (\d+)$/gm)
        : apaches.output().matchAll(new RegExp(`^${group} java consumed (\\d+)$`, "gm"));
    const counts = {};
    for (const [, body] of lines) counts[body] = (counts[body] ?? 0) + 1;
    return counts;
  };
}
