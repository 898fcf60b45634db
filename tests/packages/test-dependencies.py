# SPDX-License-Identifier: LGPL-2.1-or-later
"""What the Python package and the overrides need of their dependencies beyond the documentation."""
import ast
import inspect
import multiprocessing.process
import pathlib
import unittest
import unittest.mock

from support import require

require("module:celery")
import celery.backends.base
import rig

from headway.celery import Backend, Transport, _private, _transport

PACKAGE = pathlib.Path(rig.PYTHON_PACKAGE, "headway")
OVERRIDES = PACKAGE.parents[2] / "lib/bindings/gi/overrides/Headway.py"
DOCUMENTED = {"_exit", "_current_frames"}


def list_foreign_names(path):
    for node in ast.walk(ast.parse(path.read_text("utf-8"))):
        if isinstance(node, ast.Attribute) and getattr(node.value, "id", "") not in ("self", "job"):
            yield node.attr
        elif isinstance(node, ast.Call) and getattr(node.func, "id", "").endswith("attr"):
            yield str(getattr(node.args[1], "value", ""))
        elif isinstance(node, ast.ImportFrom) and node.level == 0:
            yield from (*node.module.split("."), *(alias.name for alias in node.names))


def is_private(name):
    return name.startswith("_") and not name.endswith("__")


class Names(unittest.TestCase):
    def test_private_names_stay_where_they_are_checked(self):
        users = {
            path.name: names
            for path in [*PACKAGE.rglob("*.py"), OVERRIDES]
            if (names := set(filter(is_private, list_foreign_names(path))) - DOCUMENTED)
        }
        self.assertEqual(set(users), {"_private.py", "_exit.py"})
        self.assertEqual(users["_exit.py"], {"_shutdown"})

    def test_a_child_of_multiprocessing_waits_for_its_threads_as_the_exit_hook_does(self):
        self.assertIn("threading._shutdown()", inspect.getsource(multiprocessing.process))

    def test_no_private_member_of_celery_is_overridden(self):
        for cls in Backend, Transport, _transport.Channel, _transport.Message:
            self.assertEqual(set(filter(is_private, vars(cls))) & set(dir(cls.__base__)), set())

    def test_each_override_of_the_backend_is_checked(self):
        cls = Backend
        overridden = {name for name in vars(cls) if name[0] != "_" and hasattr(cls.__base__, name)}
        self.assertEqual(overridden, set(_private.BACKEND_OVERRIDES))

    def test_a_missing_hook_is_named(self):
        cls = celery.backends.base.Backend
        self.addCleanup(setattr, cls, "add_to_chord", cls.add_to_chord)
        del cls.add_to_chord
        with self.assertRaisesRegex(ImportError, "lacks celery.*add_to_chord"):
            _private.check(_private.NAMES)

    def test_a_missing_attribute_of_an_instance_is_named(self):
        def initialize(result, *_, **__):
            result.backend = None

        with unittest.mock.patch("celery.result.AsyncResult.__init__", initialize):
            with self.assertRaisesRegex(ImportError, r"lacks celery.result.AsyncResult\(\)._cache"):
                _private.check(_private.NAMES)


if __name__ == "__main__":
    rig.main()
