#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The same Celery application on Headway and on Redis. twins/scenarios.py has the table, and
twins/redis.json what Redis does.

With HEADWAY_LONG, all scenarios run, and on both sides. With HEADWAY_RENEW too, redis.json is
written anew.
HEADWAY_SCENARIOS selects scenarios by a regular expression for their names.
Redis plays a racy scenario only if it has no record.
"""
import json
import os
import pathlib
import re
import subprocess
import sys

from celery_case import HERE, rig

import celery
from scenarios import SCENARIOS
from setups import SETUPS
from support import IS_LONG, long

RECORD = HERE / "twins/redis.json"


@long(also_small=True)
class Twins(rig.Case):
    maxDiff = None

    def play(self, side, setup, scenarios):
        if not scenarios:
            return {}
        folder = pathlib.Path(self.folder, side)
        folder.mkdir()
        environment = {
            **os.environ,
            "PYTHONPATH": f'{HERE / "twins"}:{rig.PYTHON_PACKAGE}',
            "C_FORCE_ROOT": "1",
            "HOME": str(folder),
            "PYTHONDONTWRITEBYTECODE": "1",
        }
        command = [
            sys.executable,
            HERE / "twins/stage.py",
            side,
            setup,
            *(scenario.name for scenario in scenarios),
        ]
        with subprocess.Popen(
            command, env=environment, cwd=folder, stdout=subprocess.PIPE, text=True
        ) as stage:
            try:
                outcomes = dict(map(json.loads, stage.stdout))
            finally:
                stage.terminate()
        self.assertEqual(list(outcomes), [scenario.name for scenario in scenarios])
        return outcomes

    def compare(self, setup):
        scenarios = [
            scenario
            for scenario in SCENARIOS
            if scenario.setup == setup
            and (IS_LONG or not scenario.is_slow)
            and re.search(os.environ.get("HEADWAY_SCENARIOS", ""), scenario.name)
        ]
        record = json.loads(RECORD.read_text())
        redis = dict(record["outcomes"])
        if IS_LONG:
            redis.update(
                self.play(
                    "redis",
                    setup,
                    [each for each in scenarios if not (each.is_racy and each.name in redis)],
                )
            )
        if "HEADWAY_RENEW" in os.environ:
            lines = ",\n".join(
                f"  {json.dumps(name)}: {json.dumps(outcome)}"
                for name, outcome in sorted(redis.items())
            )
            RECORD.write_text(
                f'{{"celery": "{celery.__version__}", "outcomes": {{\n{lines}\n}}}}\n'
            )
        elif IS_LONG and celery.__version__ == record["celery"]:
            self.assertEqual(redis, record["outcomes"])
        headway = self.play("headway", setup, scenarios)
        self.assertEqual(
            headway,
            {
                each.name: redis[each.name] if each.phrase is None else each.outcome
                for each in scenarios
            },
        )


for name, setup in SETUPS.items():
    if IS_LONG or setup.is_quick:
        setattr(Twins, f'test_{name.replace("-", "_")}', lambda self, name=name: self.compare(name))


@long(also_small=True)
class Table(rig.Case):
    def test_redis_has_played_every_scenario_and_each_declared_difference_is_one(self):
        redis = json.loads(RECORD.read_text())["outcomes"]
        self.assertEqual(sorted(redis), sorted(scenario.name for scenario in SCENARIOS))
        self.assertEqual(
            [name for name, outcome in redis.items() if "the scenario has raised" in str(outcome)],
            [],
        )
        self.assertEqual(
            [
                each.name
                for each in SCENARIOS
                if each.phrase is not None and each.outcome == redis[each.name]
            ],
            [],
        )

    def test_the_manual_lists_exactly_the_declared_differences(self):
        page = pathlib.Path(rig.ROOT, "docs/celery.md").read_text()
        better = re.search(r"\| with Redis \| with Headway \|\n.*?\n(.*?)\n\n", page, re.DOTALL)[
            1
        ].splitlines()
        announced = re.search(r"## What differs from Redis\n.*?\n- (.*?)\n\n", page, re.DOTALL)[
            1
        ].split("\n- ")
        entries = [" ".join(entry.split()) for entry in better + announced]
        phrases = {scenario.phrase for scenario in SCENARIOS} - {None}
        self.assertEqual(
            [entry for entry in entries if not any(phrase in entry for phrase in phrases)], []
        )
        self.assertEqual(
            [phrase for phrase in phrases if not any(phrase in entry for entry in entries)], []
        )


if __name__ == "__main__":
    rig.main()
