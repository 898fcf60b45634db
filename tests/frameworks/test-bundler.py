#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""A worker of the Node.js package that esbuild has made into one file."""
import node_package
import rig
from node_leases import BlockedCase
from support import require
from timing import stretched

MODULES = f"{node_package.ROOT}/tests/frameworks/node_modules"


class Bundles(BlockedCase):
    def check(self, kind, name, factor):
        bundle = f"{self.folder}/{name}"
        node_package.run(
            f"{MODULES}/.bin/esbuild",
            f"{node_package.built()}/node-blocked.mjs",
            *("--bundle", "--platform=node", "--minify", "--keep-names", "--target=es2020"),
            f"--format={kind}",
            f"--outfile={bundle}",
        )
        self.check_leases_are_kept(["node", bundle], factor)

    @stretched
    def test_a_blocked_es_module_keeps_its_leases(self, factor):
        self.check("esm", "worker.mjs", factor)

    @stretched
    def test_a_blocked_commonjs_module_keeps_its_leases(self, factor):
        self.check("cjs", "worker.cjs", factor)


if __name__ == "__main__":
    require("node", f"{MODULES}/.headway-lock")
    rig.main()
