#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Renew the parts of the manual that come from openapi.json, the schema and the metric tables."""
import argparse
import json
import re
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[1]
GENERATED = re.compile(r"(?s)(<!-- Begin of the reference generated .*?-->\n).*(<!-- End of )")
METRIC_TABLES = ("src/engine/watch/metrics.c", "src/engine/gauges-groups.c")
SIZES = (("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10), ("bytes", 1))
TIMES = (("days", 86_400_000), ("minutes", 60_000), ("s", 1000), ("ms", 1))
# These maxima are only the limits of a type.
UNLIMITED = 2**31 - 1, 2**32 - 1, 2**53 - 1

MEMBER_HEAD = ["member", "type", "meaning"]
# Types that repeat the members of a type of options.
OPTIONS_OF = {"Bus": "BusOptions", "Group": "GroupOptions", "JoinOptions": "GroupOptions"}

Node = dict[str, Any]
# From a description to the first route that has it.
Homes = dict[tuple[str, ...], str]


def read(path: str) -> str:
    return (ROOT / path).read_text("utf-8")


def fill(page: str, blocks: Iterable[str]) -> str:
    """Replaces everything between the two marker comments of a page."""
    text = "\n\n".join(block for block in blocks if block)
    page, count = GENERATED.subn(lambda marks: f"{marks[1]}\n{text}\n\n{marks[2]}", page)
    assert count == 1, "the page has lost a marker comment"
    return page


def table(head: list[str], rows: list[list[str]]) -> str:
    lines = [head, ["---"] * len(head), *rows] if rows else []
    return "\n".join(f"| {' | '.join(cells)} |" for cells in lines)


def link(title: str) -> str:
    return f"[`{title}`](#{re.sub(r'[^a-z -]', '', title.lower()).replace(' ', '-')})"


API = json.loads(read("data/openapi.json"))


def resolve(node: Node) -> Node:
    """A node with the members of its `$ref`. Of two bounds, the tighter one counts."""
    if "$ref" not in node:
        return node
    _, _, section, name = node["$ref"].split("/")
    target = resolve(API["components"][section][name])
    merged = {**target, **node}
    for bound, tighter in ("minimum", max), ("maximum", min):
        if bound in node and bound in target:
            merged[bound] = tighter(node[bound], target[bound])
    return merged


def has_section(name: str) -> bool:
    schema = API["components"]["schemas"].get(name, {})
    return "properties" in schema or (schema.get("type") == "string" and "description" in schema)


def describe_type(schema: Node) -> str:
    name, schema = schema.get("$ref", "").rpartition("/")[2], resolve(schema)
    kind = schema.get("type", "any JSON")
    if has_section(name):
        return link(name)
    if "oneOf" in schema:
        return " or ".join(map(describe_type, schema["oneOf"]))
    if "enum" in schema:
        return ", ".join(f"`{value}`" for value in schema["enum"])
    if kind == "array":
        size = f", at most {schema['maxItems']}" if "maxItems" in schema else ""
        return f"array ({describe_type(schema['items'])}){size}"
    if "minimum" in schema:
        high = schema.get("maximum", UNLIMITED[0])
        return f"{kind}, {schema['minimum']} {'or more' if high in UNLIMITED else f'to {high}'}"
    return kind if isinstance(kind, str) else " or ".join(kind)


def member_rows(schema: Node, prefix: str = "") -> Iterator[list[str]]:
    """An object that has no section of its own is listed in place."""
    schema = schema.get("items", schema)
    for name, member in schema.get("properties", {}).items():
        mark = " (required)" if name in schema.get("required", []) else ""
        yield [f"`{prefix}{name}`{mark}", describe_type(member), member.get("description", "")]
        yield from member_rows(member, f"{prefix}{name}.")


def members(schema: Node) -> str:
    return table(MEMBER_HEAD, list(member_rows(schema)))


def same_as(kind: str, labels: list[str], title: str) -> str:
    """The sentence that replaces the rows which the section `title` already has."""
    if not labels:
        return ""
    noun = f"this {kind}" if len(labels) == 1 else f"these {kind}s"
    return f"See {link(title)} for {noun}: {', '.join(labels)}."


def type_members(name: str) -> Iterator[str]:
    """A member that adds nothing to the description of the option of its name is only named."""
    schemas = API["components"]["schemas"]
    options = OPTIONS_OF.get(name, "")
    meanings = {row[0]: row[2] for row in member_rows(schemas.get(options, {}))}
    own, shared = [], []
    for row in member_rows(schemas[name]):
        if row[0] in meanings and row[2] in ("", meanings[row[0]]):
            shared.append(row[0])
        else:
            own.append(row)
    yield table(MEMBER_HEAD, own)
    yield same_as("member", shared, options)


def describe_message(title: str, message: Node) -> Iterator[str]:
    for media, content in message.get("content", {"": {"schema": {}}}).items():
        schema = content["schema"]
        body = describe_type(schema) if media == "application/json" else media and f"`{media}`"
        texts = body and f"{body}.", message.get("description"), schema.get("description")
        yield " ".join(filter(None, [f"**{title}:**", *texts]))
        yield members(schema)


def describe_parameters(route: str, operation: Node, homes: Homes) -> Iterator[str]:
    """A parameter is described at the first route that has it, which `homes` records."""
    own = []
    shared: dict[str, list[str]] = {}
    for parameter in map(resolve, operation.get("parameters", [])):
        name = parameter["name"]
        if parameter["in"] == "path":
            continue
        label = f"`{name}=`" if parameter["in"] == "query" else f"header `{name}`"
        label += " (required)" if parameter.get("required") else ""
        row = [label, describe_type(parameter["schema"]), parameter["description"]]
        if (home := homes.setdefault(tuple(row), route)) == route:
            own.append(row)
        else:
            shared.setdefault(home, []).append(label)
    yield table(["parameter", "type", "meaning"], own)
    for home, labels in shared.items():
        yield same_as("parameter", labels, home)


def describe_operation(route: str, operation: Node, homes: Homes) -> Iterator[str]:
    yield f"{operation['summary']}."
    yield operation.get("description", "")
    yield from describe_parameters(route, operation, homes)
    if body := operation.get("requestBody"):
        yield from describe_message("Request" if body["required"] else "Optional request", body)
    for status, response in operation["responses"].items():
        if status != "default":
            yield from describe_message(f"Response {status}", response)


def http_reference() -> Iterator[str]:
    described: Homes = {}
    parameters: Homes = {}
    for tag in API["tags"]:
        routes = {
            f"{method.upper()} {path}": operation
            for path, item in API["paths"].items()
            for method, operation in item.items()
            if method != "parameters" and tag["name"] in operation["tags"]
            if not path.endswith((".js", ".css"))
        }
        yield from (f"## {tag['name']}", tag.get("description", ""))
        for route, operation in routes.items():
            first = described.setdefault(tuple(describe_operation(route, operation, {})), route)
            yield f"### `{route}`"
            if first == route:
                yield from describe_operation(route, operation, parameters)
            else:
                yield f"The same as {link(first)}."
            if operation.get("security") == []:
                yield "It needs no token."
            elif {"ticket": []} in operation.get("security", []):
                yield "It accepts a ticket."
    yield "## Types"
    for name, schema in sorted(API["components"]["schemas"].items()):
        if has_section(name):
            yield from (f"### `{name}`", schema.get("description", ""), *type_members(name))


def metrics() -> Iterator[str]:
    rows = []
    for source in map(read, METRIC_TABLES):
        labels = dict(re.findall(r'HwMetricLabel (\w+) = [^"]*"(\w+)"', source))
        for family in re.findall(r'(?s)"headway_\w+",.*?\n  }', source):
            name, *help_text = re.findall(r'"(.*)"', family)
            kind = re.findall(r"HW_METRIC_(\w+)", family)[0].lower()
            names = ", ".join(f"`{labels[label]}`" for label in re.findall(r"&(\w+)", family))
            rows.append([f"`{name}`", kind, names, "".join(help_text)])
    yield table(["metric", "type", "labels", "meaning"], sorted(rows))


def describe_default(name: str, value: int) -> str:
    """The name of a setting tells its unit, as in hw_unit_from_name()."""
    if name.endswith("-seconds"):
        value *= 1000
    units = SIZES if "-bytes" in name else TIMES if name.endswith(("-seconds", "-ms")) else ()
    for unit, size in units:
        if value > size and value % size == 0 or value == size and units is SIZES:
            return f"{value // size} {unit}"
    return f"{value:_}".replace("_", " ") if value >= 10_000 else str(value)


def renew_defaults(page: str) -> str:
    """A figure that is followed by a setting in parentheses is the default of that setting."""
    schema = ElementTree.fromstring(read("data/org.headway.Headway1.gschema.xml"))
    defaults = {key.get("name"): key.findtext("default", "") for key in schema.iter("key")}
    units = "|".join(unit for unit, _ in SIZES + TIMES)
    return re.sub(
        rf"\d+(?: \d{{3}})*(?: (?:{units}))?(?=(?: events| values)? \(`([a-z-]+)`\))",
        lambda figure: describe_default(figure[1], int(defaults[figure[1]])),
        page,
    )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="only print the outdated pages")
    arguments = parser.parse_args()
    for path, renew in {
        "docs/limits.md": renew_defaults,
        "docs/reference/http.md": lambda page: fill(page, http_reference()),
        "docs/reference/monitoring.md": lambda page: fill(page, metrics()),
    }.items():
        if (text := renew(read(path))) != read(path):
            print(path)
            if not arguments.check:
                (ROOT / path).write_text(text, "utf-8")


if __name__ == "__main__":
    main()
