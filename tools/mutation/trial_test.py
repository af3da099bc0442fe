"""Which runs a trial makes, how it judges them, and how its sample is chosen."""

import pathlib
import subprocess
import tempfile
import unittest
import zlib

from lib.servers import Trouble
from mutation import report, selection
from mutation.mutant import CHANGES, REACHED, Mutant
from mutation.simulator import Run, Simulator
from mutation.trial import Trial

MUTANTS = [Mutant("src/a.cc", slot + 1, slot + 1, 1, "if-false", f"c{slot}", slot)
           for slot in range(4)]
SEEDS = range(1, 6)


def trial_of(flags, fails):
    """`flags` gives a run's table, and `fails` its outcome, from the seed and the active slots."""
    runs = []

    def run_seed(seed, mutants, _):
        active = {mutant.slot for mutant in mutants}
        runs.append((seed, active))
        return Run("violation: I1" if fails(seed, active) else None, 0.1,
                   zlib.compress(bytes(flags(seed, active))))

    trial = Trial(run_seed, jobs=1, together=8)
    trial.record(SEEDS, MUTANTS)
    trial.hunt(SEEDS)
    return report.summarize(trial, MUTANTS), runs


def all_change(*_):
    return [REACHED | CHANGES] * len(MUTANTS)


def verdicts(summary):
    return [mutant["verdict"] for mutant in summary["mutants"]]


class TrialTest(unittest.TestCase):
    def test_survivors_are_sorted_by_how_far_they_came(self):
        summary, _ = trial_of(lambda *_: [0, REACHED, REACHED | CHANGES, REACHED | CHANGES],
                              lambda _, active: 3 in active)
        self.assertEqual(verdicts(summary), ["unreached", "unchanged", "unnoticed", "killed"])
        self.assertEqual(list(report.lines(summary, with_kills=False))[-2:], [
            "Conditions that are never true: 2 of 4 (50 %); 1 of those are never reached",
            "Mutants killed: 1 of 4 (25 %)"])

    def test_a_mutant_runs_only_where_it_changes_something_until_it_is_killed(self):
        _, runs = trial_of(lambda seed, _: [CHANGES * (seed in (2, 4, 5)), 0, 0, 0],
                           lambda seed, active: seed >= 4 and active)
        self.assertEqual([run for run in runs if run[1]], [(2, {0}), (4, {0})])

    def test_a_failing_shared_run_kills_only_the_mutant_that_fails_alone(self):
        summary, _ = trial_of(all_change,
                              lambda seed, active: seed == 3 and (2 in active or {0, 1} <= active))
        self.assertEqual(verdicts(summary), ["unnoticed", "unnoticed", "killed", "unnoticed"])

    def test_a_mutant_that_another_one_makes_unreachable_runs_again(self):
        summary, _ = trial_of(lambda _, active: [CHANGES, CHANGES * (0 not in active), 0, 0],
                              lambda seed, active: seed == 3 and active == {1})
        self.assertEqual(verdicts(summary)[1], "killed")

    def test_a_seed_that_fails_without_a_mutant_kills_none_and_is_reported(self):
        summary, _ = trial_of(all_change, lambda seed, _: seed == 2)
        self.assertEqual((summary["killed"], summary["seeds"]), (0, 4))
        self.assertEqual(summary["redSeeds"], [{"seed": 2, "failure": "violation: I1"}])

    def test_there_is_no_score_if_every_seed_fails(self):
        with self.assertRaisesRegex(Trouble, "every seed fails"):
            trial_of(all_change, lambda *_: True)


class SimulatorTest(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def failure_of(self, script):
        program = self.folder / "sim"
        program.write_text(f"#!/bin/sh\n{script}\n")
        program.chmod(0o755)
        return Simulator(program, 4, self.folder / "runs").run(1, [], cpu_limit=1).failure

    def test_violations_assertions_crashes_and_hangs_are_failures(self):
        self.assertIsNone(self.failure_of("echo passed"))
        # The fifth argument is the file of --json.
        results = '{"violations": [{"checker": "I1", "text": "lost"}]}'
        self.assertEqual(self.failure_of(f"echo '{results}' > $5; exit 1"), "violation: I1: lost")
        self.assertRegex(self.failure_of("echo 'FAILED: I1'; exit 1"), "^crash: exit code 1")
        self.assertRegex(self.failure_of("echo 'a.cc:1: assertion failed: x'; kill -ABRT $$"),
                         "^assertion: a.cc:1")
        self.assertRegex(self.failure_of("kill -SEGV $$"), "^crash")
        self.assertRegex(self.failure_of("while :; do :; done"), "^hang")

    def test_a_run_is_not_repeated_while_the_program_stays_the_same(self):
        for _ in range(2):
            self.failure_of(f"echo ran >> {self.folder}/log")
        self.assertEqual((self.folder / "log").read_text(), "ran\n")


class SelectionTest(unittest.TestCase):
    def test_a_sample_depends_on_its_seed_and_not_on_line_numbers(self):
        def drawn(seed, shift):
            mutants = [Mutant("a.cc", i + shift, i + shift, 1, "clause", f"c{i}", i)
                       for i in range(100)]
            return [mutant.code for mutant in selection.draw(mutants, 10, seed)]

        self.assertEqual(len(drawn(1, 0)), 10)
        self.assertEqual(drawn(1, 0), drawn(1, 7))
        self.assertNotEqual(drawn(1, 0), drawn(2, 0))

    def test_the_lines_of_a_range_are_found_where_they_are_now(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "src").mkdir()
        git = ["git", "-C", root, "-c", "user.name=test", "-c", "user.email=test@example.com"]
        subprocess.run([*git, "init", "-q"], check=True)
        for text in ("a\nb\n", "a\nchanged\n", "later\na\nchanged\n"):
            for name in ("a.cc", "a_test.cc"):
                (root / "src" / name).write_text(text)
            subprocess.run([*git, "add", "."], check=True)
            subprocess.run([*git, "commit", "-qm", "change"], check=True)
        self.assertEqual(selection.changed_lines(root, "HEAD~2..HEAD~1"), {"src/a.cc": {3}})
        self.assertEqual(selection.sources_under(root, ["src/"]), ["src/a.cc"])
        with self.assertRaisesRegex(Trouble, "src/none has no"):
            selection.sources_under(root, ["src/none"])


if __name__ == "__main__":
    unittest.main()
