"""tools/bench --security: what signatures and TLS cost one broker."""

from argparse import Namespace
from pathlib import Path

from benchmarks import loads, setups
from benchmarks.table import LIBRARY, Column, Comparison, Round, by_client, rows_of_sends

KINDS = ("open", "signed", "TLS")
ROWS = by_client(LIBRARY, *(
    row for kind in KINDS
    for row in rows_of_sends(f"{kind}.send64", f"{kind}, 1 KiB, 64 in flight")))


def comparison(options: Namespace) -> Comparison:
    builds = setups.builds(options)

    def measure_round(directory: Path, columns: Round) -> None:
        for name, build in builds.items():
            measure_library(directory, build, options, columns[name])

    return Comparison(ROWS, list(builds), measure_round)


def measure_library(directory: Path, build: setups.Build, options: Namespace,
                    column: Column) -> None:
    flags = ["--windows", "64", "--no-consume", *loads.BEST_FLAGS, *loads.ONE_QUEUE]
    for kind in KINDS:
        cluster = setups.OurBroker(directory, build, setups.BEST_KEYS, signed=kind == "signed",
                                   tls=kind == "TLS")
        with loads.running(cluster):
            loads.run_load(cluster, options, flags, column, f"{kind}.")
