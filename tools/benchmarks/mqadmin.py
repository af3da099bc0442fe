"""Times our mqadmin beside Apache's, from the start of the process to its end, against our servers.

  tools/bench_mqadmin [--bin DIR] [--rounds N]

Prints the medians as a table. Apache's runs N times for each command, ours ten times as often.
"""

import argparse
import pathlib
import statistics
import subprocess
import tempfile
import time

from lib import servers, suites

COMMANDS = ("updateTopic -c DefaultCluster -t orders", "sendMessage -t orders -p hello -k k",
            "clusterList", "topicStatus -t orders", "queryMsgByKey -t orders -k k")
APACHES_MAIN = "org.apache.rocketmq.tools.command.MQAdminStartup"


def median_ms(command: list[str], rounds: int) -> float:
    times = []
    for _ in range(rounds):
        began = time.perf_counter()
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        times.append(time.perf_counter() - began)
        # Apache's ends with 0 after a failure, too.
        if done.returncode != 0 or "Exception" in done.stderr:
            raise servers.Trouble(f"{' '.join(command)}: {done.stderr}")
    return statistics.median(times) * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", type=pathlib.Path, default=servers.ROOT / "build/release/bin")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    suite = suites.SUITES["admin"]
    suite.build()
    jvm = [str(word) for word in suite.command()[:-1] if word not in suites.QUICK]
    apaches = [*jvm, APACHES_MAIN]
    with tempfile.TemporaryDirectory() as directory:
        cluster = servers.OurServers(pathlib.Path(directory), options.bin.resolve())
        try:
            cluster.start()
            print("| median, ms | ours | java | ratio |\n|---|---:|---:|---:|")
            for line in COMMANDS:
                words = [*line.split(), "-n", cluster.address]
                ours = median_ms([str(options.bin / "mqadmin"), *words], options.rounds * 10)
                java = median_ms([*apaches, *words], options.rounds)
                print(f"| `{words[0]}` | {ours:.1f} | {java:.0f} | {java / ours:.0f} |", flush=True)
        finally:
            cluster.stop()
