# SPDX-License-Identifier: LGPL-2.1-or-later
"""The settings of Sphinx for the site, and the index that makes the site a Devhelp book."""
import gc
import re
from pathlib import Path
from xml.etree import ElementTree

from docutils import nodes  # type: ignore[import]  # docutils has no type information.
from pygments.lexers.special import TextLexer
from sphinx.application import Sphinx
from sphinx.search.en import SearchEnglish

project = "Headway"
author = "The Headway authors"
extensions = ["myst_parser"]
myst_heading_anchors = 4
highlight_language = "none"
# Pygments knows only plain HTML and SQL. It shows a block in a dialect without colors.
suppress_warnings = ["misc.highlighting_failure"]
# Typographic replacements would turn the two hyphens of an option into a dash.
smartquotes = False

html_theme = "furo"
html_title = "The Headway manual"
html_favicon = "../../data/org.headway.Headway.svg"
html_static_path = ["site.css"]
html_css_files = ["site.css"]
html_copy_source = False
html_use_index = False
html_show_copyright = False
# The search fetches each page for its summary, which a browser refuses for local files.
html_show_search_summary = False


class SearchWithHyphens(SearchEnglish):
    """A search for `key-seconds` finds that setting, not each page that has both words."""

    js_splitter_code = (
        r"var splitQuery = query => query.match(/[\p{L}\d_]+(-[\p{L}\d_]+)*/gu) ?? [];"
    )

    def split(self, text: str) -> list[str]:
        return super().split(text) + re.findall(r"\b\w+(?:-\w+)+", text)


def shorten_member_titles(app: Sphinx, document: nodes.document) -> None:
    """gdbus-codegen repeats the interface in the title of each member, which fills a sidebar."""
    for title in list(document.findall(nodes.title)):
        if member := re.fullmatch(r"org\.headway\.Headway1\.\w+[.:]+(\w+)", title.astext()):
            title[:] = [nodes.Text(member[1])]


def write_devhelp_index(app: Sphinx, error: Exception | None) -> None:
    """The chapters are those of the sidebar, and each heading is a keyword."""
    if error is not None:
        return
    add = ElementTree.SubElement
    book = ElementTree.Element("book", xmlns="http://www.devhelp.net/book", version="2")
    book.attrib.update(name="headway", title=html_title, author=author, link="index.html")
    chapters, keywords = add(book, "chapters"), add(book, "functions")
    for tree in app.env.get_doctree("index").findall(lambda node: node.tagname == "toctree"):
        pages = tree["includefiles"]
        chapter = add(chapters, "sub", name=tree["caption"], link=f"{pages[0]}.html")
        for page in pages:
            add(chapter, "sub", name=app.env.titles[page].astext(), link=f"{page}.html")
            for heading in app.env.tocs[page].findall(nodes.reference):
                link = f"{page}.html{heading['anchorname']}"
                add(keywords, "keyword", type="", name=heading.astext(), link=link)
    ElementTree.ElementTree(book).write(Path(app.outdir, "headway.devhelp2"), "utf-8", True)


def repair_theme(app: Sphinx, error: Exception | None) -> None:
    """Debian builds furo without its bundler. This supplies what that leaves out."""
    if error is not None:
        return
    script = Path(app.outdir, "_static/scripts/furo.js")
    style = Path(app.outdir, "_static/styles/furo.css")
    # A browser cannot follow these imports locally, so the switch for the colors would fail.
    for file, statement, folder in (
        (script, r'import (?:\* as )?Gumshoe from "(.*?)";', script.parent),
        (style, r"@import url\(/(javascript/.*?)\);", Path("/usr/share")),
    ):
        text = file.read_text("utf-8")
        if found := re.search(statement, text):
            file.write_text(text.replace(found[0], (folder / found[1]).read_text("utf-8")), "utf-8")
    # A browser also refuses to load a module from a local file.
    for page in app.env.found_docs | {"search"}:
        file = Path(app.outdir, f"{page}.html")
        text = re.sub(r'type="module" (?=src="[./]*_static/)', "", file.read_text("utf-8"))
        # Sphinx highlights matches in `div.body`, or else in the whole page, where it fails at an icon.
        text = text.replace(
            '<div class="article-container">', '<div class="article-container body">'
        )
        file.write_text(text, "utf-8")
    # Without this rule, a dark desktop would get a light page with dark code blocks.
    text = style.read_text("utf-8")
    if dark := re.search(r'body\[data-theme="dark"\] (\{[^}]*\})', text):
        rule = f'body:not([data-theme="light"]) {dark[1]}'
        text += f"@media screen and (prefers-color-scheme: dark) {{ {rule} }}\n"
        style.write_text(text, "utf-8")


def setup(app: Sphinx) -> None:
    # By default, Python spends a good part of the build in searching the documents for garbage.
    gc.set_threshold(500_000)
    app.add_search_language(SearchWithHyphens)
    app.add_lexer("caddyfile", TextLexer)
    # Sphinx collects the titles with the priority 500.
    app.connect("doctree-read", shorten_member_titles, priority=400)
    app.connect("build-finished", repair_theme)
    app.connect("build-finished", write_devhelp_index)
