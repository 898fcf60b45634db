# SPDX-License-Identifier: LGPL-2.1-or-later
"""Reads the queries of headwayd from the log of the server, with auto_explain."""

import json
import re
from pathlib import Path

from leader_case import JobsCase

EXPLAIN = {
    "session_preload_libraries": "auto_explain",
    "auto_explain.log_min_duration": "0",
    "auto_explain.log_analyze": "on",
    "auto_explain.log_timing": "off",
    "auto_explain.log_format": "json",
}


class ExplainCase(JobsCase):
    def explain(self, nested):
        settings = {**EXPLAIN, "auto_explain.log_nested_statements": nested}
        self.sql(";".join(f"ALTER ROLE postgres SET {k} = {v}" for k, v in settings.items()))
        self.addCleanup(self.sql, "ALTER ROLE postgres RESET ALL")
        self.log = self.enterContext(Path(self.servers.first.folder + ".log").open("rb"))
        self.forget_plans()

    def forget_plans(self):
        self.start = self.log.seek(0, 2)

    def read_log(self):
        self.log.seek(self.start)
        return self.log.read().decode(errors="replace")

    def read_plans(self):
        texts = re.findall(r"plan:\n(\t\{\n(?:\t .*\n)*\t\})", self.read_log())
        return [(each["Query Text"], each["Plan"]) for each in map(json.loads, texts)]
