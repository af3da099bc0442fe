"""Measures the simulator: makes small random changes to the product, and counts those it notices.

  tools/mutation_score                          100 mutants of the servers, in all worlds
  tools/mutation_score src/ha src/broker/broker.cc
                                                mutants of these folders and files
  tools/mutation_score --commits HEAD~5..HEAD   mutants of the lines that these commits changed
  tools/mutation_score --with sites src/ha      only with seeds that have these traits
  tools/mutation_score --rerun src/ha/node.cc:40:7:if-false …
                                                these mutants of the last build, each alone

All mutants are compiled into one program, in build/mutation/tree. The results of its runs are kept
until that program changes, so a second sample, or a command that was interrupted, reuses them.
"""

import argparse
import json
import pathlib

from lib.servers import ROOT, Trouble
from mutation import build, report, selection
from mutation.mutant import KINDS, Mutant
from mutation.options import add_trial_options, choose_seeds, positive
from mutation.simulator import Simulator
from mutation.trial import Trial

SERVERS = [f"src/{name}" for name in ("broker", "store", "ha", "controller", "namesrv", "proxy")]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("places", nargs="*", metavar="PATH", help=f"default: {' '.join(SERVERS)}")
    add("--commits", metavar="RANGE", help="mutates only the lines that these commits changed")
    add("--whole-files", action="store_true", help="with --commits: all lines of the changed files")
    add("--kinds", nargs="+", choices=KINDS, default=list(KINDS), help="default: all")
    add("--sample", type=positive, default=100, help="the number of mutants (default 100)")
    add("--sample-seed", type=int, default=1, help="another number draws another sample")
    add("--rerun", nargs="+", metavar="NAME", help="runs these mutants without a new build")
    add_trial_options(parser, seeds=20)
    add("--json", type=pathlib.Path, metavar="FILE", help="writes the results, with each kill")
    options = parser.parse_args()
    if options.rerun and (options.places or options.commits):
        parser.error("--rerun takes neither paths nor --commits")
    if options.whole_files and not options.commits:
        parser.error("--whole-files needs --commits")
    if options.json and not options.json.parent.is_dir():
        parser.error(f"--json: there is no folder {options.json.parent}")
    return options


def build_chosen_code(options: argparse.Namespace) -> list[Mutant]:
    """Returns the mutants of the chosen files or lines."""
    paths = set(selection.sources_under(ROOT, options.places or
                                        (["src"] if options.commits else SERVERS)))
    if options.commits:
        changed = selection.changed_lines(ROOT, options.commits)
        paths &= set(changed)
        if not paths:
            raise Trouble(f"{options.commits} changes no source that can be mutated")
    # The servers always get their switches, so that most choices share one build.
    built = build.build(sorted(paths.union(selection.sources_under(ROOT, SERVERS))), options.jobs)
    chosen = [mutant for mutant in built if mutant.path in paths]
    if options.commits and not options.whole_files:
        return [mutant for mutant in chosen if selection.touches(mutant, changed[mutant.path])]
    return chosen


def main() -> None:
    options = parse_options()
    if options.rerun:
        population = build.last_build()
        sample = selection.named(population, options.rerun)
    else:
        population = build_chosen_code(options)
        sample = selection.draw((mutant for mutant in population if mutant.kind in options.kinds),
                                options.sample, options.sample_seed)
    if not sample:
        raise Trouble("the chosen code has no mutants of these kinds")
    slot_count = max(mutant.slot for mutant in build.last_build()) + 1
    simulator = Simulator(build.TREE.program, slot_count, build.TREE.home / "runs")
    trial = Trial[Mutant](simulator.run, options.jobs, 1 if options.rerun else options.together)
    trial.record(choose_seeds(simulator, options), sample)
    trial.hunt(trial.green)
    summary = report.summarize(trial, population)
    print("\n".join(report.lines(summary, with_kills=bool(options.rerun))))
    if options.json:
        options.json.write_text(json.dumps(summary, indent=1) + "\n")
