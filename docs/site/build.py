#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Builds the manual as a site.

The pages are written for the repository and for man. This script copies them into one folder, adds
what only the site needs, and runs Sphinx there.
"""
import argparse
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
# The site is read both as share/doc/headway/html and as share/devhelp/books/headway. A path
# through `share` leads to the reference of libheadway from either.
LIBRARY = "../../../doc/libheadway-1"
LINK = re.compile(r"\]\(([\w./-]+\.(?:md|rst))\)")
EXAMPLE_LINK = re.compile(r"(?<=\]\()((?:\.\./)?examples/[\w./-]+)(?=\))")
LANGUAGES = {".conf": "nginx", ".mjs": "js", ".jsx": "text", ".py": "python"}


def adapt_markdown(name: Path, text: str, has_library: bool) -> str:
    """Turns the names of man pages, interfaces and the library's reference into links."""
    top = "../" * (len(name.parts) - 1)
    # gi-docgen has a syntax of its own for the title.
    text = re.sub(r"\ATitle: (.*)", r"# libheadway: \1", text)
    text = re.sub(r"\]\((?:\.\./)+dbus-1/interfaces/(.*?)\.xml\)", rf"]({top}dbus-\1.rst)", text)
    for program, section in (r"headway(?:-[a-z]+)?", 1), ("headwayd", 8):
        for mention in rf"`man ({program})`", rf"\*\*({program})\*\*\({section}\)":
            text = re.sub(mention, rf"[\g<0>]({top}\1.{section}.rst)", text)
    if has_library:
        link = rf'<a href="{top}{LIBRARY}/index.html">\g<0></a>'
        text = re.sub(r"`share/doc/libheadway-1/index\.html`", link, text)
    return EXAMPLE_LINK.sub(r"\1.rst", text)


def adapt_man_page(name: Path, text: str) -> str:
    """Replaces the header that is meant for rst2man, and links to the pages that it cites."""
    header = re.search(r"(?m)^-+\n(.+)\n-+\n\n(?::.*\n)+", text)
    assert header is not None
    title = "{}({})".format(*name.stem.split("."))
    rule = "=" * len(title)
    body = re.sub(r"``[^`]*/doc/headway/([\w/-]+)\.md``", r":doc:`\1`", text[header.end() :])
    body = re.sub(r"\*\*(headway[a-z-]*)\*\*\\\((\d)\)", r":doc:`\1.\2`", body)
    return f"{rule}\n{title}\n{rule}\n\n{header[1].capitalize()}.\n{body}"


def example_page(name: Path) -> str:
    """A browser would download most source files instead of showing them."""
    language = LANGUAGES.get(name.suffix, name.suffix[1:])
    return (
        f":orphan:\n\n{name}\n{'=' * len(str(name))}\n\n:download:`Download <{name.name}>`\n\n"
        f".. literalinclude:: {name.name}\n   :language: {language}\n"
    )


def table_of_contents(index: str) -> str:
    """Each section of the index is a chapter, with the pages that it links to."""
    chapters: dict[str, list[str]] = {}
    chapter = ""
    for line in index.splitlines():
        if line.startswith("## "):
            chapter = line.removeprefix("## ")
        for page in LINK.findall(line):
            chapters.setdefault(chapter, []).append(page)
    return "".join(
        f"\n```{{toctree}}\n:hidden:\n:caption: {chapter}\n\n" + "\n".join(pages) + "\n```\n"
        for chapter, pages in chapters.items()
    )


def collect(files: list[Path], built_docs: Path, folder: Path, has_library: bool) -> None:
    """Gives each file the path in @folder that it has in the folder `docs`, built or not."""
    examples: set[str] = set()
    for file in files:
        name = file.relative_to(built_docs if file.is_relative_to(built_docs) else HERE.parent)
        copy = folder / ("index.md" if name == Path("README.md") else name)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if name.suffix == ".md":
            text = file.read_text("utf-8")
            examples.update(link.removeprefix("../") for link in EXAMPLE_LINK.findall(text))
            text = adapt_markdown(name, text, has_library)
            text = re.sub(r"(\]\((?:\.\./)?)README\.md", r"\1index.md", text)
            text += table_of_contents(text) if copy.name == "index.md" else ""
            copy.write_text(text, "utf-8")
        elif re.fullmatch(r"[\w-]+\.\d\.rst", name.name):
            copy.write_text(adapt_man_page(name, file.read_text("utf-8")), "utf-8")
        else:
            shutil.copyfile(file, copy)
    for example in examples:
        (folder / f"{example}.rst").write_text(example_page(Path(example)), "utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--sphinx", required=True, help="the program sphinx-build")
    parser.add_argument("--version", required=True, help="the version of Headway")
    parser.add_argument("--fatal-warnings", action="store_true", help="fail after a warning")
    parser.add_argument("--library", type=Path, help="the folder of the reference of libheadway")
    parser.add_argument("output", type=Path, help="docs/site/html in the build folder")
    parser.add_argument("files", type=Path, nargs="+")
    arguments = parser.parse_args()

    output = arguments.output.resolve()
    source = output.with_name("source")
    # Sphinx would keep a page that has been removed, and would not repeat its warnings.
    for folder in output, source:
        shutil.rmtree(folder, ignore_errors=True)
    files = [file.resolve() for file in arguments.files]
    collect(files, output.parents[1], source, arguments.library is not None)
    if arguments.library is not None:
        # This makes the link to the reference work in the build folder too.
        link = Path(os.path.normpath(output / LIBRARY))
        link.parent.mkdir(exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(os.path.relpath(arguments.library.resolve(), link.parent))

    options = ["-q", "-n", "-c", str(HERE), "-d", str(source / ".doctrees")]
    options += ["-D", f"release={arguments.version}"]
    options += ["-W", "--keep-going"] if arguments.fatal_warnings else []
    status = subprocess.call([arguments.sphinx, *options, source, output])
    (output / ".buildinfo").unlink(missing_ok=True)
    return status


if __name__ == "__main__":
    sys.exit(main())
