# SPDX-License-Identifier: LGPL-2.1-or-later
"""Judges any cells of the ledger test, with the programs of any release.

    PYTHONPATH=tests /usr/bin/python3 -B tests/ledger/run-ledger.py disruption=kill client=node,python
"""
import argparse
import json
import os
import pathlib
import sys

import crossing
import trials
from publisher_trial import PublisherTrial
from reader_trial import ReaderTrial


def make_parser():
    parser = argparse.ArgumentParser(description=__doc__)
    add, path = parser.add_argument, lambda text: pathlib.Path(os.path.abspath(text))
    add("only", nargs="*", metavar="DIMENSION=VALUE,...", help="or the name of one cell")
    add("--publishers", action="store_true", help="judge publishers instead of readers")
    add("--build", type=path, default="build", help="the build folder, within its source tree")
    add("--clients", type=path, metavar="BUILD", help="take the clients from this one instead")
    add("--headwayd", type=path, metavar="BUILD", help="take headwayd from this one instead")
    add("--sample", type=int, metavar="SIZE", help="only this many cells, but every pair of values")
    add("--triples", action="store_true", help="a sample with every triple of values")
    add("--seed", type=int, default=1, help="of the sample")
    add("--jobs", type=int, default=2, help="the number of trials that run at once")
    add("--patience", type=float, default=60, help="the seconds to wait while nothing progresses")
    add("--output", type=path, metavar="FILE", help="write the verdict of each cell as JSON")
    add("--compare", type=path, metavar="FILE", help="fail only for cells that were right in FILE")
    return parser


def select(table, words):
    only = {}
    for word in words:
        name, _, values = word.partition("=")
        only.update(zip(table.dimensions, word.split("/")) if "/" in word else {name: values})
    return table.cells(**{name: values.split(",") for name, values in only.items()})


def main():
    parser = make_parser()
    options = parser.parse_args()
    kind = PublisherTrial if options.publishers else ReaderTrial
    try:
        cells = select(kind.table, options.only)
        earlier = options.compare and json.loads(options.compare.read_text())
    except (ValueError, OSError) as error:
        parser.error(str(error))
    if options.sample is not None or options.triples:
        strength = crossing.TRIPLES if options.triples else crossing.PAIRS
        cells = crossing.sample(cells, options.sample or 0, options.seed, strength)
    if not cells:
        parser.error("no such cell can exist")
    if options.compare and not all("/".join(cell) in earlier for cell in cells):
        parser.error(f"{options.compare} lacks some of these cells; select the same in both runs")
    daemon, clients = options.headwayd or options.build, options.clients or options.build
    setup = trials.Setup(daemon, clients, clients.parent, options.patience)
    verdicts = trials.run(kind, setup, cells, options.jobs)
    if options.output:
        options.output.write_text(json.dumps(verdicts, indent=1, sort_keys=True))
    print(trials.summary(verdicts))
    if options.compare:
        verdicts = trials.worse(verdicts, earlier)
        print("worse than before:", trials.summary(verdicts))
    return 1 if trials.faults(verdicts) else 0


if __name__ == "__main__":
    sys.exit(main())
