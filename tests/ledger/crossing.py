# SPDX-License-Identifier: LGPL-2.1-or-later
"""A table of dimensions, whose cells are all combinations of their values."""
import collections
import itertools
import random

PAIRS, TRIPLES = 2, 3


def combine(cell, strength):
    """The combinations of @strength values of the cell, each value with its dimension."""
    return itertools.combinations(enumerate(cell), strength)


def combinations(cells, strength):
    return set(itertools.chain.from_iterable(combine(cell, strength) for cell in cells))


def sample(cells, size, seed, strength=PAIRS):
    """Returns @size of the cells, and as many more as it takes to have all their combinations."""
    shuffled = random.Random(seed).sample(cells, len(cells))
    chosen, added = shuffled[:size], []
    covered = combinations(chosen, strength)
    for cell in shuffled[size:]:
        if not covered.issuperset(combine(cell, strength)):
            added.append(cell)
            covered.update(combine(cell, strength))
    # Later cells have often brought all the combinations of an earlier one again.
    counts = collections.Counter(
        each for cell in chosen + added for each in combine(cell, strength)
    )
    for cell in added:
        if all(counts[each] > 1 for each in combine(cell, strength)):
            counts.subtract(combine(cell, strength))
        else:
            chosen.append(cell)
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
