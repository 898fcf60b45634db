#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The tasks and results of 0.4.0 and later open whole, and their workflows go on.
tests/daemon/state/README.md says what they are.
"""
import gzip
import json
import os
import shutil
import textwrap
from unittest import mock

from celery_case import HERE, Case, rig

import releases
from support import long, needs


class Upgrade(Case):
    fixture = HERE / "release-0.4.0"

    def setUp(self):
        super().setUp()
        self.configure({"accept_content": ["json", "msgpack"], "result_expires": None})
        self.ids = json.loads((self.fixture / "ids.json").read_text())

    def client(self, script):
        prelude = f"ids = {self.ids}; find = lambda name: app.AsyncResult(ids.get(name, name))\n"
        return super().client(prelude + textwrap.dedent(script))

    def assert_other_tasks_end(self):
        """For those that only a later fixture has."""

    def start_daemon(self):
        state = shutil.copytree(
            self.fixture, f"{self.folder}/state", ignore=shutil.ignore_patterns("*.gz", "*.json")
        )
        with open(f"{state}/headway.db", "wb") as database:
            database.write(gzip.decompress((self.fixture / "headway.db.gz").read_bytes()))
        super().start_daemon(f"--state-dir={state}")

    def test_results_stay_and_tasks_run_once(self):
        self.assertEqual(
            self.client(
                """
show([[find(name).state, repr(find(name).result)] for name in ('succeeded', 'failed', 'forgotten', 'progress', 'chord')])
show(app.GroupResult.restore(ids['group']).get(timeout=60))"""
            ),
            [
                [
                    ["SUCCESS", "3"],
                    ["FAILURE", "ValueError('xxx')"],
                    ["PENDING", "None"],
                    ["PROGRESS", "{'step': 1}"],
                    ["PENDING", "None"],
                ],
                [2, 5],
            ],
        )
        worker = self.worker("-Q", "celery,slow")
        names = "chord", "chain", "waiting", "msgpack", "delayed"
        self.assertEqual(
            self.client(f"show([find(name).get(timeout=60) for name in {names}])"),
            [21, 1111, {"é": [1, None]}, 42, 15],
        )
        self.assert_other_tasks_end()
        self.await_group(postponed=1)
        self.stop_worker(worker)
        self.assertEqual(
            [
                sum(f"{self.ids[name]}] succeeded" in line for line in worker.err)
                for name in (*names, "held")
            ],
            [1, 1, 1, 1, 1, 0],
        )
        left = [job for job in self.jobs("waiting,retrying") if job["group"] in ("celery", "slow")]
        self.assertEqual(
            [job["event"]["data"]["headers"]["id"] for job in left], [self.ids["held"]]
        )


class Upgrade05(Upgrade):
    fixture = HERE / "release-0.5.0"

    def assert_other_tasks_end(self):
        self.assertEqual(
            self.client(
                """
            show([find(name).get(60) for name in ('wide', 'extended', 'large')])
            show([type(find(name).get(60, propagate=False)).__name__
                  for name in ('broken', 'revoked')])"""
            ),
            [[24310, [None, 2, 1], 100_000], ["ChordError", "TaskRevokedError"]],
        )

    def test_large_results_are_whole(self):
        self.assertEqual(
            self.client(
                """
            show(find('compressed').result == 'x' * 2_000_000, len(find('children').children),
                 [member.id for member in app.GroupResult.restore('large-group')])"""
            ),
            [True, 1000, [f"member-{number}" for number in range(2000)]],
        )

    def test_priorities_hold(self):
        self.worker("-Q", "ranked", "--pool=solo")
        self.assertEqual(self.await_runs(3), ["0", "3", "9"])


class Upgrade06(Upgrade05):
    fixture = HERE / "release-0.6.0"

    def assert_other_tasks_end(self):
        super().assert_other_tasks_end()
        self.assertEqual(self.client("show(find('binary').get(60))"), 2)
        # By now, the chord has had its chance to take the provisional state for an outcome.
        self.worker("-Q", "last", "--pool=solo")
        self.assertEqual(self.client("show(find('provisional').get(60))"), [2, 4])

    def test_a_late_retry_does_not_hide_the_outcome(self):
        self.assertEqual(self.client("show(find('overtaken').state)"), "FAILURE")

    def test_states_that_share_their_arguments_are_whole(self):
        for name in "json", "msgpack":
            self.configure(
                {"result_serializer": name, "accept_content": [name], "result_expires": None}
            )
            self.assertEqual(
                self.client(f"result = find('steps-{name}'); show(result.info, result.args)"),
                [2, ["x" * 9000]],
            )


@long
class Upgrade07(Upgrade06):
    fixture = HERE / "release-0.7.0"

    def test_children_that_came_in_steps_are_whole(self):
        for name in "json", "msgpack":
            self.configure(
                {"result_serializer": name, "accept_content": [name], "result_expires": None}
            )
            self.assertEqual(
                self.client(f"show([child.id for child in list_children('growing-{name}')])"),
                [f"child-{number}" for number in range(402)],
            )


@long
class Upgrade08(Upgrade07):
    fixture = HERE / "release-0.8.0"


@long
class Upgrade09(Upgrade08):
    fixture = HERE / "release-0.9.0"


@long
class Upgrade010(Upgrade09):
    fixture = HERE / "release-0.10.0"


@long(also_small=True)
class Upgrade011(Upgrade010):
    fixture = HERE / "release-0.11.0"

    def test_a_task_whose_process_has_died_stays_failed(self):
        self.assertRegex(self.client("show(repr(find('died').result))"), "^WorkerLostError")
        self.assertEqual(
            [(job["group"], job["attempts"]) for job in self.jobs("failed")], [("deadly", 2)]
        )


@long
@needs("release:0.11.0")
class Deploy(Case):
    """Workers, publishers and headwayd of this release and the previous one."""

    WORKFLOWS = """
        results = [celery.chord([add.s(n, 0) for n in range(count)], total.s())() for count in (3, 150)]
        results += [celery.chord([add.s(1, 1) | add.s(1), add.s(1, 1) | celery.group(add.s(1), add.s(2))], echo.s())(),
                    celery.chord([add.s(1, 1), fail.s(1)], total.s())(), add.apply_async([1, 2], countdown=0.5), orderly.delay()]
        show([repr(app.AsyncResult(result.id).get(100, propagate=False))[:12] for result in results])"""
    OUTCOME = ["3", "11175", "[3, [3, 4]]", 'ChordError("', "3", "2"]
    release = "0.11.0"

    def setUp(self):
        super().setUp()
        package = releases.extract_python_package(self.release, self.folder)
        self.old = {"PYTHONPATH": f"{self.folder}:{package}"}

    def test_chords_end_with_workers_and_publishers_of_either_version(self):
        for versions in [self.old], [{}], [self.old, {}]:
            workers = [self.worker(**version) for version in versions]
            for publisher in self.old, {}:
                with self.subTest(workers=versions, publisher=publisher):
                    self.assertEqual(self.client(self.WORKFLOWS, **publisher), self.OUTCOME)
            for worker in workers:
                self.kill(worker)

    def test_an_older_worker_and_reader_cope_with_what_is_large(self):
        worker = self.worker(**self.old)
        self.assertEqual(self.client("show(total.delay([1] * 10 ** 6).get(20))"), 10**6)
        self.stop_worker(worker)
        self.worker()
        self.assertEqual(self.client("show(dispatch.delay(100_000).get(20))", **self.old), "sent")

    def test_an_older_reader_copes_with_marks_and_shared_pieces(self):
        for name in "json", "pickle":
            self.configure(
                {"result_extended": True, "result_serializer": name, "accept_content": [name]}
            )
            self.client(
                "report_progress(app.backend.serializer, 3, 'x' * 9000)\n"
                f"echo.update_state('early-{name}', 'SUCCESS', 7)"
            )
            script = f"""
                result = app.AsyncResult('{name}')
                show(result.info, len(result.args), app.AsyncResult('early-{name}').get(20))"""
            self.assertEqual(self.client(script, **self.old), [2, 1, 7])

    def test_an_older_reader_sees_all_children_of_a_growing_list(self):
        self.client("mailing.apply([[300, 1, 20, 1]], task_id='a')")
        script = "result = app.AsyncResult('a'); show(result.info, len(result.children))"
        self.assertEqual(self.client(script, **self.old), [3, 322])

    def test_an_older_headwayd(self):
        build = releases.build_release(self.release) / "build"
        self.daemon.end()
        self.daemon.arguments.append(f"--state-dir={self.folder}/older")
        self.daemon.environment["GSETTINGS_SCHEMA_DIR"] = str(build / "data")
        with mock.patch.dict(os.environ, HEADWAYD=str(build / "src/daemon/headwayd")):
            self.daemon.start()
        self.worker()
        self.assertEqual(
            self.client(
                "note.apply_async([1], countdown=400 * 86400, priority=5)"
                + textwrap.dedent(self.WORKFLOWS)
            ),
            self.OUTCOME,
        )


if __name__ == "__main__":
    rig.main()
