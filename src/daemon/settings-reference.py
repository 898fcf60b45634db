#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Fill in the reference of all settings from the GSettings schema, their only description.

PAGE is Markdown or reStructuredText. Everything between its two marker comments is replaced.
"""
import argparse
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

BEGIN = "Begin of the reference generated from the schema."
END = "End of the generated reference."

SIZES = (("T", 1 << 40), ("G", 1 << 30), ("M", 1 << 20), ("K", 1 << 10))
SECONDS = (("d", 86400), ("h", 3600), ("m", 60), ("s", 1))
MILLISECONDS = (*((unit, seconds * 1000) for unit, seconds in SECONDS), ("ms", 1))
# These maxima are shown as "or more", because they are only the limits of a type: the largest
# integer that JSON numbers hold exactly, and the largest uint32.
UNLIMITED = (None, str(2**53 - 1), str(2**32 - 1))


@dataclass
class Setting:
    name: str
    default: str
    allowed: str
    description: str


def with_unit(name: str, number: str) -> str:
    """Format a number in the largest unit that divides it, such as 64M.

    The name of the setting tells which units apply, as in hw_unit_from_name().
    """
    units: tuple[tuple[str, int], ...] = ()
    if "-bytes" in name:
        units = SIZES
    elif name.endswith("-seconds"):
        units = SECONDS
    elif name.endswith("-ms"):
        units = MILLISECONDS
    value = int(number)
    return next(
        (f"{value // size}{unit}" for unit, size in units if value > 0 and value % size == 0),
        number,
    )


def read_setting(key: ElementTree.Element) -> Setting:
    name, default, limits = key.attrib["name"], key.findtext("default", ""), key.find("range")
    if limits is not None:
        low, high = with_unit(name, limits.attrib["min"]), limits.get("max")
        allowed = (
            f"{low} or more" if high in UNLIMITED else f"{low} to {with_unit(name, str(high))}"
        )
        default = with_unit(name, default)
    else:
        kinds = {"b": "true or false", "s": "text", "as": "list"}
        allowed = (
            ", ".join(choice.attrib["value"] for choice in key.iter("choice"))
            or kinds[key.attrib["type"]]
        )
        default = default.strip("'[]") or "empty"
    return Setting(name, default, allowed, " ".join(key.findtext("description", "").split()))


def read_sections(schema: Path) -> dict[str, list[Setting]]:
    # Each XML comment between the keys of the schema is the title of a section.
    parser = ElementTree.XMLParser(target=ElementTree.TreeBuilder(insert_comments=True))
    sections: dict[str, list[Setting]] = {}
    title = ""
    for element in ElementTree.parse(schema, parser).getroot()[0]:
        if element.tag == "key":
            sections.setdefault(title, []).append(read_setting(element))
        else:
            title = (element.text or "").strip()
    return sections


def write_markdown(sections: dict[str, list[Setting]]) -> Iterator[str]:
    for title, settings in sections.items():
        yield f"\n## {title}\n\n| setting | default | allowed | description |\n| --- | --- | --- | --- |\n"
        for setting in settings:
            yield f"| `{setting.name}` | {setting.default} | {setting.allowed} | {setting.description} |\n"


def write_rst(sections: dict[str, list[Setting]]) -> Iterator[str]:
    for title, settings in sections.items():
        yield f"\n{title}\n{'-' * len(title)}\n"
        for setting in settings:
            yield f"\n``{setting.name}`` ({setting.allowed}; default: {setting.default})\n    {setting.description}\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--in-place", action="store_true", help="change PAGE instead of printing the result"
    )
    parser.add_argument("schema", type=Path)
    parser.add_argument("page", type=Path)
    arguments = parser.parse_args()

    lines = arguments.page.read_text(encoding="utf-8").splitlines(keepends=True)
    begin, end = (
        next(i for i, line in enumerate(lines) if marker in line) for marker in (BEGIN, END)
    )
    write = write_markdown if arguments.page.suffix == ".md" else write_rst
    text = "".join(
        [*lines[: begin + 1], *write(read_sections(arguments.schema)), "\n", *lines[end:]]
    ).encode()
    if arguments.in_place:
        arguments.page.write_bytes(text)
    else:
        sys.stdout.buffer.write(text)


if __name__ == "__main__":
    main()
