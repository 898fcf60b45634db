#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""check.py LIBRARY GIR PC COMMAND [--renew]: holds libheadway to the descriptions in this folder, or writes them anew."""

import pathlib
import re
import subprocess
import sys
import tempfile
import xml.etree.ElementTree as ET

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[2]
sys.path.insert(1, str(ROOT / "tests/lint"))
import tap  # noqa: E402

STORED_ABI = HERE / "libheadway-1.abi"
STORED_GIR = HERE / "Headway-1.gir"
SYMBOLS = ROOT / "debian/libheadway-1-0.symbols"
CONTAINERS = "class", "enumeration", "record"
# Newer scanners also link asynchronous functions to their companions, and note defaults.
INCIDENTAL = re.compile(r"^deprecated|}(async|sync|finish)-func$|^default-value$")


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def describe(library):
    return run("abidw", "--headers-dir", ROOT / "src/lib/include", "--drop-private-types", "--drop-undefined-syms", "--exported-interfaces-only",
               "--no-corpus-path", "--no-comp-dir-path", "--no-show-locs", "--no-architecture", "--no-elf-needed", "--short-locs",
               "--type-id-style", "hash", library)


def abi_changes(old, new):
    with tempfile.TemporaryDirectory() as folder:
        pathlib.Path(folder, "old").write_text(old)
        pathlib.Path(folder, "new").write_text(new)
        done = subprocess.run(["abidiff", "--no-added-syms", "old", "new"], cwd=folder, capture_output=True, text=True, check=False)
    return [done.stdout + done.stderr] if done.returncode != 0 else []


def without_prose(gir):
    return re.sub(r"(?s)\s*(<(doc|doc-deprecated) .*?</\2>|<source-position .*?/>)", "", gir)


def members(parent, prefix=""):
    """Yields the name, the description and the `Since:` of each thing that bindings see."""
    for element in parent:
        kind = element.tag.rpartition("}")[2]
        name = f"{prefix}{kind} {element.get('name')}"
        # The class struct of a final type has no comment of its own.
        is_class_struct = any(key.endswith("is-gtype-struct-for") for key in [*element.attrib, *parent.attrib])
        since = element.get("version") or (prefix and parent.get("version")) or is_class_struct
        element.attrib = {key: value for key, value in element.items() if not INCIDENTAL.search(key)}
        if kind in CONTAINERS:
            yield name, element.attrib, since
            yield from members(element, f"{name}, ")
        else:
            yield name, [(part.tag, part.attrib) for part in element.iter()], since or kind == "member"


def gir_changes(old, new):
    before, now = ({name: rest for name, *rest in members(ET.fromstring(text).find("{*}namespace"))} for text in (old, new))
    return ([f"{name} is gone" for name in before if name not in now]
            + [f"{name} has changed" for name in before if name in now and before[name][0] != now[name][0]]
            + [f"{name} is new, and says no Since:" for name in now if name not in before and not now[name][1]])


def needed(path):
    return set(re.findall(r"NEEDED\s+lib([a-z]+)", run("objdump", "-p", path)))


def main(library, gir_path, pc, command, renew=None):
    abi, gir = describe(library), without_prose(pathlib.Path(gir_path).read_text())
    if renew:
        STORED_ABI.write_text(abi)
        STORED_GIR.write_text(gir)
        return 0
    exported = set(run("nm", "--dynamic", "--defined-only", "--just-symbols", library).split()) - {"HEADWAY_1"}
    packaged = {f"{name}@@HEADWAY_1" for name in re.findall(r"(?m)^ (headway_\w+)@", SYMBOLS.read_text())}
    old_abi, old_gir = STORED_ABI.read_text(), STORED_GIR.read_text()
    out = tap.Tap()
    out.check("only headway_* is exported, as HEADWAY_1", [name for name in exported if not re.fullmatch(r"headway_\w+@@HEADWAY_1", name)])
    out.check("the Debian package lists each symbol", sorted(exported ^ packaged))
    out.check("the library needs only GLib, GObject and GIO", sorted(needed(library) ^ {"glib", "gobject", "gio", "c"}))
    out.check("pkg-config names no others", sorted(set(run("pkg-config", "--libs-only-l", pc).split()) ^ {"-lheadway-1", "-lgio-2.0", "-lgobject-2.0", "-lglib-2.0"}))
    out.check("the command needs no libsoup", sorted(needed(command) & {"soup"}))
    old_format, new_format = (re.search(r"version='(\d+)", text)[1] for text in (old_abi, abi))
    if old_format == new_format:
        out.check("no function or type of C is gone or changed", abi_changes(old_abi, abi))
    else:
        out.skip("no function or type of C is gone or changed", f"only with an abidw that writes format {old_format}")
    out.check("no part of the bindings is gone, changed, or new without Since:", gir_changes(old_gir, gir))
    out.check("both comparisons see damage", [name for name, found in {
        "a function that is gone": abi_changes(old_abi, old_abi.replace("headway_client_new", "headway_client_make")),
        "another ownership": gir_changes(gir, gir.replace('transfer-ownership="full"', 'transfer-ownership="none"', 1)),
        "a new signal": gir_changes(gir, gir.replace("</class>", '<glib:signal name="new"/></class>', 1)),
    }.items() if not found])
    return out.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
