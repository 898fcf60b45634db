# SPDX-License-Identifier: LGPL-2.1-or-later
"""Writes the figures of docs/performance.md and README.md, between `<!-- bench: NAME -->` and `<!--
end -->`.
"""
import dataclasses
import math
import pathlib
import re
import statistics
import string
from collections.abc import Callable, Iterator
from typing import Any

import library_jobs
import cluster_answers
import node_jobs
import python_jobs
from contenders import REDIS_KINDS
from report import bound_text, fastest, is_met
from rows import Row, redis_names
from timed import ROUNDS, SECONDS
from versions import label

Results = dict[str, Any]


@dataclasses.dataclass
class Figure:
    """One line of the summary: a number of one row, for Headway and for its peers."""

    work: str
    row: str
    number: str
    unit: str
    ours: str
    # of a tuple, only the fastest is shown
    peers: list[str | tuple[str, ...]] = dataclasses.field(default_factory=list)
    rounds: int = ROUNDS


DELIVERIES = ("deliveries_per_s", "deliveries/s")
EVENTS = ("events_per_s", "events/s")
JOBS = ("jobs_per_s", "jobs/s")
PACKAGES = (("Python", "python", python_jobs.CELERY), ("Node.js", "node", node_jobs.PEERS))
COSTS: list[tuple[str, str, str, list[str | tuple[str, ...]]]] = [
    ("CPU time of `publish()` in C to one subscriber", "publish", "headway", ["gdbus", "sd-bus"]),
    ("The same in a burst of `publish_async()`", "burst", "headway", ["gdbus"]),
    (
        "CPU time of `publish()` to one user of `StartSignals`",
        "publish",
        "start-signals",
        ["sd-bus"],
    ),
    ("CPU time of `publish()` in PyGObject", "pygobject", "headway", ["redis-py"]),
    ("CPU time of `publish()` in the Python package", "python", "headway", ["redis-py"]),
    ("The same with `await publish()`", "await", "headway", ["redis-py"]),
    ("CPU time of a durable `publish()`", "durable", "headway", [REDIS_KINDS]),
    ("The same in a durable burst of `publish_async()`", "durable-burst", "headway", [REDIS_KINDS]),
    ("CPU time of `publish()` to 100 subscribers", "subscribers", "headway", ["gdbus", "sd-bus"]),
    ("The same to subscribers that use `StartSignals`", "subscribers", "start-signals", ["sd-bus"]),
    ("CPU time per event of a burst to the Python package", "asyncio", "headway", ["redis-py"]),
    ("CPU time of the server for each of 16 000 returning pages", "pages", "headway", ["nchan"]),
]
SUMMARY = [
    Figure(
        "NDJSON to 100 SSE subscribers, 256 in flight",
        "publish-streamed",
        *DELIVERIES,
        "headway-lines",
        [REDIS_KINDS, "nats"],
    ),
    Figure(
        "SSE to 1000 subscribers, one event at a time",
        "sse-1000-100-w1",
        *DELIVERIES,
        "headway",
        ["nchan", "raw-each"],
    ),
    Figure(
        "The same, median latency",
        "sse-1000-100-w1",
        "p50_us",
        "µs",
        "headway",
        ["nchan", "raw-each"],
    ),
    Figure(
        "SSE to 1000 subscribers, 16 events in flight",
        "sse-1000-100-w16",
        *DELIVERIES,
        "headway",
        ["nchan", "raw-batch"],
    ),
    Figure(
        "The same over HTTPS, to 200 subscribers",
        "server-https-w16",
        *DELIVERIES,
        "headway",
        ["nchan"],
    ),
    Figure(
        "Memory per idle SSE subscriber",
        "memory-readers",
        "idle_bytes_per_reader",
        "bytes",
        "headway",
        ["nchan"],
    ),
    Figure("One HTTP POST per event, one at a time", "publish-http", *EVENTS, "post-1"),
    Figure("The same with 16 pipelined requests", "publish-http", *EVENTS, "post", ["bare-http"]),
    Figure("NDJSON over one HTTP request", "publish-http", *EVENTS, "lines"),
    Figure("One D-Bus call per event, one at a time", "dbus-publish", *EVENTS, "call-1"),
    Figure("The same with 64 calls in flight", "dbus-publish", *EVENTS, "headway", ["bare"]),
    Figure("D-Bus publisher socket", "dbus-publish", *EVENTS, "publisher"),
    Figure(
        "D-Bus calls to 100 subscriber sockets, 64 in flight",
        "dbus-stream-100",
        *DELIVERIES,
        "stream",
        ["signals"],
    ),
    Figure(
        "Median delay of a quiet publisher during a flood, with `--fair`",
        "fairness-flood",
        "p50_us",
        "µs",
        "flooded",
    ),
    Figure("The same without the flood", "fairness-flood", "p50_us", "µs", "alone"),
    *(
        Figure(
            f"Longest wait of a call behind 60 000 others, on {name}",
            "dbus-flood",
            "longest_ms",
            "ms",
            name,
        )
        for name in ("dbus-daemon", "dbus-broker")
    ),
    Figure("CPU time of one awaited `Publish` from sd-bus", "cost-call", "cpu_us", "µs", "headway"),
    *(Figure(work, f"cost-{row}", "cpu_us", "µs", ours, peers) for work, row, ours, peers in COSTS),
    *(
        Figure(
            f"Durable bus, {who} for each sync",
            "durable-waiting",
            *EVENTS,
            f"waiting-{n}",
            [redis_names(n)],
        )
        for n, who in (
            (1, "1 publisher socket waiting"),
            (16, "16 publisher sockets waiting"),
            (256, "256 publisher sockets waiting"),
        )
    ),
    Figure(
        "Durable bus, 16 HTTP publishers waiting for each sync",
        "durable-waiting",
        *EVENTS,
        "posting-16",
        [redis_names(16)],
    ),
    *(
        Figure(
            f"Durable bus, written to the disk for one event {which} an idempotency key",
            "durable-bytes",
            "bytes_per_event",
            "B",
            name,
        )
        for name, which in (("plain", "without"), ("keyed", "with"))
    ),
    Figure("Durable bus, streamed publishing", "durable-streamed", *EVENTS, "durable"),
    *(
        Figure(work, "durable-import", *EVENTS, name, [REDIS_KINDS])
        for work, name in (
            ("Durable bus, an import over HTTP with a key on each line", "keyed"),
            ("The same without keys", "plain"),
        )
    ),
    *(
        Figure(f"200 answers from {how}, {what}", "answers", number, "µs", name, [REDIS_KINDS])
        for name, how in (("node", "Node.js"), ("node-joined", "Node.js with joining"))
        for number, what in (("token_cpu_us", "CPU time per token"), ("p50_us", "median delay"))
    ),
    *(
        Figure(
            f"200 answers from {language} with joining and a bus each, {what}",
            "answers-buses",
            number,
            unit,
            name,
            [REDIS_KINDS],
            # A round is timed nine times as long as in other rows.
            rounds=3,
        )
        for language, name in (("Node.js", "node"), ("Python", "python"))
        for what, number, unit in (
            ("CPU time per token", "token_cpu_us", "µs"),
            ("median delay", "p50_us", "µs"),
            ("commits", "commits_per_s", "commits/s"),
            ("written to the disk for one event", "event_written_bytes", "B"),
        )
    ),
    Figure(
        "200 answers from Node.js on full buses, written to the disk for one event",
        "answers-full",
        "event_written_bytes",
        "B",
        "node",
        [REDIS_KINDS],
        rounds=1,
    ),
    *(
        Figure(
            f"Answers at once from one worker in {language}, with 99 % of the tokens within 250 ms",
            "answers-capacity",
            "answers",
            "answers",
            name,
            [REDIS_KINDS],
            rounds=1,
        )
        for language, name in (("Node.js", "node"), ("Python", "python"))
    ),
    Figure(
        "200 answers from Python with joining",
        "answers",
        "tokens_per_s",
        "tokens/s",
        "python-joined",
    ),
    *(
        Figure(f"100 000 idle {buses}, {what}", "buses-100000", number, unit, kind, rounds=1)
        for kind, buses in (("memory", "buses in memory"), ("durable", "durable buses"))
        for what, number, unit in (("start", "start_s", "s"), ("memory for each", "bytes", "bytes"))
    ),
    Figure("Durable bus, replay over SSE", "history-replay", *EVENTS, "headway"),
    Figure(
        "Replay of the 30 events of one topic among 3000",
        "history-topic",
        "replay_ms",
        "ms",
        "3000",
    ),
    Figure("The same among 30 000 topics", "history-topic", "replay_ms", "ms", "30000"),
    Figure(
        "Durable publisher, p99 latency during a search for a rare topic",
        "history-replay",
        "search_p99_us",
        "µs",
        "headway",
    ),
    Figure(
        "500 SSE pages at once load their own topic, of 5000",
        "history-pages",
        "load_s",
        "s",
        "headway",
    ),
    Figure("`headway log -n 20` on a million events", "history-log", "last_ms", "ms", "1000000"),
    Figure("`headway log --json` of a million events", "history-log", *EVENTS, "1000000"),
    *(
        Figure(
            f"Jobs, 4 workers in C, {how}",
            f"jobs-{n}",
            *JOBS,
            "headway",
            [REDIS_KINDS, "jetstream"],
        )
        for n, how in ((1, "one at a time"), (64, "batches of 64"))
    ),
    Figure("The same with a million jobs of 1000 principals", "jobs-backlog", *JOBS, "1000"),
    Figure("Looking up one of a million jobs", "jobs-lookup", "lookup_ms", "ms", "1000000"),
    *(
        Figure(
            f"Jobs, a Python worker on libheadway, over {name}",
            f"library-jobs-{transport}",
            *JOBS,
            "library",
            ["plain"],
        )
        for transport, name in library_jobs.TRANSPORTS.items()
    ),
    *(
        Figure(
            f"Jobs, a worker of the {language} package, concurrency {n}",
            f"{row}-jobs-{n}",
            *JOBS,
            "headway",
            [peers],
        )
        for language, row, peers in PACKAGES
        for n in (1, 32)
    ),
    Figure(
        "`publish()` of the Python package, one at a time",
        "python-publish",
        *EVENTS,
        "headway",
        ["plain"],
    ),
    *(
        Figure(
            f"From publish to handler in {language}, median; only Headway waits for the disk",
            f"{row}-jobs-delay",
            "p50_us",
            "µs",
            "headway",
            [peers],
        )
        for language, row, peers in PACKAGES
    ),
    Figure(
        "Celery on Headway, tasks through a prefork worker",
        "celery-tasks",
        *JOBS,
        "headway",
        ["celery"],
    ),
    Figure("The same with `task_acks_late`", "celery-tasks-late", *JOBS, "headway", ["celery"]),
    Figure(
        "Celery on Headway, `delay()` waiting for each sync",
        "celery-delay",
        *EVENTS,
        "headway",
        ["celery"],
    ),
    Figure(
        "The same, median time of `delay().get()`",
        "celery-get",
        "p50_us",
        "µs",
        "headway",
        ["celery"],
    ),
    Figure(
        "The same, a chord of 10 000 tasks",
        "celery-chord",
        "wait_s",
        "s",
        "headway",
        ["celery"],
    ),
    Figure(
        "Celery on Headway, the wait of a quiet tenant behind 10 000 tasks",
        "celery-quiet",
        "wait_s",
        "s",
        "headway",
        ["celery"],
        rounds=1,
    ),
    Figure(
        "`headway run --each`, 2000 jobs of `true`, two at a time",
        "run-batch",
        *JOBS,
        "headway",
        ["parallel", "xargs"],
    ),
    Figure("Time until `headway run -- true` returns", "run-one", "queue_ms", "ms", "headway"),
    *(
        Figure(
            f"Cluster bus, {who} for each commit",
            "cluster-waiting",
            *EVENTS,
            f"waiting-{n}",
            [f"pgbench-{n}"],
        )
        for n, who in ((1, "1 publisher waiting"), (256, "256 publishers waiting"))
    ),
    *(
        Figure(
            f"{users} users who stream across two machines, a cluster bus each: {title}",
            "cluster-answers",
            number,
            "ms",
            f"own-{users}",
            [f"shared-{users}"],
        )
        for users in cluster_answers.USERS
        for number, title in (("p50_ms", "median delay"), ("p99_ms", "99th percentile"))
    ),
    Figure(
        "The same 500 users through one client and `/batches`: median delay",
        "cluster-answers",
        "p50_ms",
        "ms",
        "batches-500",
    ),
    Figure(
        "Cluster jobs, 4 Node.js workers, through the leader",
        "cluster-jobs",
        *JOBS,
        "leader",
        ["pg-boss", "graphile-worker"],
    ),
    Figure("The same through another headwayd", "cluster-jobs", *JOBS, "other"),
    *(
        Figure(work, row, "wait_s", "s", "other", ["pg-boss", "graphile-worker"], rounds=1)
        for work, row in (
            (
                "Cluster jobs with default settings: the wait of a quiet customer behind 100 000 jobs",
                "cluster-jobs-quiet",
            ),
            (
                "The same: the wait until the job of a killed worker runs again",
                "cluster-jobs-killed",
            ),
        )
    ),
]
# The lines of the summary that the README quotes, each with its name there.
HEADLINES = {
    "Celery on Headway, the wait of a quiet tenant behind 10 000 tasks": (
        "Celery, the wait of a quiet tenant behind 10 000 tasks"
    ),
    "Celery on Headway, tasks through a prefork worker": "Celery tasks",
    "Jobs, a worker of the Node.js package, concurrency 1": "A Node.js worker, one job at a time",
    "200 answers from Node.js with joining and a bus each, CPU time per token": (
        "200 streamed answers from Node.js, CPU time per token"
    ),
    "200 answers from Node.js with joining and a bus each, median delay": (
        "The same, median delay of a token"
    ),
    "SSE to 1000 subscribers, one event at a time": "SSE to 1000 subscribers, one event at a time",
    "Memory per idle SSE subscriber": "Memory per idle SSE subscriber",
    "CPU time of `publish()` in C to one subscriber": "CPU time of `publish()` in C, one subscriber",
    "CPU time of `publish()` to 100 subscribers": "The same, 100 subscribers",
}
# These have no place beside a figure, because they affect Headway too.
PLATFORM = ("GLib", "libsoup", "dbus-daemon", "PostgreSQL", "Python", "Node.js")


def contenders_shown(row):
    groups = [
        names for figure in SUMMARY if figure.row == row for names in (figure.ours, *figure.peers)
    ]
    return {name for names in groups for name in ([names] if isinstance(names, str) else names)}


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


def table(heads, body):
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


def with_range(values: list[float], text: str) -> str:
    return (
        f"{text} ({two_digits(min(values))} to {two_digits(max(values))})"
        if len(values) > 1
        else text
    )


def find_ratios(
    results: Results, row: str, number: str, ours: str, peers: str | tuple[str, ...]
) -> list[float]:
    """Headway's figure divided by that of the fastest of @peers, in each round."""
    contenders = results["rows"][row]["contenders"]
    peer = fastest(contenders, peers, number)
    return [
        own[number] / other[number]
        for own, other in zip(contenders[ours]["all"], contenders[peer]["all"])
    ]


def median_ratio(ratios: list[float]) -> str:
    """A ratio below 1 is never rounded up to it."""
    return two_digits(statistics.median(ratios), ">= 1")


def summary(results: Results, figures: list[Figure], before: str) -> str:
    """A figure that is not in @results stays as it is in @before."""

    def cell(figure: Figure, names: str | tuple[str, ...], unit: str = "") -> str:
        contenders = results["rows"][figure.row]["contenders"]
        name = fastest(contenders, names, figure.number)
        values = [numbers[figure.number] for numbers in contenders[name]["all"]]
        median = contenders[name]["median"]
        peer = "" if name == figure.ours else label(name, results["versions"])
        words = [peer and f"{peer}:", bound_text(median) + two_digits(median[figure.number]), unit]
        return with_range(values, " ".join(filter(None, words)))

    def ratio_cell(figure: Figure, names: str | tuple[str, ...]) -> str:
        contenders = results["rows"][figure.row]["contenders"]
        ratios = find_ratios(results, figure.row, figure.number, figure.ours, names)
        has_given_up = bound_text(contenders[fastest(contenders, names, figure.number)]["median"])
        return with_range(ratios, ("less than " if has_given_up else "") + median_ratio(ratios))

    kept = read_tables(before)
    if missing := {
        figure.row
        for figure in figures
        if figure.row not in results["rows"] and figure.work not in kept
    }:
        raise SystemExit(
            f'bench: some figures are not on the page yet; measure them with --rows={",".join(sorted(missing))}'
        )
    machines = dict(re.findall(r"(?m)^- Machine ([A-Z]) has (.*)\.$", before))

    def with_description(cells: list[str]) -> list[str]:
        if len(machines) == 1:
            return [*cells, *machines.values()]
        return [*cells[:-1], machines[cells[-1]]]

    return with_machines(
        [
            [
                figure.work,
                cell(figure, figure.ours, figure.unit),
                "; ".join(cell(figure, names) for names in figure.peers),
                "; ".join(ratio_cell(figure, names) for names in figure.peers),
                machine(results),
            ]
            if figure.row in results["rows"]
            else with_description(kept[figure.work])
            for figure in figures
        ]
    )


# The headings of the summary, by the first workload under each.
HEADINGS = {
    "NDJSON to 100 SSE subscribers, 256 in flight": "Publishing and subscribing",
    "Durable bus, 1 publisher socket waiting for each sync": "Storage, streamed answers and history",
    "Jobs, 4 workers in C, one at a time": "Jobs",
    "Celery on Headway, tasks through a prefork worker": "Celery and commands",
    "Cluster bus, 1 publisher waiting for each commit": "Clusters",
}


def with_machines(body: list[list[str]]) -> str:
    """The tables of @body, after a list of the machines that their last column describes.

    That column is left out if there is only one machine.
    """
    letters = dict(zip(dict.fromkeys(cells[-1] for cells in body), string.ascii_uppercase))
    legend = "".join(f"- Machine {letter} has {text}.\n" for text, letter in letters.items())
    sections: dict[str, list[list[str]]] = {}
    columns = ["workload", "Headway", "compared with", "ratio"]
    if len(letters) > 1:
        columns.append("machine")
    heading = ""
    for cells in body:
        heading = HEADINGS.get(cells[0], heading)
        line = [*cells[:-1], letters[cells[-1]]]
        sections.setdefault(heading, []).append(line[: len(columns)])
    return f"{legend}\n" + "\n\n".join(
        f"### {heading}\n\n{table(columns, lines)}" for heading, lines in sections.items()
    )


def headlines(performance: str) -> str:
    """Quotes the medians of Headway and of its peers from the text of docs/performance.md.

    The raw-* programs are left out, because they are limits of the kernel and not alternatives.
    """
    lines = read_tables(performance)
    units = {figure.work: figure.unit for figure in SUMMARY}

    def quote(work: str, name: str) -> list[str]:
        ours, peers = lines[work][1:3]
        parts = [part for part in [ours, *peers.split("; ")] if not part.startswith("raw-")]
        own, *others = with_unit([part.partition(" (")[0] for part in parts], units[work])
        has_range = ours.endswith(")")
        return [name if has_range else f"{name} (a single run)", own, "; ".join(others)]

    return table(
        ["workload", "Headway", "compared with"],
        [quote(work, name) for work, name in HEADLINES.items()],
    )


def with_unit(medians: list[str], unit: str) -> list[str]:
    """Ends each of @medians with @unit, or with ms if all of them are at least 1000 µs."""
    parts = [re.split(r"(\d[\d .]*)$", text.removesuffix(f" {unit}")) for text in medians]
    values = [float(number.replace(" ", "")) for _, number, _ in parts]
    if unit == "µs" and min(values) >= 1000:
        values, unit = [value / 1000 for value in values], "ms"
    return [f"{part[0]}{two_digits(value)} {unit}" for part, value in zip(parts, values)]


def machine(results: Results) -> str:
    platform = ", ".join(f'{name} {results["versions"][name]}' for name in PLATFORM)
    hardware = "{cores} cores ({processor}, Linux {kernel})".format_map(results["machine"])
    return f'{hardware} and stores on {results["machine"]["file_system"]}, with {platform}'


def objections(
    parts: list[Results], merged: dict[str, Any], rows: list[Row], is_update: bool
) -> Iterator[str]:
    """Why these results may not be published."""
    if len(parts) > 1 and not all(part["commit"] for part in parts):
        yield "a part was measured with uncommitted changes or outside a git checkout, so it cannot be merged"
    for key in "commit", "machine", "versions":
        if any(part[key] != parts[0][key] for part in parts):
            yield f"the parts differ in their {key}"
    repetitions = {row.name: row.repetitions for row in rows}
    if not is_update and (missing := [row.name for row in rows if row.name not in merged]):
        yield f'rows are missing; measure them with --rows={",".join(missing)}'
    for name, row in merged.items():
        if row["is_trial"]:
            yield f"{name} is from a trial with --size or --keep-dirty"
        rounds = min((figure.rounds for figure in SUMMARY if figure.row == name), default=ROUNDS)
        rounds = max(rounds, repetitions[name])
        if row["rounds"] < rounds or row["seconds"] < SECONDS:
            yield f'{name} has {row["rounds"]} undisturbed rounds of {row["seconds"]:g} s; expected at least {rounds} of {SECONDS:g} s'
        for contender, found in row["contenders"].items():
            if "problem" in found:
                yield f'{name} lacks {contender}: {found["problem"]}'


def publish(root: str, parts: list[Results], rows: list[Row], is_update: bool = False) -> None:
    """Merges the @rows of all @parts, and writes them if they are fit to be published.

    An update may lack rows.
    """
    found = {name: row for part in parts for name, row in part["rows"].items()}
    merged = {row.name: found[row.name] for row in rows if row.name in found}
    if problems := list(objections(parts, merged, rows, is_update)):
        raise SystemExit("\n    ".join(["bench: these results cannot be published:", *problems]))
    results = {**parts[0], "rows": merged}

    # No page changes unless both can.
    page, readme = pathlib.Path(root, "docs/performance.md"), pathlib.Path(root, "README.md")
    page_text = rewritten(page, "summary", lambda before: summary(results, SUMMARY, before))
    readme_text = rewritten(readme, "headlines", lambda _: headlines(page_text))
    page.write_text(page_text, "utf-8")
    readme.write_text(readme_text, "utf-8")


def rewritten(path: pathlib.Path, mark: str, rewrite: Callable[[str], str]) -> str:
    """The text of @path, in which the section @mark has passed through @rewrite."""
    text, count = re.subn(
        rf"(<!-- bench: {mark} -->\n)(.*?)(<!-- end -->)",
        lambda found: f"{found[1]}\n{rewrite(found[2])}\n\n{found[3]}",
        path.read_text("utf-8"),
        flags=re.S,
    )
    if count != 1:
        raise SystemExit(f"bench: {path} has {count} marks for {mark}; expected one")
    return text
