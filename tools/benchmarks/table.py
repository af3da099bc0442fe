"""The table of tools/bench: a row for each figure, and a column for each kind of servers."""

import statistics
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

RAW_FRAMES, LIBRARY, BATCHING, JAVA = "raw", "C++", "C++ batching", "Java"
CLIENTS = {
    RAW_FRAMES: "mqbench --raw, which encodes a request once and bypasses the client library",
    LIBRARY: "our client library, with a request for each message",
    BATCHING: "our client library with auto_batch",
    JAVA: "Apache's remoting client 5.5.0, with a request for each message",
}


class Row(NamedTuple):
    key: str  # of its figure in a Column
    what: str
    unit: str
    decimals: int
    more_is_better: bool
    client: str = "-"  # that put the load on RocketMQ's servers; see CLIENTS


class Column:
    """What one round has measured with one kind of servers."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.figures: dict[str, float] = {}
        self.failures: list[str] = []

    def add(self, load: str, figures: Mapping[str, float]) -> None:
        """Stores each figure under the key LOAD.NAME, and prints the main ones."""
        self.figures |= {f"{load}.{name}": value for name, value in figures.items()}
        shown = (f"{name} {value:.{2 if value < 100 else 0}f}" for name, value in figures.items()
                 if value and name.endswith(("per_second", "cpu_us", "p99_us", "p999_us")))
        print(f"{self.name} {load}: {', '.join(shown)}", flush=True)

    def fail(self, reason: str) -> None:
        """Notes why figures are missing."""
        self.failures.append(f"{self.name}: {reason}")
        print(self.failures[-1], flush=True)


Round = Mapping[str, Column]  # by name


class Comparison(NamedTuple):
    rows: Sequence[Row]
    columns: Sequence[str]
    # Fills the columns of a round. The servers go into the directory, which does not exist yet.
    measure: Callable[[Path, Round], None]
    notes: str = ""  # printed below the table


def by_client(client: str, *rows: Row) -> list[Row]:
    return [row._replace(client=client) for row in rows]


def rate_row(key: str, what: str, unit: str = "messages/s") -> Row:
    return Row(f"{key}.per_second", what, unit, 0, True)


def cpu_row(key: str, what: str = "  server CPU", unit: str = "µs/message") -> Row:
    return Row(f"{key}.server_cpu_us", what, unit, 2, False)


def client_cpu_row(key: str) -> Row:
    return Row(f"{key}.client_cpu_us", "  load generator's CPU", "µs/message", 2, False)


def latency_rows(key: str, *percentiles: str) -> list[Row]:
    return [Row(f"{key}.p{name.replace('.', '')}_us", f"  latency p{name}", "µs", 0, False)
            for name in percentiles]


def rows_of_sends(key: str, what: str) -> list[Row]:
    return [rate_row(key, what), cpu_row(key), client_cpu_row(key),
            *latency_rows(key, "99", "99.9")]


def print_table(comparison: Comparison, rounds: Sequence[Round]) -> None:
    names = comparison.columns
    headings = [*names, "ratio"] if len(names) > 1 else names
    print(f"\n| median | client | unit | {' | '.join(headings)} |")
    print("|---|---|---|" + "---:|" * len(headings))
    used = set()
    for row in comparison.rows:
        values = [median(row.key, [each[name] for each in rounds]) for name in names]
        if all(value is None for value in values):
            continue
        cells = ["-" if value is None else f"{value:.{row.decimals}f}" for value in values]
        if len(names) > 1:
            cells.append(ratio(values[0], values[1:], row.more_is_better))
        what = row.what.replace("  ", "&nbsp;&nbsp;")
        print(f"| {what} | {row.client} | {row.unit} | {' | '.join(cells)} |")
        used.add(row.client)
    print()
    for client, meaning in CLIENTS.items():
        if client in used:
            print(f"{client}: {meaning}.")
    if len(names) > 1:
        print("ratio: how many times better the first is than the best other (below 1: worse).")
    if comparison.notes:
        print(f"\n{comparison.notes}")


def failures(rounds: Sequence[Round]) -> list[str]:
    return [f"round {number}, {failure}" for number, columns in enumerate(rounds, 1)
            for column in columns.values() for failure in column.failures]


def median(key: str, columns: Sequence[Column]) -> float | None:
    measured = [column.figures[key] for column in columns if key in column.figures]
    return statistics.median(measured) if measured else None


def ratio(first: float | None, others: Sequence[float | None], more_is_better: bool) -> str:
    known = [other for other in others if other is not None]
    if not first or not known or not all(known):
        return "-"
    return f"{first / max(known) if more_is_better else min(known) / first:.2f}"
