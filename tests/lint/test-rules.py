# SPDX-License-Identifier: LGPL-2.1-or-later
"""test-rules.py SOURCE-ROOT BUILD: the Python tests use tests/support, and Meson runs them all."""
import json
import os
import re
import sys

import tap

# rule: the pattern of a breach, an example of one
RULES = {
    "tests/meson.build sets the path of modules": (
        r"sys\.path(\.(insert|append|extend)|(\[.*\])? \+?= )",
        "sys.path[1:1] = folders",
    ),
    "sizes come from IS_LONG and @long": (
        r"""["']HEADWAY_(\w+_)?LONG["']""",
        'os.environ.get("HEADWAY_LONG")',
    ),
    "a message bus is a MessageBus": (
        r"""\[\s*["']dbus-(daemon|broker)["'],\s*f?["']--""",
        'Popen(["dbus-daemon", "--session"])',
    ),
    "only tests/unittest_tap.py prints TAP": (
        r"""print\(.*\bnot ok\b""",
        'print(f"not ok {number}")',
    ),
}
# The benchmark runs without Meson, and so has to find the helper of another area itself.
UNCHECKED = (
    "tests/support/",
    "tests/lint/test-rules.py",
    "tests/bench/defaults.py",
    "tests/bench/node_jobs.py",
)


def breaches(scripts, pattern):
    for path, text in scripts.items():
        for match in re.finditer(pattern, text):
            yield f"{path}:{tap.line_of(text, match.start())}: {match[0]}"


def registration_problems(root, scripts, tests):
    runs = {}
    for test in tests:
        _, script, *arguments = *test["cmd"], ""
        path = os.path.relpath(os.path.realpath(script), os.path.realpath(root))
        if path not in scripts:
            continue
        runs.setdefault(path, []).append(test)
        names = re.findall(r"(?m)^(?:class|def) (\w+)", scripts[path])
        if any(word.partition(".")[0] in names for word in arguments):
            yield f"{test['name']}: Meson names cases; mark them with @long, or split the file"
    # Build options can turn off a whole area.
    areas = {os.path.dirname(path) for path in runs}
    for path in scripts.keys() - runs.keys():
        if os.path.dirname(path) in areas and os.path.basename(path).startswith("test-"):
            yield f"{path} is in no meson.build"
    for path, its_runs in runs.items():
        has_long_run = any("HEADWAY_LONG" in test["env"] for test in its_runs)
        if re.search(r"(?m)^(    )?@long\b", scripts[path]) and not has_long_run:
            yield f"{path} uses @long, but Meson never runs it with long_env"


def main(root, build):
    paths = [path for path in tap.files_under(root, "tests") if path.endswith(".py")]
    scripts = {path: tap.read(root, path) for path in paths if not path.startswith(UNCHECKED)}
    exempt = tap.read(root, "tests/lint/exempt.txt").splitlines()
    newer = {path: text for path, text in scripts.items() if path not in exempt}
    out = tap.Tap()
    for rule, (pattern, example) in RULES.items():
        assert any(breaches({"example": example}, pattern)), rule
        out.check(rule, breaches(newer, pattern))
    tests = json.loads(tap.read(build, "meson-info/intro-tests.json"))
    out.check("Meson runs whole files", registration_problems(root, scripts, tests))
    return out.finish()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
