"""The options that tools/mutation_score and tools/mutants share."""

import argparse
import os

from lib.servers import Trouble
from mutation.simulator import Simulator


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text} is less than 1")
    return int(text)


def add_trial_options(parser: argparse.ArgumentParser, seeds: int) -> None:
    add = parser.add_argument
    add("--seeds", type=positive, default=seeds, help=f"the number of seeds (default {seeds})")
    add("--first", type=positive, default=1, help="the first seed (default 1)")
    add("--together", type=positive, default=32,
        help="the most mutants in one run (default 32); 1 is exact and much slower")
    add("--jobs", type=positive, default=os.cpu_count() or 1, help="default: one for each core")
    add("--world", default="all", help="as for rmq-sim hunt (default all)")
    add("--with", dest="traits", metavar="TRAITS", help="as for rmq-sim hunt: only such seeds")


def choose_seeds(simulator: Simulator, options: argparse.Namespace) -> list[int]:
    """Returns the seeds that a hunt with these options would run, in its order."""
    traits = ["--with", options.traits] if options.traits else ["--world", options.world]
    listed = simulator.command([], "hunt", "--list", "--first", str(options.first),
                               "--seeds", str(options.seeds), *traits)
    if listed.returncode != 0:
        raise Trouble(listed.stdout.strip())
    return [int(seed) for seed in listed.stdout.split()]
