# SPDX-License-Identifier: LGPL-2.1-or-later
"""A table of dimensions, whose cells are all combinations of their values."""
import collections
import itertools
import random


def pairs(cells):
    return {pair for cell in cells for pair in itertools.combinations(enumerate(cell), 2)}


def sample(cells, size, seed):
    """Returns @size of the cells, and as many more as it takes to have every pair of values."""
    shuffled = random.Random(seed).sample(cells, len(cells))
    chosen = shuffled[:size]
    covered = pairs(chosen)
    for cell in shuffled[size:]:
        if not covered.issuperset(itertools.combinations(enumerate(cell), 2)):
            chosen.append(cell)
            covered |= pairs([cell])
    return chosen


class Table:
    """@impossible maps each reason why a cell cannot exist to a function that recognizes one."""

    def __init__(self, dimensions, impossible):
        self.dimensions, self.impossible = dimensions, impossible
        self.cell = collections.namedtuple("Cell", dimensions)

    def cells(self, **only):
        """Each argument restricts a dimension to a list of its values."""
        for name, values in only.items():
            if name not in self.dimensions or not set(values) <= set(self.dimensions[name]):
                expected = ", ".join(self.dimensions.get(name, self.dimensions))
                raise ValueError(f"{name}={','.join(values)}: expected one of {expected}")
        cells = map(self.cell._make, itertools.product(*{**self.dimensions, **only}.values()))
        for applies in self.impossible.values():
            cells = itertools.filterfalse(applies, cells)
        return list(cells)
