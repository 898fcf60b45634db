# SPDX-License-Identifier: LGPL-2.1-or-later
"""Divides cells into trials, runs these, and sums up their verdicts.

A kind of trial, such as ReaderTrial, has a `table` with the dimensions `storage` and `disruption`,
`bus_name(cell)` and `needs_node(cell)`. It is made from a World and cells, and its run() returns
their verdicts by name.
"""
import collections
import concurrent.futures
import contextlib
import functools
import multiprocessing
import pathlib
import resource
import shutil
import subprocess
import tempfile
import traceback

from cluster import servers
from reader_judge import NEEDLESS, RIGHT
from world import World

ROOT = pathlib.Path(__file__).resolve().parents[2]
# A third of them are processes, and each takes up to five descriptors of the trial.
CELLS_PER_TRIAL = 1000


class Setup:
    """The programs under test, by their build folders. @source has the packages of the clients."""

    def __init__(self, daemon_build, client_build, source=ROOT, patience=60):
        self.daemon_build, self.client_build = daemon_build, client_build
        self.source, self.patience = source, patience
        self.postgresql = self.node_package = None
        self.client_env = {
            "GI_TYPELIB_PATH": f"{client_build}/src/lib",
            "LD_LIBRARY_PATH": f"{client_build}/src/lib",
            "PYTHONPATH": f"{source}/src/clients/python",
        }

    def compile_node_package(self, cleanups):
        folder = cleanups.enter_context(tempfile.TemporaryDirectory(prefix="headway-ledger-"))
        modules, without = ROOT / "src/clients/node/node_modules", shutil.ignore_patterns
        self.node_package = pathlib.Path(folder, "package")
        source = f"{self.source}/src/clients/node"
        shutil.copytree(source, self.node_package, ignore=without("node_modules"))
        (self.node_package / "node_modules").symlink_to(modules)
        command = [modules / ".bin/tsc", "--noCheck", "--declaration", "false", "--outDir", "dist"]
        subprocess.run(command, cwd=self.node_package, check=True)

    def start_postgresql(self, cleanups):
        """It has no standby and does not sync, because no disruption is one of the database."""
        folder = servers.make_folder()
        cleanups.callback(shutil.rmtree, folder)
        server = servers.Server(folder, servers.PORTS[0])
        servers.initialize(server.folder)
        with open(f"{server.folder}/postgresql.conf", "a") as file:
            file.write(f"{servers.SETTINGS}synchronous_standby_names = ''\nfsync = off\n")
        server.start()
        cleanups.callback(server.process.wait)
        cleanups.callback(server.process.terminate)
        # This one has no process, so that it can be passed to the workers.
        self.postgresql = servers.Server(folder, server.port)


def divide(kind, cells):
    groups = collections.defaultdict(list)
    for cell in sorted(cells, key=kind.bus_name):
        groups[cell.storage, cell.disruption].append(tuple(cell))
    for _, group in sorted(groups.items()):
        for first in range(0, len(group), CELLS_PER_TRIAL):
            yield group[first : first + CELLS_PER_TRIAL]


def run_trial(kind, setup, rows):
    cells = [kind.table.cell(*row) for row in rows]
    try:
        with contextlib.ExitStack() as cleanups:
            return kind(World(setup, cells[0].storage, cleanups), cells).run()
    except (AssertionError, OSError):
        return dict.fromkeys(map("/".join, cells), ("broken", traceback.format_exc(-3)))


def run(kind, setup, cells, jobs=2):
    """Returns the verdict and its explanation for the name of each cell."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(most, 1 << 16), most))
    with contextlib.ExitStack() as cleanups:
        if any(cell.storage == "cluster" for cell in cells):
            setup.start_postgresql(cleanups)
        if any(map(kind.needs_node, cells)):
            setup.compile_node_package(cleanups)
        context = multiprocessing.get_context("fork")
        pool = cleanups.enter_context(concurrent.futures.ProcessPoolExecutor(jobs, context))
        results = pool.map(functools.partial(run_trial, kind, setup), divide(kind, cells))
        return {name: verdict for result in results for name, verdict in result.items()}


def faults(verdicts):
    return {name: found for name, found in verdicts.items() if found[0] not in (RIGHT, NEEDLESS)}


def worse(verdicts, earlier):
    """The cells that are wrong now, and were not in the @earlier run."""
    were_right = earlier.keys() - faults(earlier).keys()
    return {name: found for name, found in faults(verdicts).items() if name in were_right}


def summary(verdicts, examples=5):
    counts = collections.Counter(verdict for verdict, _ in verdicts.values())
    lines = [", ".join([f"{len(verdicts)} cells", *(f"{n} {v}" for v, n in counts.most_common())])]
    shown = collections.Counter()
    for name, (verdict, explanation) in faults(verdicts).items():
        shown[verdict] += 1
        if shown[verdict] <= examples:
            lines.append(f"{name}: {verdict}: {explanation}")
    return "\n".join(lines)
