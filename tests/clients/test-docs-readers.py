#!/usr/bin/python3
# SPDX-License-Identifier: LGPL-2.1-or-later
"""The readers of "without-libheadway.md" that use D-Bus signals, and "headway-qt.hpp".

Each reader must print every event once and in order, or report a gap.
"""
import itertools
import json
import re
import signal
import subprocess
import time
from xml.etree import ElementTree

import harness
from examples import EXAMPLES, ROOT, build, new_folder, run_strictly
from support.headwayd import wait_until
from support import long, needs

GO = ("go", "gofmt", "/usr/share/gocode/src/github.com/godbus/dbus")
QT = ("c++", "qmake6")


class ReaderCase(harness.Case):
    def start_daemon(self, settings="", can_drain=True):
        # With a long drain window, headwayd stops in time only if the reader lets go of it.
        self.can_drain = can_drain
        common = f"principal-events-per-second=0\ndrain-window-ms={600_000 if can_drain else 0}\n"
        self.headwayd = self.daemon(common + settings, has_tcp=False)
        self.expected = []

    def start_reader(self, source):
        command = ["gjs", "-m", EXAMPLES / source] if source.endswith(".js") else [build(source)]
        return harness.Program(self, command, self.headwayd.environment)

    def call(self, method, *arguments):
        bus = self.headwayd.path("news")
        return self.headwayd.call(bus, f"{harness.NAME}.Bus", method, *arguments)

    def wait_subscribed(self, count=1):
        self.headwayd.call(harness.ROOT, f"{harness.NAME}.Manager", "GetBus", "(s)", "news")
        self.headwayd.wait_subscribers("news", count)

    def publish(self, *values):
        self.headwayd.call(harness.ROOT, f"{harness.NAME}.Manager", "GetBus", "(s)", "news")
        texts = [json.dumps(value, ensure_ascii=False) for value in values]
        events = [("weather.wind", text, {}) for text in texts]
        first = self.call("PublishMany", "(a(ssa{sv})a{sv})", events, {})[0]
        self.expected += [f"{id} weather.wind {text}" for id, text in enumerate(texts, first)]

    def catch_up(self, reader):
        reader.wait(lambda: reader.lines[-1:] == self.expected[-1:], "the last event")


class Scenarios:
    window = 64

    def begin(self, *values, can_drain=True, **options):
        self.start_daemon(can_drain=can_drain)
        if options:
            self.headwayd.bus("news", **options)
        self.reader = self.start_reader(self.source)
        self.wait_subscribed()
        if values:
            self.publish(*values)
            self.catch_up(self.reader)

    def gaps(self):
        lines = [line.partition(" ") for line in self.reader.errors]
        return [json.loads(data) for notice, _, data in lines if notice == "gap"]

    def read_to_end(self):
        self.publish("last")
        self.catch_up(self.reader)
        self.assertEqual(self.headwayd.subscribers("news"), 1)
        if not self.can_drain:
            self.reader.stop()
            return
        self.call("Close")
        self.assertEqual(self.reader.wait_exit(), 0, self.reader.errors)
        self.assertIn(" session_closed ", self.reader.lines.pop())

    def finish(self, has_gap=False):
        self.read_to_end()
        self.assertEqual(self.reader.lines, self.expected)
        self.assertEqual(bool(self.gaps()), has_gap, self.reader.errors)

    def miss(self, *changes):
        """The reader is paused during @changes, and until the new headwayd has an event."""
        self.reader.pause()
        for change in changes:
            change()
        self.publish("missed")
        self.reader.resume()
        self.catch_up(self.reader)

    def crash(self):
        self.headwayd.restart(signal.SIGKILL)

    def test_waits_for_headwayd(self):
        self.start_daemon()
        self.headwayd.end()
        self.reader = self.start_reader(self.source)
        self.reader.wait_error(".")
        self.headwayd.start()
        self.wait_subscribed()
        self.headwayd.publish("news", "sports.wind")
        self.publish({"report": "Böen \N{CYCLONE} \N{REPLACEMENT CHARACTER}"})
        self.finish()

    def test_resumes_after_a_restart_and_a_replacement(self):
        self.begin(1)
        for change in (self.headwayd.restart, self.headwayd.replace):
            self.publish(*range(200))
            change()
            self.publish("after")
            self.catch_up(self.reader)
        self.finish()

    def test_reports_a_crash(self):
        self.begin(1)
        self.miss(self.crash)
        self.finish(has_gap=True)

    def test_restart_before_the_first_event(self):
        self.begin(can_drain=False)
        self.miss(self.headwayd.restart)
        self.finish()

    def test_replacement_before_the_first_event(self):
        self.begin(can_drain=False)
        self.miss(self.headwayd.replace)
        self.finish()

    def test_reports_an_event_that_a_crash_took_before_the_first(self):
        self.begin(can_drain=False)
        self.miss(self.headwayd.restart, lambda: self.publish("lost"), self.crash)
        del self.expected[0]
        self.finish(has_gap=True)

    def test_crash_before_the_first_event(self):
        self.begin()
        self.miss(self.crash)
        self.finish(has_gap=True)

    def test_starts_at_the_last_id(self):
        self.start_daemon(can_drain=False)
        self.publish("old")
        if self.source != "c-codegen.c":
            self.expected.clear()
        self.reader = self.start_reader(self.source)
        self.wait_subscribed()
        self.miss(self.headwayd.restart)
        self.finish()

    def test_a_gap_names_the_events_that_the_bus_has_dropped(self):
        self.begin(1, ring_size=100)
        self.miss(lambda: self.publish(*range(1000)))
        self.read_to_end()
        lost = {id for gap in self.gaps() for id in range(gap["firstId"], gap["lastId"] + 1)}
        self.assertGreater(len(lost), 800)
        kept = [line for line in self.expected if int(line.split()[0]) not in lost]
        self.assertEqual(self.reader.lines, kept)

    def test_a_large_event_follows_a_small_one(self):
        self.begin(1, "x" * 300_000, 2, "y" * 300_000)
        self.finish()

    def test_continues_after_a_noncharacter(self):
        self.begin("\uffff", 2)
        if self.source == "c-sdbus.c" and self.reader.lines != self.expected:
            self.reader.wait_error("^cannot read event 1:")
            del self.expected[0]
        self.finish()

    def assert_acknowledges_every(self, step, values):
        self.begin()
        command = ["dbus-monitor", "--session", "member=Acknowledge"]
        monitor = harness.Program(self, command, self.headwayd.environment)
        monitor.wait(lambda: "NameLost" in "".join(monitor.lines), "the monitor")

        def sequences():
            return [0, *map(int, re.findall(r"uint64 (\d+)", "\n".join(monitor.lines)))]

        began = time.monotonic()
        self.publish(*values)
        monitor.wait(lambda: sequences()[-1] >= len(values), "the last acknowledgment")
        steps = [after - before for before, after in itertools.pairwise(sequences())]
        timeouts = 2 + (time.monotonic() - began) / 0.19
        # The first step can include a notice.
        self.assertLessEqual(max(steps[1:]), step)
        self.assertLessEqual(len(steps), len(values) / step + timeouts)
        self.finish()

    def test_acknowledges_a_burst_at_half_the_window(self):
        self.assert_acknowledges_every(self.window // 2, range(1001))

    def test_acknowledges_large_events_at_128_kib(self):
        self.assert_acknowledges_every(3, ["x" * 50_000] * 31)


class Codegen(Scenarios, ReaderCase):
    source = "c-codegen.c"
    window = 16


class SdBus(Scenarios, ReaderCase):
    source = "c-sdbus.c"


@needs("gjs")
class Gjs(Scenarios, ReaderCase):
    source = "gjs-gio.js"


@long
@needs(*GO)
class Go(Scenarios, ReaderCase):
    source = "go-godbus.go"

    def test_is_formatted(self):
        self.assertEqual(subprocess.check_output(["gofmt", "-d", EXAMPLES / self.source]), b"")


@long
@needs(*QT)
class Qt(Scenarios, ReaderCase):
    source = "qt-dbus.cpp"


@long
@needs("gjs", *GO, *QT)
class Evicted(ReaderCase):
    """The readers share one case, because headwayd keeps an ended subscription for a minute."""

    def has_subscriptions(self):
        interface = "org.freedesktop.DBus.Introspectable"
        text = self.headwayd.call(f"{harness.ROOT}/subscription", interface, "Introspect")[0]
        return ElementTree.fromstring(text).find("node") is not None

    def test_readers_resume_with_and_without_the_notice(self):
        self.start_daemon("writer-idle-timeout-ms=2000\nheartbeat-ms=1000\n")
        readers = [self.start_reader(case.source) for case in Scenarios.__subclasses__()]
        for is_removed in (False, True):
            self.wait_subscribed(len(readers))
            self.publish("first")
            for reader in readers:
                self.catch_up(reader)
                reader.pause()
            self.publish(*range(200))
            self.assertTrue(self.has_subscriptions())
            self.wait_subscribed(0)
            if is_removed:
                wait_until(lambda: not self.has_subscriptions(), "their removal", patience=120)
            self.publish("last")
            for reader in readers:
                reader.resume()
                self.catch_up(reader)
                self.assertEqual(reader.lines, self.expected)


QT_BUILD = """
qt=$(pkg-config --variable=prefix Qt${major}DBus)/lib/qt$major
PATH=$qt/bin:$qt/libexec:$PATH
for file in "$XML"/org.headway.Headway1.[[:upper:]]*.xml; do
  name=$(basename "$file" | cut -d . -f 4)
  qdbusxml2cpp -i headway-qt.hpp -N -c $name -p $name "$file"
  cat $name.cpp >> main.cpp
  moc $name.h >> main.cpp
done
c++ -std=c++17 -fPIC -I"$INCLUDE" -o main main.cpp $(pkg-config --cflags --libs Qt${major}DBus)
"""
QT_MAIN = """
#include "headway-qt.hpp"
#include <cstdio>
int main(int argc, char **argv)
{
    headwayRegisterTypes();
    for (int i = 1; i < argc; i++)
#if QT_VERSION_MAJOR == 5
        puts(QDBusMetaType::typeToSignature(QMetaType::type(argv[i])));
#else
        puts(QDBusMetaType::typeToSignature(QMetaType::fromName(argv[i])));
#endif
}
"""


def annotated_types():
    """Yields the Qt type and the signature of each argument that has such an annotation."""
    for path in ROOT.glob("data/org.headway.Headway1.*.xml"):
        for member in ElementTree.parse(path).iterfind("interface/*"):
            for note in member.iterfind("annotation"):
                if match := re.search(r"QtTypeName\.(In|Out)(\d+)", note.get("name")):
                    signatures = [
                        argument.get("type")
                        for argument in member.iterfind("arg")
                        if argument.get("direction", "out") == match[1].lower()
                    ]
                    yield note.get("value"), signatures[int(match[2])]


@long
class QtHeader(harness.Case):
    def assert_has_all_types(self, major):
        folder = new_folder()
        (folder / "main.cpp").write_text(QT_MAIN)
        run_strictly(f"major={major}{QT_BUILD}", folder)
        expected = sorted(set(annotated_types()))
        self.assertIn(("HeadwayEvent", "(tsssxsa{sv})"), expected)
        names = [name for name, _ in expected]
        signatures = subprocess.check_output([folder / "main", *names], text=True).split()
        self.assertEqual(list(zip(names, signatures)), expected)

    @needs("c++", "/usr/lib/qt5/bin/qmake")
    def test_has_all_types_in_qt_5(self):
        self.assert_has_all_types(5)

    @needs(*QT)
    def test_has_all_types_in_qt_6(self):
        self.assert_has_all_types(6)


if __name__ == "__main__":
    harness.main()
