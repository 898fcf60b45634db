# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the figures of docs/performance.md and README.md, between `<!-- bench: NAME -->` and `<!--
end -->`.
"""
import math
import pathlib
import re
import statistics
from collections.abc import Iterator
from typing import Any

from figures import FIGURES, SECTIONS, UNITS, Figure, Peer
from report import fastest, is_met
from rows import Row
from timed import ROUNDS, SECONDS
from versions import label

Results = dict[str, Any]

# These have no place beside a figure, because they affect Headway too.
PLATFORM = ("GLib", "libsoup", "dbus-daemon", "PostgreSQL", "Python", "Node.js")
MICROSECONDS = {"s": 10**6, "ms": 1000, "µs": 1}


def two_digits(value: float, limit: str = "") -> str:
    """Two runs rarely agree on a third digit.

    A value that misses @limit is never rounded to one that meets it.
    """
    rounded = float(f"{value:.2g}")
    if limit and value and is_met(limit, rounded) and not is_met(limit, value):
        step = 10.0 ** (math.floor(math.log10(abs(value))) - 1)
        rounded = (math.floor if limit.startswith(">") else math.ceil)(value / step) * step
    if abs(rounded) >= 10_000:
        return f"{rounded:,.0f}".replace(",", " ")
    return f"{rounded:.{max(1 - math.floor(math.log10(abs(rounded))), 0) if rounded else 0}f}"


def table(heads: list[str], body: list[list[str]]) -> str:
    return "\n".join(
        "| " + " | ".join(cells) + " |" for cells in [heads, ["---"] * len(heads), *body]
    )


def read_tables(text: str) -> dict[str, list[str]]:
    """The lines of all tables, by their first cell."""
    return {
        cells[0]: cells
        for line in text.splitlines()
        if line.startswith("| ")
        for cells in [line[2:-2].split(" | ")]
    }


def range_text(values: list[float]) -> str:
    return f"({two_digits(min(values))} to {two_digits(max(values))})"


def quantity(values: list[float], unit: str) -> str:
    """The median and the range. A time gets the largest unit of which its median is at least one."""
    if unit in MICROSECONDS:
        times = [value * MICROSECONDS[unit] for value in values]
        median = statistics.median(times)
        unit = next((name for name, size in MICROSECONDS.items() if median >= size), "µs")
        values = [time / MICROSECONDS[unit] for time in times]
    return f"{two_digits(statistics.median(values))} {unit} {range_text(values)}"


def describe_figure(results: Results, figure: Figure) -> list[str]:
    contenders = results["rows"][figure.row]["contenders"]
    unit = UNITS[figure.number]

    def rounds_of(names: Peer) -> tuple[str, list[float]]:
        name = fastest(contenders, names, figure.number)
        return name, [numbers[figure.number] for numbers in contenders[name]["all"]]

    _, ours = rounds_of(figure.ours)
    # Rounding never turns a loss into a tie.
    lead = ">= 1" if unit.endswith("/s") else "<= 1"
    peers, ratios = [], []
    for name, theirs in map(rounds_of, figure.peers):
        peers.append(f'{label(name, results["versions"])}: {quantity(theirs, unit)}')
        quotients = [own / other for own, other in zip(ours, theirs)]
        ratios.append(f"{two_digits(statistics.median(quotients), lead)} {range_text(quotients)}")
    return [figure.work, quantity(ours, unit), "; ".join(peers), "; ".join(ratios)]


def describe_run(results: Results) -> str:
    platform = ", ".join(f'{name} {results["versions"][name]}' for name in PLATFORM)
    hardware = "{cores} cores ({processor}, Linux {kernel})".format_map(results["machine"])
    return (
        f'All figures are from one run of commit {results["commit"][:8]}. The machine has {hardware}'
        f' and stores on {results["machine"]["file_system"]}, with {platform}.'
    )


def summary(results: Results) -> str:
    heads = ["workload", "Headway", "compared with", "ratio"]
    sections = [
        f"### {heading}\n\n{table(heads, [describe_figure(results, each) for each in figures])}"
        for heading, figures in SECTIONS.items()
    ]
    return "\n\n".join([describe_run(results), *sections])


def headlines(performance: str) -> str:
    """Quotes the medians of Headway and of its peers from the text of docs/performance.md.

    The raw-* programs are left out, because they are limits of the kernel and not alternatives.
    """
    lines = read_tables(performance)

    def medians(cell: str) -> str:
        parts = [part for part in cell.split("; ") if not part.startswith("raw-")]
        return "; ".join(part.partition(" (")[0] for part in parts)

    return table(
        ["workload", "Headway", "compared with"],
        [
            [each.headline, *map(medians, lines[each.work][1:3])]
            for each in FIGURES
            if each.headline
        ],
    )


def objections(parts: list[Results], merged: dict[str, Any], rows: list[Row]) -> Iterator[str]:
    """Why these results may not be published."""
    if not all(part["commit"] for part in parts):
        yield "they were measured with uncommitted changes or outside a git checkout"
    if "without a journal" in parts[0]["machine"]["file_system"]:
        yield "the file system of TMPDIR has no journal"
    for key in "commit", "machine", "versions":
        if any(part[key] != parts[0][key] for part in parts):
            yield f"the parts differ in their {key}"
    if missing := [row.name for row in rows if row.name not in merged]:
        yield f'rows are missing; measure them with --rows={",".join(missing)}'
    for name, row in merged.items():
        if row["is_trial"]:
            yield f"{name} is from a trial with --size or --keep-dirty"
        if row["rounds"] < ROUNDS or row["seconds"] < SECONDS:
            yield f'{name} has {row["rounds"]} undisturbed rounds of {row["seconds"]:g} s; expected at least {ROUNDS} of {SECONDS:g} s'
        for contender, found in row["contenders"].items():
            if "problem" in found:
                yield f'{name} lacks {contender}: {found["problem"]}'


def publish(root: str, parts: list[Results], rows: list[Row]) -> None:
    """Merges the @rows of all @parts, and writes them if they are fit to be published."""
    found = {name: row for part in parts for name, row in part["rows"].items()}
    merged = {row.name: found[row.name] for row in rows if row.name in found}
    if problems := list(objections(parts, merged, rows)):
        raise SystemExit("\n    ".join(["bench: these results cannot be published:", *problems]))

    # No page changes unless both can.
    page, readme = pathlib.Path(root, "docs/performance.md"), pathlib.Path(root, "README.md")
    page_text = rewritten(page, "summary", summary({**parts[0], "rows": merged}))
    readme_text = rewritten(readme, "headlines", headlines(page_text))
    page.write_text(page_text, "utf-8")
    readme.write_text(readme_text, "utf-8")


def rewritten(path: pathlib.Path, mark: str, section: str) -> str:
    """The text of @path, with @section at its @mark."""
    text, count = re.subn(
        rf"(<!-- bench: {mark} -->\n).*?(<!-- end -->)",
        lambda found: f"{found[1]}\n{section}\n\n{found[2]}",
        path.read_text("utf-8"),
        flags=re.S,
    )
    if count != 1:
        raise SystemExit(f"bench: {path} has {count} marks for {mark}; expected one")
    return text
