"""tools/bench --peers and --pair: several set-ups, each product with the settings that suit it."""

import functools
from argparse import Namespace
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

from benchmarks import backlog, loads, peers, setups
from benchmarks.loads import ONE_QUEUE, RAW, Cluster
from benchmarks.setups import BEST_KEYS
from benchmarks.table import (BATCHING, LIBRARY, RAW_FRAMES, Column, Comparison, Round, Row,
                              by_client, cpu_row, latency_rows, rate_row, rows_of_sends)

# Makes a product's servers for a set-up, in a directory. None: it is not measured in that set-up.
Product = Callable[[Path, str], Cluster | None]


class Load(NamedTuple):
    prefix: str  # of its keys
    flags: list[str]
    our_flags: list[str]  # for mqbench alone


PRODUCERS = 200
PRODUCTION = f"production.producers{PRODUCERS}"  # the key of that run
JOINED = ["--auto-batch", "--queues", "4"]
LOADS = {  # of each set-up
    "single": [
        Load("", ["--windows", "4096,64,1"], RAW),
        # The read of the first load has warmed the servers up. Kafka's log has large batches now.
        Load("joined.", ["--windows", "4096"], JOINED),
        Load("again.", ["--windows", "4096", "--no-consume"], RAW),
        Load("library.", ["--windows", "4096,64", "--no-consume"], ONE_QUEUE),
        Load("small.", ["--windows", "64", "--size", "128", "--no-consume"], RAW),
        Load("small_joined.", ["--windows", "4096", "--size", "128", "--no-consume"], JOINED)],
    "synced": [Load("synced.", ["--windows", "64", "--no-consume"], RAW)],
    "replicas": [Load("replicas.", ["--windows", "4096,64,1", "--no-consume"], RAW)],
    "production": [Load("production.", ["--producers", str(PRODUCERS)], ONE_QUEUE)],
}
# The set-ups with a cold backlog, each with the one whose servers it uses.
BACKLOGS = {"backlog": "single", "production-backlog": "production"}
SCATTERED = "scattered-backlog"  # The peers have a log for each topic, so only ours runs it.
SETUPS = [*LOADS, *BACKLOGS, SCATTERED]
# A peer has one client, so these loads would repeat others. By their prefixes: for each of their
# runs, the one that stands for it.
REPEATED_BY_PEERS = {
    "again.": {"send4096": "joined.send4096"},
    "library.": {"send4096": "joined.send4096", "send64": "send64"},
}
# For each set-up with a latency: the prefix of its keys, and the run that shows its highest rate.
LATENCIES = {"single": ("", "library.send4096"), "replicas": ("replicas.", "replicas.send4096")}


def rows_of_delivery(key: str, what: str) -> list[Row]:
    return by_client(LIBRARY, Row(f"{key}.rate", f"{what}, at", "messages/s", 0, True),
                     *latency_rows(key, "50", "99", "99.9"))


def rows_of_replicas(what: str) -> list[Row]:
    return [*by_client(RAW_FRAMES,
                       *rows_of_sends("replicas.send1", f"{what}, 1 in flight"),
                       *rows_of_sends("replicas.send64", f"{what}, 64 in flight"),
                       *rows_of_sends("replicas.send4096", f"{what}, 4,096 in flight")),
            *rows_of_delivery("replicas.delivery", f"{what}, send to consumer")]


ROWS = [
    *by_client(RAW_FRAMES,
               *rows_of_sends("send1", "send 1 KiB, 1 in flight"),
               *rows_of_sends("send64", "send 1 KiB, 64 in flight"),
               *rows_of_sends("again.send4096", "send 1 KiB, 4,096 in flight"),
               Row("again.send4096.max_us", "  latency, longest", "µs", 0, False),
               *rows_of_sends("small.send64", "send 128 bytes, 64 in flight"),
               *rows_of_sends("synced.send64", "send 1 KiB, synced, 64 in flight")),
    *by_client(LIBRARY,
               *rows_of_sends("library.send64", "send 1 KiB, 64 in flight"),
               *rows_of_sends("library.send4096", "send 1 KiB, 4,096 in flight")),
    *by_client(BATCHING,
               *rows_of_sends("joined.send4096", "send 1 KiB, 4,096 in flight"),
               *rows_of_sends("small_joined.send4096", "send 128 bytes, 4,096 in flight")),
    *rows_of_delivery("delivery", "send to consumer"),
    *by_client(LIBRARY, rate_row("joined.consume", "read 1 KiB"), cpu_row("joined.consume")),
    *by_client(RAW_FRAMES, Row("peak_mib", "memory, peak of the first load", "MiB", 0, False)),
    *rows_of_replicas("three replicas"),
    *by_client(LIBRARY,
               *rows_of_sends(PRODUCTION, f"production: three replicas, TLS, a user, {PRODUCERS} "
                                          "producers and a consumer"),
               Row(f"{PRODUCTION}.lag_us", "  consumer's lag at the end", "µs", 0, False)),
    *backlog.rows("backlog.", "one broker"),
    *backlog.rows("production-backlog.", "production"),
    *backlog.SCATTERED_ROWS,
]


def comparison(options: Namespace) -> Comparison:
    products: dict[str, Product] = {name: functools.partial(our_servers, build)
                                    for name, build in setups.builds(options).items()
                                    if options.only in (None, name)}
    notes = ""
    for kind in () if options.beside else peers.KINDS:
        if options.only not in (None, kind.name):
            continue
        if kind.installed():
            products[kind.name] = functools.partial(peer_servers, kind)
            notes = f"{peers.CLIENTS}\n\nWhat is unfair:\n{peers.UNFAIR}"
        else:
            print(f"{kind.name} is left out: tools/bench_peers/install installs it")
    measure = functools.partial(measure_round, products, options.setups or SETUPS, options)
    return Comparison(ROWS, list(products), measure, notes)


def pair_comparison(options: Namespace) -> Comparison:
    build = setups.builds(options)["ours"]
    products: dict[str, Product] = {
        "controller pair": lambda directory, _: setups.OurPair(directory, build, BEST_KEYS),
        "DLedger": lambda directory, _: setups.OurGroup(directory, build, BEST_KEYS)}
    return Comparison(rows_of_replicas("1 KiB"), list(products),
                      functools.partial(measure_round, products, ["replicas"], options))


def our_servers(build: setups.Build, directory: Path, setup: str) -> Cluster:
    if setup == "replicas":
        return setups.OurGroup(directory, build, BEST_KEYS)
    if setup == "production":
        return setups.OurGroup(directory, build, BEST_KEYS, signed=True, tls=True)
    flush = "SYNC_FLUSH" if setup == "synced" else "ASYNC_FLUSH"
    return setups.OurBroker(directory, build, {**BEST_KEYS, "flushDiskType": flush})


def peer_servers(kind: type[peers.Peer], directory: Path, setup: str) -> Cluster | None:
    if setup in ("single", "synced"):
        return kind(directory, setup == "synced")
    if kind is not peers.Nats or setup == SCATTERED:
        return None
    return peers.NatsCluster(directory) if setup == "replicas" else peers.ProductionNats(directory)


def measure_round(products: Mapping[str, Product], chosen: Sequence[str], options: Namespace,
                  directory: Path, columns: Round) -> None:
    for setup in chosen:
        for name, make in products.items():
            cluster = make(directory, BACKLOGS.get(setup, setup))
            if cluster and setup in LOADS:
                measure_loads(cluster, LOADS[setup], options, columns[name])
            elif isinstance(cluster, setups.Ours) and setup == SCATTERED:
                backlog.measure_scattered(cluster, options, columns[name])
            elif isinstance(cluster, setups.Ours | peers.Nats | peers.NatsCluster):
                backlog.measure(cluster, options, columns[name], f"{setup}.")
        if setup in LATENCIES:
            measure_latencies(products, setup, options, directory, columns)


def measure_loads(cluster: Cluster, chosen: Sequence[Load], options: Namespace,
                  column: Column) -> None:
    with loads.running(cluster):
        for prefix, flags, our_flags in chosen:
            if not isinstance(cluster, peers.Peer):
                loads.run_load(cluster, options, flags + loads.BEST_FLAGS + our_flags, column,
                               prefix)
            elif prefix in REPEATED_BY_PEERS:
                for name, source in REPEATED_BY_PEERS[prefix].items():
                    column.figures |= {prefix + name + key.removeprefix(source): value
                                       for key, value in column.figures.items()
                                       if key.startswith(f"{source}.")}
            else:
                loads.run_load(cluster, options, flags, column, prefix)
            if chosen is LOADS["single"] and not column.failures:
                column.figures.setdefault("peak_mib", loads.memory_mib(cluster, "VmHWM"))


def measure_latencies(products: Mapping[str, Product], setup: str, options: Namespace,
                      directory: Path, columns: Round) -> None:
    """All get half of the rate that the slowest has reached."""
    prefix, fastest = LATENCIES[setup]
    rates = {name: rate for name, column in columns.items()
             if (rate := column.figures.get(f"{fastest}.per_second"))}
    rate = options.rate or int(min(rates.values(), default=0) / 2)
    for name in rates:
        if cluster := products[name](directory, setup):
            load = Load(prefix, ["--rate", str(rate)], ONE_QUEUE)
            measure_loads(cluster, [load], options, columns[name])
            if f"{prefix}delivery.messages" in columns[name].figures:
                columns[name].figures[f"{prefix}delivery.rate"] = rate
