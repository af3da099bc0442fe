"""Checks that seeds find each of the bugs that are planted in sim-tests/mutants.

  tools/mutants                         all of them
  tools/mutants answer-before-write …   only these

All bugs are compiled into one program, in build/mutants/tree, which includes uncommitted changes.
The results of its runs are kept until that program changes, so a command that was interrupted
goes on where it stopped. A bug that has lost its place, or that is not found, fails the command.

A bug belongs in sim-tests/mutants if only seeds find it, or if it shows that one kind of simulated
fault works. If a named test finds a bug, that test is enough. tools/mutation/planted.py describes
the files.
"""

import argparse
import pathlib
import re
import sys
import tempfile
from collections.abc import Iterator, Sequence

from lib.servers import ROOT, Trouble
from mutation import planted
from mutation.options import add_trial_options, choose_seeds
from mutation.planted import Bug
from mutation.simulator import Simulator
from mutation.switched_tree import SwitchedTree
from mutation.trial import Trial

CORPUS = ROOT / "sim-tests" / "corpus"
MOST_ROUNDS = 100


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME")
    add_trial_options(parser, seeds=1000)
    # A script has the policy that its seed draws.
    either = parser.add_mutually_exclusive_group().add_argument
    either("--policy", help="runs all seeds under this scheduling policy (see rmq-sim run --help)")
    either("--corpus", action="store_true",
           help="shrinks each run that found a bug, and saves it in sim-tests/corpus")
    return parser.parse_args()


def find(trial: Trial[Bug], bugs: Sequence[Bug], seeds: Sequence[int]) -> Iterator[Bug]:
    """Yields each bug that is found. The seeds run in rounds, which end with the last bug.

    A bug can hide another in a shared run, so those that are left get all their seeds again, alone.
    """
    step = max(len(seeds) // MOST_ROUNDS, 10 * trial.jobs)
    for together in sorted({trial.together, 1}, reverse=True):
        trial.together = together
        for start in range(0, len(seeds), step):
            left = [bug for bug in bugs if bug not in trial.kills]
            if not left:
                return
            of_round = seeds[start:start + step]
            print(f"after {start} of {len(seeds)} seeds: {len(left)} bugs, at most {together} in "
                  f"a run", file=sys.stderr)
            trial.record(sorted({*of_round} - {*trial.green, *trial.red}), left)
            trial.hunt(of_round)
            yield from (bug for bug in left if bug in trial.kills)


def why_not_found(trial: Trial[Bug], bug: Bug) -> str:
    if reaching := trial.changing_seeds[bug]:
        return f"not found by the {len(reaching)} of {len(trial.green)} seeds that reach it"
    return f"never reached in {len(trial.green)} seeds"


def keep_smallest_run(simulator: Simulator, bug: Bug, seed: int, jobs: int) -> str:
    """Returns what is left of the run."""
    with tempfile.TemporaryDirectory() as folder:
        script = pathlib.Path(folder, "whole.script")
        simulator.command([bug], "run", "--seed", str(seed), "--save", script)
        output = simulator.command([bug], "shrink", script, "--jobs", str(jobs),
                                   "--out", CORPUS / f"{bug.name}.script").stdout
    left = re.search(r"runs, (\d+ CPU s): from .* to (\d+ operations, \d+ faults)", output)
    if left is None:
        raise Trouble(f"{bug.name} can't be shrunk:\n{output[-4000:]}")
    return f"{left[2]}, {left[1]}"


def corpus_has_lost(simulator: Simulator, bug: Bug) -> bool:
    script = CORPUS / f"{bug.name}.script"
    return script.exists() and simulator.command([bug], "replay", script).returncode == 0


def main() -> None:
    options = parse_options()
    planting = planted.plant(ROOT)
    known = {*planting.bugs, *planting.problems}
    names = sorted(set(options.names) or known)
    if unknown := set(names) - known:
        raise Trouble(f"there is no planted bug {', '.join(sorted(unknown))}")
    for name in names:
        if name in planting.problems:
            print(f"FAILED {name}: {planting.problems[name]}", flush=True)
    bugs = [planting.bugs[name] for name in names if name in planting.bugs]
    if not bugs:
        raise Trouble("there is no bug to look for")

    tree = SwitchedTree("mutants")
    print(f"building {len(planting.bugs)} bugs into one program", file=sys.stderr)
    if not tree.build(planting.sources, options.jobs):
        raise Trouble(f"the simulator does not build; see {tree.log}")
    simulator = Simulator(tree.program, planted.SLOT_COUNT, tree.home / "runs",
                          ("--policy", options.policy) if options.policy else ())
    trial = Trial[Bug](simulator.run, options.jobs, options.together)
    for bug in find(trial, bugs, choose_seeds(simulator, options)):
        seed, failure = trial.kills[bug]
        print(f"found  {bug.name}: seed {seed}: {failure[:240]}", flush=True)
        if options.corpus:
            print(f"shrunk {bug.name}: {keep_smallest_run(simulator, bug, seed, options.jobs)}")
        elif corpus_has_lost(simulator, bug):
            print(f"note   {bug.name}: its script has lost it: tools/mutants --corpus {bug.name}")

    for seed, failure in sorted(trial.red.items()):
        print(f"note   seed {seed} is left out, because it fails without a bug: {failure[:240]}")
    for bug in bugs:
        if bug not in trial.kills:
            print(f"FAILED {bug.name}: {why_not_found(trial, bug)}. {bug.what}")
    print(f"{len(trial.cpu_seconds)} runs took {sum(trial.cpu_seconds):.0f} CPU s")
    print(f"{len(trial.kills)} passed, {len(names) - len(trial.kills)} failed")
    sys.exit(0 if len(trial.kills) == len(names) else 1)
