#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""Every writable property takes its default and both ends of its range, in each language.

The programs are generated from the introspection data, so they cover a new property or class too.
Each trial prints its label, and whether the property then has the value.

Environment: LIBRARY_DIR: the folder of the built library.
"""

import dataclasses
import json
import pathlib
import subprocess
import sys

from support import needs, require

require("module:gi")
import gi

gi.require_version("Headway", "1")
from gi.repository import GObject, Headway
from lib_case import Case, main


@dataclasses.dataclass
class Trial:
    cls: str
    spec: GObject.ParamSpec
    value: object  # for None, an object may substitute a value of its own
    is_assigned: bool  # otherwise it is passed to the constructor

    def __post_init__(self):
        self.name = self.spec.name.replace("-", "_")
        way = "assigned" if self.is_assigned else "constructed"
        self.label = f"{self.cls}.{self.name} {way} with {self.value}"


def list_values(spec):
    # PyGObject has one or the other, depending on its version.
    default = spec.get_default_value() if hasattr(spec, "get_default_value") else spec.default_value
    kind = spec.value_type.fundamental
    if kind in (GObject.TYPE_STRING, GObject.TYPE_BOXED, GObject.TYPE_OBJECT):
        return [default or None]
    if kind == GObject.TYPE_BOOLEAN:
        return [False, True]
    if kind == GObject.TYPE_ENUM:
        enum = getattr(Headway, spec.value_type.name.removeprefix("Headway"))
        return sorted(int(getattr(enum, name)) for name in dir(enum) if name.isupper())
    if kind == GObject.TYPE_UINT64:  # PyGObject may read the limit as signed
        return sorted({default, spec.minimum, spec.maximum % 2**64})
    return sorted({default, spec.minimum, spec.maximum})


def list_trials():
    for name in filter(str.isalpha, dir(Headway)):
        cls = getattr(Headway, name)
        if not isinstance(cls, type) or not issubclass(cls, GObject.Object):
            continue
        for spec in cls.list_properties():
            for value in list_values(spec) if spec.flags & GObject.ParamFlags.WRITABLE else ():
                yield Trial(name, spec, value, is_assigned=False)
                if not spec.flags & GObject.ParamFlags.CONSTRUCT_ONLY:
                    yield Trial(name, spec, value, is_assigned=True)


TRIALS = list(list_trials())


def to_python(trial):
    making = f"it = Headway.{trial.cls}({trial.name}={trial.value!r})"
    if trial.is_assigned:
        making = f"it = Headway.{trial.cls}(); it.{trial.name} = {trial.value!r}"
    check = "1" if trial.value is None else f"it.props.{trial.name} == {trial.value!r}"
    return f"{making}; print('{trial.label}', int({check}))"


def to_gjs(trial):
    value = json.dumps(trial.value) + ("n" if trial.spec.value_type.name.endswith("64") else "")
    making = f"const it = new Headway.{trial.cls}({{{trial.name}: {value}}})"
    if trial.is_assigned:
        making = f"const it = new Headway.{trial.cls}(); it.{trial.name} = {value}"
    check = "1" if trial.value is None else f"Number(it.{trial.name}) === Number({value})"
    return f"{{ {making}; print('{trial.label}', Number({check})); }}"


def to_literal(number):
    """For C and Vala, in which the least integer is no literal."""
    return f"({number + 1}LL - 1)" if number < 0 else f"{number:d}ULL"


def to_vala(trial):
    cls, value = f"Headway.{trial.cls}", json.dumps(trial.value)
    if type(trial.value) is int:
        kind = trial.spec.value_type.name.removeprefix("g").replace("Headway", "Headway.")
        value = f"({kind}) {to_literal(trial.value)}"
    making = f'var it = ({cls}) Object.new (typeof ({cls}), "{trial.spec.name}", {value})'
    if trial.is_assigned:
        making = f"var it = ({cls}) Object.new (typeof ({cls})); it.{trial.name} = {value}"
    check = "it != null" if trial.value is None else f"it.{trial.name} == {value}"
    return f'{{ {making}; print ("{trial.label} %d\\n", (int) ({check})); }}'


def to_c(trial):
    words = "".join(f"_{letter}" if letter.isupper() else letter for letter in trial.cls)
    cls, name = f"HEADWAY_TYPE{words.upper()}", f'"{trial.spec.name}"'
    value, reading, check = "NULL", "", "1"
    if trial.value is not None:
        kind = trial.spec.value_type.name
        value = f"({kind}) {to_literal(trial.value)}"
        reading, check = f"{kind} got; g_object_get (it, {name}, &got, NULL);", f"got == {value}"
    making = f"g_object_new ({cls}, {name}, {value}, NULL)"
    if trial.is_assigned:
        making = f"g_object_new ({cls}, NULL); g_object_set (it, {name}, {value}, NULL)"
    return (
        f"{{ g_autoptr (GObject) it = {making}; {reading}"
        f' g_print ("{trial.label} %d\\n", {check}); }}'
    )


def write_trials(translate):
    return "\n".join(map(translate, TRIALS))


class Ranges(Case):
    def check(self, lines):
        self.assertEqual(lines, [f"{trial.label} 1" for trial in TRIALS])
        self.assertIn("Handler.priority constructed with 100 1", lines)

    def compile_and_check(self, name, text, command):
        pathlib.Path(self.folder, name).write_text(text)
        subprocess.run(command, shell=True, cwd=self.folder, stdout=sys.stderr, check=True)
        self.check(self.output(self.launch(f"{self.folder}/trials")))

    def test_python(self):
        self.check(self.output(self.python(write_trials(to_python))))

    def test_gjs(self):
        program = self.gjs(write_trials(to_gjs))
        status = program.wait_exit()
        # GJS warns when it reads an integer of more than 53 bits.
        complaints = [line for line in program.err if line and "be safely stored" not in line]
        self.assertEqual((status, complaints), (0, []))
        self.check(program.out)

    @needs("vala bindings")
    def test_vala(self):
        self.compile_and_check(
            "trials.vala",
            f"void main () {{\n{write_trials(to_vala)}\n}}",
            'valac --quiet -X -w -X -Wno-incompatible-pointer-types --vapidir "$LIBRARY_DIR" --pkg headway-1 trials.vala',
        )

    def test_c(self):
        self.compile_and_check(
            "trials.c",
            f"#include <headway.h>\nint main (void) {{\n{write_trials(to_c)}\n}}",
            "cc -Wall -Werror trials.c -o trials $(pkg-config --cflags --libs headway-1)",
        )


class Events(Case):
    def test_the_options_of_a_received_event_cannot_be_set(self):
        self.run_headway("pub", "b", "t", "1", "--priority=2")
        python = self.script(
            """
            event = Headway.Subscription(client=client, bus='b', position='0').next()
            for name, value in ('priority', 3), ('cron', '@daily'), ('time_zone', 'UTC'):
                try: setattr(event, name, value)
                except AttributeError as error: print('received event' in str(error) and 'refused')
            print(event.priority)"""
        )
        gjs = self.gjs(
            """
            const event = new Headway.Subscription({client, bus: 'b', position: '0'}).next();
            for (const [name, value] of [['priority', 3], ['cron', '@daily'], ['timeZone', 'UTC']]) {
                try { event[name] = value; }
                catch (error) { print(error.message.includes('received event') && 'refused'); }
            }
            print(event.priority);"""
        )
        for program in python, gjs:
            self.assertEqual(self.output(program), [*["refused"] * 3, "2"])

    def test_a_whole_number_may_have_a_decimal_point(self):
        python = self.script(
            """
            client.create_bus('b', None)
            client.create_group('b', 'g', {'attempts': 2.0})
            for _ in range(2): client.publish('b', 't', 1, priority=2.0)
            print(Headway.Subscription(client=client, bus='b', position='0').next().priority)
            for ids in 1.0, [2.0]: print(client.cancel_jobs('b', {'ids': ids}))"""
        )
        self.assertEqual(self.output(python), ["2", "1", "1"])

    def test_a_bad_priority_is_not_published(self):
        lines = self.output(
            self.script(
                """
            for priority in 10, 2.5, 'high':
                try: client.publish('b', 't', 1, priority=priority)
                except ValueError as error: print(error)
                try:
                    event = Headway.Event(topic='t', data=1, priority=priority)
                    client.publish_events('b', [event])
                except (ValueError, Headway.Error) as error: print(error)"""
            )
        )
        self.assertEqual(["-9 to 9" in line for line in lines], [True] * 6, lines)


if __name__ == "__main__":
    main()
