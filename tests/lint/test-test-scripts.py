#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The scripts that select and run the tests, in a small Meson project."""
import os
import pathlib
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest

import unittest_tap
from support.headwayd import wait_until
from support import needs

TESTS = pathlib.Path(__file__).resolve().parents[1]

# name: area, suites, whether it needs the command
PROGRAMS = {
    "ring": ("engine", "unit", False),
    "http/log": ("http", "integration", False),
    "http/log-long": ("http", "long", False),
    "daemon-access": ("daemon", "integration extended", True),
    "daemon-clock": ("daemon", "integration extended", False),
    "daemon-sizes": ("daemon", "integration", False),
    "cli-sub": ("cli", "integration", True),
    "cluster-long": ("cluster", "long", False),
    "celery-workers": ("celery", "clients", False),
    "lint-source-rules": ("lint", "lint", False),
    "lint-linters": ("lint", "lint", False),
}
USUAL = {name for name, (_, suite, _) in PROGRAMS.items() if suite != "long"}
# These programs are Python scripts, and the others are shell scripts.
IN_PYTHON = {
    "daemon-clock": "import clock_case\nprint('1..1\\nok 1 A.test_a')",
    "daemon-sizes": "IS_SHORT = True\nprint('1..1\\nok 1 A.test_a')",
}
ALL = {f"build/{name}" for name in USUAL - {"daemon-access"}} | {
    f"build-asan/{name}" for name in ("ring", "http/log", "daemon-access", *IN_PYTHON)
}
ALWAYS = {"lint-source-rules"}
BUILD_SCRIPT = """#!/bin/sh
[ "$2" != --site ] || shift
cd "$(dirname "$0")/.." && { [ -d "$2" ] || meson setup "$2" --wrap-mode=nodownload; }
"""
PASSING = "echo 1..1; echo ok 1 A.test_a"
SECOND_FAILS = """
    if [ "$HEADWAY_CASE" = A.test_b ]; then echo 1..1; else echo 1..2; echo ok 1 A.test_a; fi
    echo 'not ok 2 A.test_b'; echo '# the reason'; exit 1"""

STRETCHED = f"""PYTHONPATH={shlex.quote(str(TESTS))} {shlex.quote(sys.executable)} -B -c '
import timing, unittest, unittest_tap
class A(unittest.TestCase):
    def test_a(self): pass
    @timing.stretched
    def test_b(self, factor): assert factor > 1, "too late"
    def test_c(self): pass
unittest_tap.main()'"""


@needs("git")
class Project(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.root = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copytree(TESTS.parent / "scripts", cls.root / "scripts")
        shutil.copytree(TESTS.parent / ".ci", cls.root / ".ci")
        shutil.copy(TESTS.parent / "Makefile", cls.root)
        cls.write("scripts/build.sh", BUILD_SCRIPT)
        cls.write("scripts/install-packages.sh", '#!/bin/sh\necho "$@" >> installed\n')
        cls.write("scripts/install-npm.sh", "#!/bin/sh\necho npm >> installed\n")
        cls.write(".gitignore", "/build*/\n/installed\n/runs\n__pycache__/\n")
        cls.write("tests/processor-use.txt", "# The header.\n")
        cls.write(
            "src/cli/meson.build",
            "command = custom_target(output: 'headway', command: ['touch', '@OUTPUT@'])\n",
        )
        # The option b_sanitize exists only in a project with a compiler.
        lines = [
            "project('headway', 'c')",
            "subdir('src/cli')",
            "alias_target('test-subjects', command)",
            "add_test_setup('quick', is_default: true, "
            "exclude_suites: ['clients', 'extended', 'lint', 'long'])",
        ]
        for name, (_, suite, needs_command) in PROGRAMS.items():
            cls.write(cls.script_of(name), IN_PYTHON.get(name, PASSING))
            interpreter = sys.executable if name in IN_PYTHON else "sh"
            seed = "'--seed=R02S1'" if name == "ring" else ""
            lines.append(
                f"test('{name}', find_program('{interpreter}'), "
                f"args: [files('{cls.script_of(name)}'), {seed}], suite: {suite.split()}, protocol: 'tap', "
                f"timeout: 600, depends: [{'command' if needs_command else ''}])"
            )
        cls.write("meson.build", "\n".join(lines))
        cls.write("tests/daemon/clock_case.py", 'REQUIREMENT = "libfaketime"\n')
        cls.write("src/http/log.c")
        cls.git("init")
        cls.commit()
        cls.write("src/cli/sub.c")
        cls.commit()

    def tearDown(self):
        self.git("reset", "--hard")
        self.git("clean", "--force", "-d", "-x", "--exclude=/build*/")
        shutil.rmtree(self.root / "build/check-long", ignore_errors=True)

    @staticmethod
    def script_of(name):
        suffix = "py" if name in IN_PYTHON else "sh"
        return f'tests/{PROGRAMS[name][0]}/test-{name.replace("/", "-")}.{suffix}'

    @classmethod
    def write(cls, path, text="text\n"):
        (cls.root / path).parent.mkdir(parents=True, exist_ok=True)
        (cls.root / path).write_text(text)

    @classmethod
    def git(cls, *arguments):
        identity = [
            "-c",
            "user.name=test",
            "-c",
            "user.email=test@localhost",
            "-c",
            "commit.gpgsign=false",
        ]
        subprocess.run(
            ["git", "-C", cls.root, *identity, *arguments], check=True, capture_output=True
        )

    @classmethod
    def commit(cls):
        cls.git("add", ".")
        cls.git("commit", "--message=change")

    def take_runs(self):
        """Returns the lines that programs have added to the file `runs` since the last call."""
        path = self.root / "runs"
        lines = path.read_text().splitlines() if path.exists() else []
        path.unlink(missing_ok=True)
        return lines

    def call(self, *command, **env):
        inherited = {
            name: value
            for name, value in os.environ.items()
            if name != "CI" and not name.startswith(("HEADWAY_", "MAKE"))
        }
        return subprocess.run(
            command, cwd=self.root, env={**inherited, **env}, capture_output=True, text=True
        )


class Selection(Project):
    def listed(self, *arguments):
        done = self.call("scripts/list-tests.py", *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)
        return {line.removeprefix("build-test/") for line in done.stdout.splitlines()}

    def test_a_clean_tree_selects_by_the_last_commit(self):
        self.assertEqual(self.listed("--changed"), ALWAYS | {"cli-sub", "daemon-access"})
        self.assertEqual(self.listed("--changed-files"), {"src/cli/sub.c"})

    def test_a_change_of_the_library_selects_the_tests_of_the_command(self):
        self.write("src/lib/client.c")
        self.assertEqual(self.listed("--changed"), ALWAYS | {"cli-sub", "daemon-access"})

    def test_a_change_of_the_daemon_selects_all_whether_staged_or_not(self):
        self.write("src/http/log.c", "edited\n")
        self.assertEqual(self.listed("--changed"), USUAL - {"lint-linters"})
        self.git("add", ".")
        self.assertEqual(self.listed("--changed"), USUAL - {"lint-linters"})

    def test_a_change_of_the_support_package_selects_all(self):
        self.write("tests/support/sizes.py")
        self.assertEqual(self.listed("--changed"), USUAL - {"lint-linters"})

    def test_a_new_file_counts(self):
        self.write("tests/http/a b.py")
        self.assertEqual(self.listed("--changed"), ALWAYS | {"http/log"})
        self.assertEqual(self.listed("--changed-files"), {"tests/http/a b.py"})

    def test_a_moved_file_counts_in_both_places(self):
        self.git("mv", "src/cli/sub.c", "tests/http/sub.txt")
        self.assertEqual(
            self.listed("--changed"), ALWAYS | {"http/log", "cli-sub", "daemon-access"}
        )

    def test_a_document_selects_no_program_that_does_not_name_it(self):
        self.write("README.md")
        self.assertEqual(self.listed("--changed"), ALWAYS)

    def test_in_a_shallow_clone_all_files_count_as_changed(self):
        self.git("clone", "--depth=1", f"file://{self.root}", "build-clone")
        done = self.call("build-clone/scripts/list-tests.py", "--changed-files")
        self.assertIn("src/http/log.c", done.stdout.splitlines())

    def test_named_areas(self):
        self.assertEqual(self.listed("--areas", "http", "cli"), {"http/log", "cli-sub"})
        self.assertEqual(self.listed("--areas"), USUAL - {"lint-source-rules", "lint-linters"})
        self.assertIn(
            "expected one of: celery, cli",
            self.call("scripts/list-tests.py", "--areas", "htpp").stderr,
        )

    def test_without_a_repository_it_asks_for_an_area(self):
        done = self.call("scripts/list-tests.py", "--changed", GIT_DIR="missing")
        self.assertEqual(done.returncode, 1)
        self.assertIn("AREA", done.stderr)

    def test_the_checks_select_by_suite_whatever_has_changed(self):
        self.write("README.md")
        quick = {"build/ring", "build/http/log", "build/daemon-sizes", "build/cli-sub"}
        self.assertEqual(self.listed("--check"), quick)
        self.assertEqual(self.listed("--check-all"), ALL)

    def test_an_extended_program_runs_plainly_only_if_the_sanitizers_skip_a_part_of_it(self):
        self.assertIn("build/daemon-clock", self.listed("--check-all"))
        for text, runs_plainly in (
            ("", False),
            ("def is_sanitized(pid): pass", False),
            ("assert is_sanitized(pid) or growth < limit", True),
            ("if not IS_SANITIZED: check()", True),
            ("@needs('preloading')", True),
            ("if 'libasan' not in maps: check()", True),
            ("if 'HEADWAY_FAILING_DISK' in os.environ: check()", True),
            ("if 'LIBRARY_DIR' in os.environ: check()", True),
        ):
            self.write("tests/daemon/clock_case.py", text)
            listed = self.listed("--check-all")
            self.assertEqual("build/daemon-clock" in listed, runs_plainly, text)
            self.assertIn("build-asan/daemon-clock", listed)

    def test_a_program_that_ci_shortens_has_its_full_size_in_a_long_part(self):
        expected = {"build/http/log-long", "build-asan/daemon-sizes"}
        self.assertEqual(self.listed("--part", "daemon"), expected)

    def test_a_test_script_selects_only_its_own_program(self):
        self.write(self.script_of("daemon-access"))
        self.assertEqual(self.listed("--changed"), ALWAYS | {"daemon-access"})

    def test_each_long_program_is_in_one_part(self):
        listed = [
            name
            for part in self.listed("--parts")
            for name in self.listed("--part", part)
            if name.endswith("-long")
        ]
        self.assertCountEqual(listed, ["build/http/log-long", "build/cluster-long"])


class Running(Project):
    def run_one(self, script, *options, **env):
        self.write(self.script_of("ring"), script)
        done = self.call("scripts/run-tests.py", *options, "build/ring", **env)
        self.assertEqual(
            done.returncode, int("To repeat" in done.stdout), done.stdout + done.stderr
        )
        return done.stdout

    def test_it_prints_its_progress_and_the_count(self):
        done = self.call("scripts/run-tests.py", "build/ring", "build/cli-sub")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(
            done.stdout, r"\[1/2\] ok +build/.*\n.*\[2/2\] ok +build/.*\n2 passed, 0 failed\n$"
        )
        self.assertTrue((self.root / "build/src/cli/headway").exists())

    def test_the_path_of_a_source_file_is_refused_with_the_expected_form(self):
        done = self.call("scripts/run-tests.py", "tests/cli/test-sub.py")
        self.assertEqual(done.returncode, 2)
        self.assertIn("expected FOLDER/PROGRAM", done.stderr)

    def test_the_summary_names_a_case_that_passed_only_with_longer_times(self):
        self.write(self.script_of("http/log-long"), STRETCHED)
        line = r"repeated: build/http/log-long:A.test_b@\d+, after AssertionError: too late\n"
        done = self.call("scripts/check-long.sh", "daemon")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertRegex(done.stdout, f"\n{line}4 passed, 0 failed\n")
        self.assertRegex(done.stdout, f" minutes\n    {line}$")

    def test_the_last_line_repeats_only_the_failed_case(self):
        output = self.run_one(SECOND_FAILS, "--short")
        self.assertIn("# the reason\n1 passed, 1 failed\n", output)
        command = output.splitlines()[-1].removeprefix("To repeat what failed: ")
        self.assertEqual(command, "scripts/run-tests.py --short build/ring:A.test_b")
        self.assertIn("\n0 passed, 1 failed\n", self.call(*shlex.split(command)).stdout)

    def test_a_program_fails_as_a_whole_although_its_cases_pass(self):
        for script, problem in (
            (PASSING + "; exit 23", "exit status 23"),
            (PASSING + "; kill -KILL $$", "killed by signal 9 (Killed)"),
            ("echo 1..2; echo ok 1 a", "1 cases ran, but 2 were planned"),
            ("true", "no case ran"),
            (PASSING + "; echo Bail out!", "it has bailed out"),
            ("echo 1..2; echo ok 1 a; echo ok 1 a", "its cases are not numbered in order"),
        ):
            with self.subTest(script):
                self.assertIn(
                    f"build/ring: the program as a whole: {problem}\n", self.run_one(script)
                )

    def test_a_program_that_hangs_is_stopped(self):
        self.assertIn("not finished after 0.6 s", self.run_one("sleep 600", "--patience=0.001"))

    def test_what_a_program_leaves_running_is_stopped(self):
        self.run_one(f"setsid sleep 600 & echo $! > pid; {PASSING}")
        self.assertRaises(
            ProcessLookupError, os.kill, int((self.root / "build/pid").read_text()), 0
        )

    def test_a_program_gets_the_signals_that_a_background_job_ignores(self):
        self.write(self.script_of("ring"), f"kill -INT $$; {PASSING}")
        self.assertIn(
            "killed by signal 2 ",
            self.call("sh", "-c", "scripts/run-tests.py build/ring & wait").stdout,
        )

    def test_a_skipped_case_fails_only_in_ci(self):
        script = 'echo 1..1; echo "ok 1 a # SKIP no browser"'
        self.assertIn("0 passed, 0 failed, 1 skipped", self.run_one(script))
        for line in "ok 1 a # SKIP no browser", "ok 1 # skip":
            self.assertIn(
                "0 passed, 1 failed\nTo repeat what failed: CI=true ",
                self.run_one(f'echo 1..1; echo "{line}"', CI="true"),
            )

    def test_a_missing_tool_fails_the_check_on_a_tested_system(self):
        script = 'echo 1..2; echo "ok 1 a # SKIP jq is missing"; echo "ok 2 b # SKIP not root"'
        self.assertIn("0 failed, 2 skipped", self.run_one(script))
        self.write(self.script_of("http/log-long"), script)
        system = pathlib.Path("/etc/os-release").read_text()
        is_tested = "Debian GNU/Linux 12 " in system or "Debian GNU/Linux 13 " in system
        expected = "1 failed, 1 skipped" if is_tested else "0 failed, 2 skipped"
        self.assertIn(expected, self.call("scripts/check-long.sh", "daemon").stdout)

    def test_a_case_for_another_version_of_a_tool_is_reported_as_skipped_in_ci_too(self):
        for script in (
            'echo 1..1; echo "ok 1 a # SKIP only with gcc 12"',
            'echo "1..0 # SKIP only with gcc 12"',
        ):
            self.assertIn(
                "only with gcc 12\n0 passed, 0 failed, 1 skipped", self.run_one(script, CI="true")
            )

    def test_a_failed_assertion_of_gtest_is_repeated_with_its_seed(self):
        script = """echo '# random seed: R02Sab'; echo 1..3
            case "$*" in *-l) printf '/a\\n/b\\n/c\\n'; exit;; *-p*) echo "# $*";; *) echo ok 1 /a;; esac
            echo 'Bail out! assertion failed'; kill -ABRT $$"""
        ending = r"1 passed, 1 failed\n.* build/ring:/b@\d+\n$"
        self.assertRegex(self.run_one(script, "--explore=build/check-long/any"), ending)
        self.assertIn(
            f"# --seed=R02S{'000000ab' * 4} -p /b\n",
            self.call("scripts/run-tests.py", "build/ring:/b@171").stdout,
        )
        newer = script.replace(
            "echo 'Bail out!", "echo 'not ok /b - assertion failed'; echo 'Bail out!"
        )
        self.assertRegex(self.run_one(newer, "--explore=build/check-long/any"), ending)

    def test_only_the_long_check_has_random_seeds(self):
        note = f'echo "$HEADWAY_SEED $PYTHONHASHSEED $MALLOC_PERTURB_ $*" >> ../runs; {PASSING}'
        self.write(self.script_of("ring"), note)
        self.write(self.script_of("cluster-long"), note)
        for command, n_different in (["make", "check"], 1), (
            ["make", "check-long", "PART=cluster"],
            2,
        ):
            for _ in range(2):
                self.assertEqual(self.call(*command).returncode, 0)
            self.assertEqual(len(set(self.take_runs())), n_different)
        self.assertIn("is no seed", self.call("scripts/run-tests.py", "build/ring@R02S1").stderr)

    def test_a_signal_to_the_runner_stops_its_programs(self):
        self.write(
            self.script_of("ring"), "setsid sleep 600 & echo $! > pid.new; mv pid.new pid; wait"
        )
        path = self.root / "build/pid"
        for send, number in (
            (os.killpg, signal.SIGINT),
            (os.killpg, signal.SIGHUP),
            (os.kill, signal.SIGTERM),
            (os.kill, signal.SIGKILL),
        ):
            path.unlink(missing_ok=True)
            with subprocess.Popen(
                ["scripts/run-tests.py", "build/ring"],
                cwd=self.root,
                start_new_session=True,
                text=True,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            ) as runner:
                wait_until(path.exists)
                send(runner.pid, number)
                self.assertNotIn("Traceback", runner.stdout.read())
            self.assertNotEqual(runner.returncode, 0)
            self.assertRaises(ProcessLookupError, os.kill, int(path.read_text()), 0)

    def test_programs_that_need_all_processors_do_not_overlap(self):
        names = ["ring", "cli-sub", "http/log"]
        self.write(
            "tests/processor-use.txt",
            "".join(f"{name} 1 {len(os.sched_getaffinity(0))}\n" for name in names),
        )
        for name in names:
            self.write(
                self.script_of(name), f"set -e; mkdir lock; sleep 0.1; rmdir lock; {PASSING}"
            )
        self.assertIn(
            "\n3 passed, 0 failed",
            self.call("scripts/run-tests.py", *(f"build/{name}" for name in names)).stdout,
        )

    def test_programs_that_mostly_wait_run_together(self):
        names = ["ring", "cli-sub", "http/log"]
        self.write("tests/processor-use.txt", "".join(f"{name} 1 0.1\n" for name in names))
        for name in names:
            self.write(
                self.script_of(name),
                f"echo >> begun; until [ $(wc -l < begun) = 3 ]; do sleep 0.02; done; {PASSING}",
            )
        done = self.call(
            "scripts/run-tests.py", "--patience=0.1", *(f"build/{name}" for name in names)
        )
        self.assertIn("\n3 passed, 0 failed", done.stdout)

    def test_renewing_records_that_a_program_waits(self):
        self.run_one(f"sleep 2; {PASSING}", "--renew", "--short")
        self.assertRegex(
            (self.root / "tests/processor-use.txt").read_text(),
            r"^# The header.\nring +\d+ +0\.0\d\n$",
        )

    def test_the_quick_check_installs_only_its_own_packages(self):
        self.assertRegex(self.call("make", "check").stdout, r"\n4 passed, 0 failed\n$")
        self.assertEqual((self.root / "installed").read_text(), "build check\n")

    def test_targets_that_need_node_say_so_before_they_install_anything(self):
        self.write("old/node", "#!/bin/sh\necho v20.19.2\n")
        (self.root / "old/node").chmod(0o755)
        (self.root / "bare").mkdir()
        for name in "bash", "cc", "dirname", "make":
            (self.root / "bare" / name).symlink_to(shutil.which(name))
        for path, problem in (
            (f"{self.root}/old:{self.root}/bare", "old/node is v20.19.2"),
            (f"{self.root}/bare", "no node in PATH"),
        ):
            for goal in "check-all", "format", "lint", "packages":
                done = self.call("make", goal, PATH=path)
                self.assertEqual(done.returncode, 2)
                self.assertRegex(done.stderr, f"needs Node.js 26 or later .*{problem}")
        self.assertFalse((self.root / "installed").exists())

    def test_ci_runs_each_program_once_in_each_build_and_counts_all(self):
        for name in USUAL:
            note = f'echo "${{PWD##*/}}/{name}$HEADWAY_RESULTS" >> ../runs'
            script = f"{note}; {PASSING}"
            if name in IN_PYTHON:
                script = f"import os; os.system({note!r})\n{IN_PYTHON[name]}"
            self.write(self.script_of(name), script)
        done = self.call("bash", ".ci/run")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertCountEqual(self.take_runs(), ALL)
        self.assertEqual(done.stdout.splitlines()[-1], f"{len(ALL)} passed, 0 failed")

    def test_ci_ends_with_a_failure_of_either_step(self):
        for name in "cli-sub", "celery-workers":
            self.write(self.script_of(name), SECOND_FAILS)
            done = self.call("bash", ".ci/run")
            self.assertNotEqual(done.returncode, 0)
            summary = f"# the reason\n{len(ALL)} passed, 1 failed\n.* build/{name}:A.test_b\n$"
            self.assertRegex(done.stdout, summary)
            self.write(self.script_of(name), PASSING)

    def test_ci_stops_if_its_first_step_cannot_begin(self):
        self.write("scripts/install-packages.sh", '#!/bin/sh\n[ "$*" != "build check" ]\n')
        done = self.call("bash", ".ci/run")
        self.assertNotEqual(done.returncode, 0)
        self.assertNotIn("passed", done.stdout)

    def test_the_long_check_goes_on_after_a_failed_part(self):
        self.write(self.script_of("http/log-long"), SECOND_FAILS)
        done = self.call("scripts/check-long.sh", "daemon", "cluster")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertRegex(
            "\n".join(done.stdout.splitlines()[-4:]),
            r"daemon: 2 passed, 1 failed, in .*\ncluster: 1 passed, 0 failed, in .*\n"
            r".* not passed: daemon\. .*\n.*: scripts/run-tests.py build/http/log-long:A.test_b@\d+$",
        )
        self.assertEqual(self.call("scripts/check-long.sh", "cluster").returncode, 0)
        self.write("scripts/testing/plans.py", "import missing")
        self.assertEqual(self.call("scripts/check-long.sh").returncode, 1)
        self.git("checkout", "scripts")
        self.assertIn(
            "expected one of: units", self.call("scripts/check-long.sh", "nothing").stderr
        )


class Resuming(Project):
    """The program of the part `cluster` passes, and that of the part `daemon` fails at first."""

    def setUp(self):
        self.write(self.script_of("cluster-long"), f"echo cluster >> ../runs; {PASSING}")
        self.write(self.script_of("http/log-long"), f"echo log >> ../runs; {SECOND_FAILS}")
        self.assertEqual(self.check(status=1), ["cluster", "log"])

    def check(self, status, **env):
        self.done = self.call("scripts/check-long.sh", "cluster", "daemon", **env)
        self.assertEqual(self.done.returncode, status, self.done.stdout + self.done.stderr)
        return self.take_runs()

    def test_what_has_passed_is_counted_until_all_has_passed(self):
        self.assertEqual(self.check(status=1), ["log"])
        self.write(self.script_of("http/log-long"), f"echo log >> ../runs; {PASSING}")
        self.write("README.md")
        self.assertEqual(self.check(status=0), ["log"])
        self.assertIn("\ncluster: 1 passed, 0 failed", self.done.stdout)
        self.assertEqual(self.check(status=0), ["cluster", "log"])

    def test_a_change_that_can_break_a_program_makes_it_run_again(self):
        for path in (
            "src/cli/sub.c",
            "tests/support/sizes.py",
            "tests/cluster/servers.py",
            self.script_of("cluster-long"),
        ):
            (self.root / path).parent.mkdir(exist_ok=True)
            with open(self.root / path, "a") as file:
                file.write("\n# edited\n")
            self.assertEqual(self.check(status=1), ["cluster", "log"], path)

    def test_a_result_does_not_stand_for_a_soak_test(self):
        self.assertEqual(self.check(status=1, HEADWAY_SOAK="1"), ["cluster", "log"])

    def test_a_failed_program_keeps_its_seed(self):
        repeat = self.done.stdout.splitlines()[-1]
        self.assertRegex(repeat, r"@\d+$")
        self.check(status=1)
        self.assertEqual(self.done.stdout.splitlines()[-1], repeat)

    def test_a_program_runs_again_after_a_skip_or_a_record_that_was_cut_short(self):
        os.truncate(self.root / "build/check-long/cluster", 20)
        self.assertEqual(self.check(status=1), ["cluster", "log"])
        skipping = "echo cluster >> ../runs; echo 1..1; echo 'ok 1 a # SKIP not root'"
        self.write(self.script_of("cluster-long"), skipping)
        for _ in range(2):
            self.assertEqual(self.check(status=1), ["cluster", "log"])

    def test_without_a_repository_nothing_is_left_out(self):
        self.call("scripts/check-long.sh", "cluster", GIT_DIR="missing")
        self.assertEqual(self.take_runs(), ["cluster"])


class Stress(Project):
    SCRIPT = """
import os, pathlib, unittest, unittest_tap
class Base:
    def tearDown(self):
        runner = pathlib.Path(f"/proc/{os.getppid()}/stat").read_text().split()[3]
        children = pathlib.Path(f"/proc/{runner}/task/{runner}/children").read_text().split()
        with open("../runs", "a") as file:
            print(self.id(), os.environ["HEADWAY_SEED"], *children, file=file)
    def test_inherited(self): pass
class A(Base, unittest.TestCase):
    def test_old(self): pass
    # more
unittest_tap.main()
"""

    def setUp(self):
        self.write(self.script_of("daemon-sizes"), self.SCRIPT)
        self.write("tests/base/test-ids.c", "int main () { return 1; }")
        with open(self.root / "meson.build", "a") as file:
            file.write("\ntest('ids', executable('test-base-ids', 'tests/base/test-ids.c'))\n")
        self.commit()
        self.addCleanup(self.git, "reset", "--hard", "HEAD^")

    def stress(self, *edits, status=0):
        """Returns the words that each run has noted."""
        script = self.SCRIPT
        for old, new in edits:
            script = script.replace(old, new)
        self.write(self.script_of("daemon-sizes"), script)
        self.done = self.call("scripts/stress.py", "--runs=2", PYTHONPATH=str(TESTS))
        self.assertEqual(self.done.returncode, status, self.done.stdout + self.done.stderr)
        return [line.removeprefix("__main__.").split() for line in self.take_runs()]

    def test_new_and_edited_cases_run_with_each_seed_beside_a_load(self):
        runs = self.stress(
            ("# more", "def test_new(self): pass"),
            ("test_inherited(self): pass", "test_inherited(self): return"),
        )
        self.assertCountEqual(
            [run[:2] for run in runs],
            [[f"A.test_{name}", seed] for name in ("new", "inherited") for seed in "12"],
        )
        load = set.intersection(*(set(run[2:]) for run in runs))
        self.assertEqual(len(load), len(os.sched_getaffinity(0)))
        for pid in load:
            wait_until(lambda: has_ended(pid))

    def test_one_failure_fails_the_command(self):
        case = 'def test_new(self): assert os.environ["HEADWAY_SEED"] != "2"'
        self.stress(("# more", case), status=1)
        self.assertRegex(self.done.stdout, r"\n1 passed, 1 failed\n.*/daemon-sizes:A.test_new@2\n$")

    def test_a_script_that_cannot_be_loaded_fails_the_command(self):
        self.write(self.script_of("daemon-clock"), "import missing\ndef test_new(): pass")
        self.stress(("# more", "def test_new(self): pass"), status=1)
        self.assertIn("cannot list the cases of build-test/daemon-clock", self.done.stderr)

    def test_a_compiled_program_runs_whole(self):
        self.write("tests/base/test-ids.c", "int main () { return 0; }")
        self.done = self.call("scripts/stress.py", "--runs=2")
        self.assertRegex(self.done.stdout, r"(?s)build-test/ids@2 .*\n2 passed, 0 failed\n$")

    def test_a_change_without_a_case_is_no_success(self):
        self.assertEqual(self.stress(("# more", "# a comment"), status=1), [])
        self.assertIn("no test case has changed", self.done.stderr)


def has_ended(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().split()[2] == "Z"
    except (FileNotFoundError, ProcessLookupError):
        return True


if __name__ == "__main__":
    unittest_tap.main()
