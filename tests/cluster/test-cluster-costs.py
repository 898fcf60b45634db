#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""What idle queues, old transactions and large tables cost the database."""
import collections
import json
import os
import time

from cluster_harness import diagnose, main, read_text
from leader_case import JobsCase, settle, take
from support import IS_LONG, IS_SANITIZED, long


@long(also_small=IS_SANITIZED)
class CostTest(JobsCase):
    def test_an_idle_cluster_asks_little(self):
        machines = [self.machine(name) for name in "ab"]
        for number in range(1000 if IS_LONG else 30):
            for machine in machines:
                machine.request(
                    "PUT", f"/bus/q{number}", {"storage": "cluster", "whenFull": "refuse"}
                )
            self.assertEqual(
                machines[number % 2].request("PUT", f"/bus/q{number}/groups/g", {})[0], 201
            )
        time.sleep(1)
        self.addCleanup(self.sql, "SELECT pg_reload_conf()")
        self.addCleanup(self.sql, "ALTER SYSTEM RESET log_statement")
        self.sql("ALTER SYSTEM SET log_statement = 'all'")
        began, before = time.monotonic(), len(read_text(f"{self.servers.first.folder}.log"))
        self.sql("SELECT pg_reload_conf()")
        time.sleep(35 if IS_LONG else 2)
        rate = (
            read_text(f"{self.servers.first.folder}.log")[before:].count("LOG:  execute")
            / (time.monotonic() - began)
            / 2
        )
        diagnose(f"{rate:.1f} queries a second for each machine")
        self.assertTrue(0 < rate <= 10, rate)

    def count_blocks(self):
        rows = self.sql(
            "SELECT relname, heap_blks_read + heap_blks_hit + coalesce(idx_blks_read + idx_blks_hit, 0) "
            "FROM pg_statio_user_tables"
        )
        return collections.Counter(
            {row.split("|")[0]: int(row.split("|")[1]) for row in rows.splitlines()}
        )

    def measure_jobs(self, machine, seconds):
        """Returns the blocks that the database has read for each job."""
        blocks, total, end = self.count_blocks(), 0, time.monotonic() + seconds
        while time.monotonic() < end:
            machine.post({})
            settle(machine, "ack", take(machine, waitMs=20_000))
            total += 1
        blocks = self.count_blocks() - blocks
        largest = {name: n // total for name, n in blocks.most_common(5)}
        diagnose(f"{total / seconds:.0f} jobs a second; blocks for each: {largest}")
        return blocks.total() / total

    def test_a_long_transaction_does_not_make_jobs_ever_dearer(self):
        """HEADWAY_SECONDS in the environment says how long it lasts."""
        _, b = self.queue()
        self.measure_jobs(b, 2)
        before = self.measure_jobs(b, 20)
        self.open_session()("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT pg_current_xact_id()")
        self.measure_jobs(b, int(os.environ.get("HEADWAY_SECONDS", 100)))
        self.assertLess(self.measure_jobs(b, 20), 2 * before)

    def test_no_statement_reads_more_in_a_large_database(self):
        a = self.machine("a").join(whenFull="refuse")
        a.call("PUT", "/groups/g", {}, 201)
        a.shell("headway create full --queue --storage=cluster")
        a.stop()
        session = self.open_session()
        rows = 5_000_000 if IS_LONG else 200_000
        session(
            "SET enable_seqscan = off; SET enable_bitmapscan = off; SET jit = off; SET plan_cache_mode = force_generic_plan; "
            "SET enable_sort = off; SET enable_incremental_sort = off; "
            "SELECT FROM headway.begin_session('s', 'psql', NULL)"
        )
        jobs, full = (
            self.sql(
                f"SELECT format('%L, %L', name, epochs[1]) FROM headway.bus WHERE name = '{name}'"
            )
            for name in ("jobs", "full")
        )
        calls = [
            "exchange('s', '{}', '{}', '', '{}', true)",
            "look(true, '')",
            f"follow_all(ARRAY[(0, {jobs}, 0, 9)]::headway.follow_call[])",
            f"claim({jobs}, 's', 't', true, 0)",
            f"commit_jobs({jobs}, 't', '{{}}', 1, 1, '{{}}', NULL, '{{\"full\": []}}')",
            f"load({jobs}, '')",
            "publish('jobs', 't', '1')",
            "publish('full', 't', '1')",
            "beat('s')",
            *(
                f"fetch_inbox({bus}, '', 9999, {ready}, '{skipped}')"
                for bus in (jobs, full)
                for ready, skipped in (
                    ("true", "{}"),
                    ("true", '{"p ": 0, "p t": 0}'),
                    ("false", "{}"),
                )
            ),
        ]

        def measure(call):
            """The first call reads the catalogs."""
            for _ in range(2):
                session(
                    "BEGIN; SET LOCAL headway.survey = ''; UPDATE headway.session SET expires = now() + '1 h' WHERE id = 's'"
                )
                output = session(
                    f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) SELECT FROM headway.{call}; ROLLBACK"
                )
            plan = json.loads(output)[0]["Plan"]
            return plan["Shared Hit Blocks"] + plan["Shared Read Blocks"]

        def grow(total, n_closed):
            self.sql(
                f"""INSERT INTO headway.inbox (bus, role, principal, topic, type, data, due, is_ready, used, refused)
                SELECT number, 'r', 'p', 't', 'message', '1', CASE n % 3 WHEN 0 THEN now() + '1 day' ELSE 'infinity' END, n % 3 > 0, 0,
                       CASE n % 30 WHEN 1 THEN now() END FROM headway.bus, generate_series(1, {total}) n WHERE name = 'full';
                INSERT INTO headway.bus (name, state, epochs, options, start, first, last, is_swept)
                SELECT 'old' || n, 'closed', '{{e}}', '', 0, 1, 0, true FROM generate_series(1, {n_closed}) n; ANALYZE"""
            )
            return {call: measure(call) for call in calls}

        small, large = grow(3000, 0), grow(rows, 5000)
        diagnose(
            "blocks: "
            + ", ".join(f"{call.partition('(')[0]} {small[call]}/{large[call]}" for call in calls)
        )
        # The heartbeat counts for a fixed time.
        self.assertLess(large.pop("beat('s')"), 50_000)
        self.assertEqual([call for call in large if large[call] > 2 * small[call] + 20], [])


if __name__ == "__main__":
    main()
