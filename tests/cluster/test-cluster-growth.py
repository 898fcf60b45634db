#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The database keeps its size, however many jobs pass through it."""
from cluster_harness import diagnose, main, wait_until
from leader_case import MIB, JobsCase, count, work_off
from support import IS_LONG, IS_SANITIZED, long

ATTEMPTS = "+ attempts"


@long(also_small=IS_SANITIZED)
class GrowthTest(JobsCase):
    def count_records(self, condition):
        return int(self.sql(f"SELECT count(*) FROM headway.record WHERE {condition}"))

    def test_the_tables_do_not_grow_with_the_jobs(self):
        _, b = self.queue(keepBytes=4 * MIB)
        rounds, sizes, attempts = 1000 if IS_LONG else 40, [], []
        for number in range(rounds):
            self.sql("SELECT count(headway.publish('jobs', 't', '1')) FROM generate_series(1, 100)")
            b.post(*[{}] * 900)
            wait_until(
                lambda: work_off(b) is None or count(b) == {"done": 1000 * (number + 1)}, "the jobs"
            )
            if IS_LONG and number % 50 == 49:
                sizes.append(
                    int(
                        self.sql(
                            "SELECT sum(pg_total_relation_size(relid)) FROM pg_stat_user_tables"
                        )
                    )
                )
                attempts.append(self.count_records(f"name LIKE '%{ATTEMPTS}%'"))
                # Autovacuum comes once a minute, so the size would follow the speed of the machine.
                self.sql("VACUUM")
        self.assertEqual(
            self.sql(
                "SELECT count(*) FROM headway.mail UNION ALL SELECT count(*) FROM headway.inbox"
            ),
            "0\n0",
        )
        self.assertLess(self.count_records(f"name NOT LIKE '%{ATTEMPTS}%'"), 10)
        self.assertLess(int(self.sql("SELECT sum(bytes) FROM headway.commit")), 4.5 * MIB)
        if IS_LONG:
            diagnose(f"MiB of all tables, with dead tuples: {[size // MIB for size in sizes]}")
            self.assertLess(max(sizes), 1.5 * max(sizes[: len(sizes) // 2]))
            diagnose(f"records of attempts: {attempts}")
            self.assertLess(max(attempts), 1.5 * max(attempts[: len(attempts) // 4]))


if __name__ == "__main__":
    main()
