"""tools/bench --security: what signatures and TLS cost one broker.

The set-up "library" measures the whole broker under the client library. The set-up "executor" gives
the broker a network thread, and measures its main thread alone. That thread limits the rate however
many cores there are.
"""

from argparse import Namespace
from pathlib import Path

from benchmarks import loads, setups
from benchmarks.table import (LIBRARY, RAW_FRAMES, Column, Comparison, Round, Row, by_client,
                              cpu_row, rate_row, rows_of_sends)

KINDS = ("open", "signed", "TLS")
THREAD_KEYS = {"serverSelectorThreads": 1, "serverSelectorAfter": 0}
WINDOWS = (4096, 64)


def rows_of_executor(window: int) -> list[Row]:
    rows = []
    for kind in ("open", "signed"):
        key = f"executor.{kind}.send{window}"
        rows += [rate_row(key, f"network thread, {kind}, {window:,} in flight"), cpu_row(key),
                 Row(f"{key}.main_thread_cpu_us", "  main thread's CPU", "µs/message", 2, False)]
    return [*rows,
            Row(f"executor.growth{window}", "  main thread, signed ÷ open", "times", 2, False)]


ROWS = [
    *by_client(LIBRARY, *(row for kind in KINDS for row in
                          rows_of_sends(f"{kind}.send64", f"{kind}, 1 KiB, 64 in flight"))),
    *by_client(RAW_FRAMES, *(row for window in WINDOWS for row in rows_of_executor(window))),
]


def comparison(options: Namespace) -> Comparison:
    builds = setups.builds(options)

    def measure_round(directory: Path, columns: Round) -> None:
        for setup in options.setups or SETUPS:
            for name, build in builds.items():
                SETUPS[setup](directory, build, options, columns[name])

    return Comparison(ROWS, list(builds), measure_round)


def measure_library(directory: Path, build: setups.Build, options: Namespace,
                    column: Column) -> None:
    flags = ["--windows", "64", "--no-consume", *loads.BEST_FLAGS, *loads.ONE_QUEUE]
    for kind in KINDS:
        cluster = setups.OurBroker(directory, build, setups.BEST_KEYS, signed=kind == "signed",
                                   tls=kind == "TLS")
        with loads.running(cluster):
            loads.run_load(cluster, options, flags, column, f"{kind}.")


def measure_executor(directory: Path, build: setups.Build, options: Namespace,
                     column: Column) -> None:
    flags = ["--windows", ",".join(map(str, WINDOWS)), "--no-consume", *loads.BEST_FLAGS,
             *loads.RAW]
    for kind in ("open", "signed"):
        cluster = setups.OurBroker(directory, build, {**setups.BEST_KEYS, **THREAD_KEYS},
                                   signed=kind == "signed")
        with loads.running(cluster):
            results = loads.results_of(cluster, options, [*cluster.load_command(), *flags], column)
        for result in results:
            result["main_thread_cpu_us"] = result["main_thread_ns"] / 1000 / result["messages"]
            loads.add_result(column, f"executor.{kind}.{loads.name_of(result)}", result)
    for window in WINDOWS:
        unsigned, signed = (column.figures.get(f"executor.{kind}.send{window}.main_thread_cpu_us")
                            for kind in ("open", "signed"))
        if unsigned and signed:
            column.figures[f"executor.growth{window}"] = signed / unsigned


SETUPS = {"library": measure_library, "executor": measure_executor}
