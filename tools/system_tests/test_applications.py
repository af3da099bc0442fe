"""`rmq-sim serve` finds the bugs that are planted in two services, and passes them without a bug.

tools/interop/shop/README.md describes the services. By default each bug gets one short run, with
only the kind of fault that is certain to show it.

--rounds N measures instead: each bug gets N seeds from --seed on, and the correct service 2 N. All
of these runs have the same flags, with the default faults and kill-application. -rP prints a table.
"""

import argparse
import statistics
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import pytest

from lib import shop
from lib.shop import Outcome, Run


class Bug(NamedTuple):
    fault: str  # the kind that aims at it
    listed_in: str  # the list of the report that names its messages


BUGS = {
    "not-idempotent": Bug("deliver-twice", "deliveredTwice"),
    "swallowed-error": Bug("refuse-sends", "dropped"),
    "wrong-checker": Bug("lose-commit", "rolledBackAfterCommit"),
    "early-ack": Bug("kill-application", "acknowledgedBeforeKill"),
}
NO_BUG = "none"
SIDE_BY_SIDE = 3  # runs of one service; they mostly wait
MOST_SECONDS, LEAST_SHARE = 60, 0.9  # A bug must show that soon, in that share of its seeds.


def brief_runs(service: str, seed: int) -> list[Run]:
    """Billing is slow here, so that a kill comes before its end even on a busy machine."""
    faults = {name: bug.fault for name, bug in BUGS.items()}
    faults = {NO_BUG: ",".join([*faults.values(), "reorder"]), **faults}
    return [Run(service, bug, seed, kinds, orders=16, provider_millis=2000)
            for bug, kinds in faults.items()]


def measured_runs(service: str, first_seed: int, rounds: int) -> list[Run]:
    return [Run(service, bug, first_seed + number, "default,kill-application")
            for bug, count in {NO_BUG: 2 * rounds, **dict.fromkeys(BUGS, rounds)}.items()
            for number in range(count)]


def named_faults(bug: Bug, outcome: Outcome) -> set[str]:
    """Returns the kinds of the faults that the report names for wrongly booked payments."""
    kinds = {fault["number"]: fault["kind"] for fault in outcome.report["faults"]}
    return {kinds[entry["fault"]] for entry in outcome.report[bug.listed_in]
            if entry["keys"] in outcome.wrong and entry["fault"]}


def objection(run: Run, outcome: Outcome, is_measured: bool) -> str:
    """Returns why the run is not as it should be, or "" if it is."""
    if run.bug == NO_BUG:
        struck = {fault["kind"] for fault in outcome.report["faults"]}
        if outcome.exit_code != 0:
            return f"it has ended with {outcome.exit_code}; wrongly booked: {sorted(outcome.wrong)}"
        missing = sorted({bug.fault for bug in BUGS.values()} - struck)
        return f"it had no fault of the kinds {missing}" if missing and not is_measured else ""
    if outcome.exit_code == 0 or not outcome.wrong:
        return f"it has ended with {outcome.exit_code}, and the driver has found no wrong booking"
    if not named_faults(BUGS[run.bug], outcome):
        return f"{BUGS[run.bug].listed_in} names no fault for any of {sorted(outcome.wrong)}"
    is_late = is_measured and outcome.seconds > MOST_SECONDS
    return f"it took {outcome.seconds:.0f} s" if is_late else ""


@pytest.mark.seconds(40)
@pytest.mark.parametrize("service", [pytest.param(name, marks=pytest.mark.clients(service))
                                     for name, service in shop.SERVICES.items()])
def test_a_bug_fails_the_run_and_is_named(service: str, options: argparse.Namespace,
                                          directory: Path, binaries: Path) -> None:
    runs = (measured_runs(service, options.seed, options.rounds) if options.rounds
            else brief_runs(service, options.seed))
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        outcomes = list(pool.map(
            lambda run: shop.carry_out(run, directory / f"{run.bug}-{run.seed}", binaries), runs))

    failures = []
    print(f"{service:<16} as expected   median  longest")
    for bug in (NO_BUG, *BUGS):
        results = [(run, outcome) for run, outcome in zip(runs, outcomes, strict=True)
                   if run.bug == bug]
        objections = [f"{bug}, seed {run.seed}: {why}" for run, outcome in results
                      if (why := objection(run, outcome, bool(options.rounds)))]
        good, seconds = len(results) - len(objections), [outcome.seconds for _, outcome in results]
        print(f"{bug:<16} {good:>5} of {len(results):<2} {statistics.median(seconds):>6.0f} s "
              f"{max(seconds):>6.0f} s", *objections, sep="\n    ")
        if good / len(results) < (1 if bug == NO_BUG else LEAST_SHARE):
            failures += objections
    assert not failures
    assert not [outcome.report["violations"] for outcome in outcomes
                if outcome.report["violations"]]
