"""Tests the runner behind scripts/test, with the real ctest over small shell commands."""
import contextlib
import io
import itertools
import os
import random
import re
import subprocess
import sys
import tempfile
import time
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parents[2]
import changes  # noqa: E402
from suite import debian_13, rotation, runner, sanitizers, shards, stages  # noqa: E402
from suite.commands import Commands, DeadlineReached  # noqa: E402
from suite.report import Report  # noqa: E402
from suite.runner import Batch, Program, Runner  # noqa: E402
from suite.shards import Stage  # noqa: E402

DOCTEST = "echo '[doctest] test cases: 5 | 4 passed | 1 failed | 0 skipped'; exit 1"
UNITTEST = "echo \"test_a (A.test_a) ... skipped 'an hour'\"; echo Ran 3 tests in 1s; echo; echo 'OK (skipped=1)'"


class SilentCommands(Commands):
    def started(self, words, environment=None, output=None):
        return super().started(words, environment, output or subprocess.DEVNULL)


class DeadlineAfterAFailure(SilentCommands):
    """The deadline comes as soon as the output names a failure."""

    def succeeds(self, child):
        while "***Failed" not in sys.stdout.getvalue():
            assert child.poll() is None
            time.sleep(0.01)
        self.deadline = 0
        return super().succeeds(child)


class InFolder(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))


class Running(InFolder):
    def setUp(self):
        super().setUp()
        self.enterContext(mock.patch.object(runner, "BUILD", self.folder))
        self.runner = Runner(SilentCommands(), Report(skips_fail=False), lambda: {"qemu": "needs QEMU"})

    def batch(self, **scripts):
        (self.folder / "dev").mkdir(exist_ok=True)
        (self.folder / "dev" / "CTestTestfile.cmake").write_text("".join(
            f"add_test({name} {f'sh -c [=[{script}]=]' if script else '/not/built'})\n"
            f"set_tests_properties({name} PROPERTIES SKIP_RETURN_CODE 77)\n" for name, script in scripts.items()))
        return Batch("batch", "dev", [Program(name, frozenset()) for name in scripts], jobs=2)

    def summary(self):
        return "\n".join(self.runner.report.summary())

    def test_cases_are_counted_and_the_last_line_gives_the_totals(self):
        self.runner.test(self.batch(in_cpp=DOCTEST, in_python=UNITTEST, plain="true", crash="kill -SEGV $$"))
        self.assertEqual(self.summary().splitlines()[-2:], ["1 skipped", "7 passed, 2 failed"])
        self.assertIn("an hour: a case of in_python", self.summary())
        self.assertIn("batch: crash failed", self.summary())

    def test_a_program_that_fails_after_its_cases_have_passed_is_a_failure(self):
        self.runner.test(self.batch(leaks=f"{UNITTEST}; exit 23"))
        self.assertEqual(self.runner.report.failed, 1)

    def test_a_program_that_was_not_built_is_a_failure_and_no_skip(self):
        self.runner.test(self.batch(missing=""))
        self.assertEqual((self.runner.report.failed, self.runner.report.skipped), (1, {}))

    def test_the_summary_names_the_ten_slowest_tests(self):
        self.runner.report.seconds = {f"test{number}": 10.0 * number for number in range(12)}
        listed = [line.split() for line in self.summary().splitlines() if "  test" in line]
        self.assertEqual((len(listed), listed[0], listed[-1]), (10, ["1m50s", "test11"], ["0m20s", "test2"]))

    def test_what_the_machine_cannot_run_is_named_and_fails_only_in_ci(self):
        programs = [Program("guest", frozenset({"live", "qemu"})), Program("veth", frozenset({"live"}))]
        for is_ci in (False, True):
            self.runner.report = Report(skips_fail=is_ci)
            self.assertEqual(self.runner.runnable(programs), programs[1:])
            self.runner.test(self.batch(gives_up="echo needs root; exit 77"))
            self.assertEqual(self.runner.report.failed, 2 * is_ci)
            self.assertRegex(self.summary(), "guest.*needs QEMU|needs QEMU: guest")
            self.assertRegex(self.summary(), "gives_up.*needs root|needs root: gives_up")

    def test_a_failure_before_the_deadline_counts_and_the_test_that_is_cut_off_does_not(self):
        self.runner.commands = DeadlineAfterAFailure()
        with self.assertRaises(DeadlineReached):
            self.runner.test(self.batch(endless="sleep 60", broken="false"))
        self.assertEqual(self.runner.report.findings, ["batch: broken failed before the deadline"])

    def test_a_shard_that_the_deadline_cuts_off_or_leaves_out_is_reported_without_failing(self):
        def endless(runner):
            runner.commands.deadline = 0
            runner.check("sleep", "60")

        self.runner.commands.deadline = time.time() + 3600
        stages.run(self.runner, [Stage("long", endless, 90), Stage("quick", lambda each: each.check("true"), 1),
                                 Stage("endless", endless, 1)])
        self.assertRegex(self.summary(), "long .*not started.*\nquick .*ok\nendless .*cut off")
        self.assertEqual(self.summary().splitlines()[-1], "1 passed, 0 failed")

    def test_a_failed_step_fails_its_stage_and_the_next_stage_runs(self):
        stages.run(self.runner, [Stage("first", lambda each: each.install("no-such-group"), 1),
                                 Stage("second", lambda each: each.check("true"), 1)])
        self.assertRegex(self.summary(), "first .*FAILED\nsecond .*ok")
        self.assertEqual(self.runner.report.failed, 1)

    def test_an_idle_shard_runs_beside_the_others_and_has_its_own_outcome(self):
        done = self.folder / "done"
        self.batch(waits=f"timeout 10 sh -c 'until [ -e {done} ]; do sleep 0.01; done'", broken="false")
        self.enterContext(mock.patch.multiple(self.runner, install=mock.DEFAULT, build=mock.DEFAULT))
        idle = [Stage(f"idle-{name}", shards.Soak([name]), 60, is_idle=True) for name in ("waits", "broken")]
        both = stages.overlapped("both", [*idle, Stage("busy", lambda each: each.check("touch", str(done)), 2)])
        stages.run(self.runner, [both])
        self.assertRegex(self.summary(), "busy .*ok\nidle-broken .*FAILED\nidle-waits .*ok\nboth .*FAILED")
        self.assertEqual((both.minutes, self.summary().splitlines()[-1]), (2, "2 passed, 1 failed"))

    def test_a_parallel_shard_runs_its_parts_beside_each_other_and_counts_each(self):
        done = self.folder / "done"
        self.batch(waits=f"timeout 10 sh -c 'until [ -e {done} ]; do sleep 0.01; done'", broken="false", last=f"touch {done}")
        self.enterContext(mock.patch.multiple(self.runner, install=mock.DEFAULT, build=mock.DEFAULT))
        shards.in_parallel([shards.Soak(["waits"])], [shards.Soak(["broken"]), shards.Soak(["last"])])(self.runner)
        self.assertEqual(self.summary().splitlines()[-1], "2 passed, 1 failed")

    def test_a_computation_runs_beside_a_soak_at_idle_priority_and_counts_each_command(self):
        done = self.folder / "done"
        self.batch(last=f"touch {done}")
        self.enterContext(mock.patch.multiple(self.runner, install=mock.DEFAULT, build=mock.DEFAULT))
        waits = ["timeout", "10", "sh", "-c", f"until [ -e {done} ]; do sleep 0.01; done; chrt -p $$ | grep SCHED_IDLE"]
        shards.in_parallel([shards.Computation([waits, ["false"]])], [shards.Soak(["last"])])(self.runner)
        self.assertEqual(self.summary().splitlines()[-1], "2 passed, 1 failed")

    def test_a_computation_that_failed_before_the_deadline_counts(self):
        def cut_off(child):
            if child.args[-1] == "false":
                return child.wait() == 0
            raise DeadlineReached

        with mock.patch.object(self.runner.commands, "succeeds", cut_off), self.assertRaises(DeadlineReached):
            with self.runner.checking_when_idle([["false"], ["sleep", "600"]]):
                pass
        self.assertEqual(self.summary().splitlines()[-1], "0 passed, 1 failed")

    def test_a_group_is_installed_once(self):
        with mock.patch.object(self.runner, "require") as require:
            for group in ("offline", "test", "offline"):
                self.runner.install(group)
        self.assertEqual([call.args[-1] for call in require.call_args_list], ["offline", "test"])

    def test_a_case_without_its_counterpart_fails_only_in_ci(self):
        for is_ci in (False, True):
            self.runner.report = Report(skips_fail=is_ci)
            self.runner.test(self.batch(slow=UNITTEST, alone=UNITTEST.replace("an hour", "needs kube-apiserver")))
            self.assertEqual(self.runner.report.failed, int(is_ci))
            self.assertIn("needs kube-apiserver", self.summary())

    def test_only_a_shard_that_passed_or_had_a_whole_turn_counts_as_run(self):
        def cut_off(runner):
            runner.commands.deadline = time.time() + 300
            raise DeadlineReached

        listed = [Stage("passes", lambda each: each.check("true"), 1), Stage("fails", lambda each: each.check("false"), 1),
                  Stage("endless", cut_off, 1), Stage("late", cut_off, 1), Stage("left-out", print, 10)]
        self.runner.commands.deadline = time.time() + 3600
        with mock.patch.object(rotation, "HISTORY", self.folder / "history"), mock.patch.object(stages, "SHARDS", listed):
            self.assertEqual(rotation.last_runs(), {})
            stages.run(self.runner, listed)
            self.assertEqual(set(rotation.last_runs()), {"passes", "endless"})

    def test_a_sanitizer_report_is_a_failure(self):
        (self.folder / "report.neuwerkd.7").write_text("==7==ERROR\nSUMMARY: AddressSanitizer: 8 byte(s) leaked\n")
        sanitizers.add_reports(self.runner, self.folder)
        self.assertIn("8 byte(s) leaked", self.summary())
        self.assertEqual(self.runner.report.failed, 1)


class Selection(unittest.TestCase):
    def test_the_released_stage_names_select_something(self):
        for word in ("tidy", "unit", "live", "mutants", "asan", "tsan", "fuzz", "images"):
            self.assertTrue(stages.selected_by(word), word)
        self.assertEqual([each.name for each in stages.selected_by("asan")], ["asan-unit", "asan-live"])
        self.assertEqual(stages.selected_by("asna"), [])

    def test_changed_shards_follow_the_overdue_one_and_the_oldest_run_goes_first(self):
        listed = [Stage(name, print, rotation.OVERDUE_MINUTES, (f"{name}/",)) for name in "abcde"]

        def order(last_run, turn):
            changed = {Path("b/x.cpp"), Path("d/y.cpp"), Path("README.md")}
            return "".join(shard.name for shard in rotation.ci_order(listed, changed, last_run, turn))
        self.assertEqual(order({"a": 3, "b": 5, "c": 1, "d": 4, "e": 2}, 0), "cdbea")
        self.assertEqual([order({}, turn) for turn in range(3)], ["abdce", "bdcea", "cdbea"])

    def test_every_path_of_a_shard_exists(self):
        for shard in shards.SHARDS:
            for prefix in shard.paths:
                self.assertTrue(any(ROOT.glob(f"{prefix}*")), (shard.name, prefix))

    def test_every_part_belongs_to_a_shard(self):
        started = []
        for kind in (shards.Soak, shards.Computation):
            self.enterContext(mock.patch.object(kind, "running", lambda part, _: contextlib.nullcontext(started.append(part))))
        for shard in stages.selected_by("parallel"):
            shard.action(mock.MagicMock())
        self.assertCountEqual(started, [part.action for part in shards.PARTS])

    def test_every_user_of_a_system_library_or_program_triggers_the_shard_of_debian_13(self):
        use = re.compile(r'#include <(curl|openssl|systemd)/|"nft"')
        sources = [path for folder in ("cli", "userspace") for path in (ROOT / folder).rglob("*.[ch]*") if "test" not in path.name]
        users = [str(path.relative_to(ROOT)) for path in sources if path.is_file() and use.search(path.read_text())]
        self.assertGreater(len(users), 20)
        self.assertEqual([path for path in users if not path.startswith(debian_13.PATHS)], [])


class Rotation(unittest.TestCase):
    """Simulates CI runs in which every path has changed."""

    def never_started(self, turns, spare_minutes, keeps_machine):
        changed, last_run = {Path(f"{prefix}x") for shard in shards.SHARDS for prefix in shard.paths}, {}
        for number, turn in enumerate(turns, 1):
            left = spare_minutes
            for shard in rotation.ci_order(shards.SHARDS, changed, last_run if keeps_machine else {}, turn):
                if shard.minutes <= left:
                    left -= shard.minutes
                    last_run[shard.name] = number
        return [shard.name for shard in shards.SHARDS if shard.name not in last_run]

    def test_every_shard_starts_on_one_machine_whatever_the_commit_counts(self):
        for seed, (spare_minutes, run_count) in itertools.product(range(5), ((20, 25), (45, 10))):
            turns = sorted(random.Random(seed).sample(range(1000), run_count))
            self.assertEqual(self.never_started(turns, spare_minutes, keeps_machine=True), [], seed)

    def test_every_shard_starts_if_each_commit_gets_a_new_machine(self):
        for first in (0, 7, 1234):
            self.assertEqual(self.never_started(range(first, first + 10), 45, keeps_machine=False), [], first)

    def test_no_shard_takes_much_more_than_ten_minutes(self):
        self.assertEqual([shard.name for shard in shards.SHARDS if shard.minutes > 12], [])


class Changes(InFolder):
    def commit(self, root, name, hour):
        (root / name).write_text(name)
        date = f"2030-01-01T{hour:02}:00:00Z"
        for words in (["add", name], ["-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "-m", name]):
            subprocess.run(["git", *words], cwd=root, env={**os.environ, "GIT_COMMITTER_DATE": date}, check=True,
                           capture_output=True)

    def test_a_fresh_clone_has_nothing_unpushed_and_its_last_hours_are_recent(self):
        self.enterContext(mock.patch.dict(os.environ, NW_BASE_COMMIT=""))
        origin, clone = self.folder / "origin", self.folder / "clone"
        changes.git(self.folder, "init", "origin")
        for name, hour in (("old", 1), ("newer", 10), ("newest", 12)):
            self.commit(origin, name, hour)
        changes.git(self.folder, "clone", "origin", "clone")
        self.assertEqual(changes.unpushed(clone), set())
        self.assertEqual(changes.recent(clone), {Path("newer"), Path("newest")})
        self.commit(clone, "committed", 13)
        for name in ("old", "not tracked"):
            (clone / name).write_text("edited")
        self.assertEqual(changes.unpushed(clone), {Path("committed"), Path("old"), Path("not tracked")})


if __name__ == "__main__":
    unittest.main()
