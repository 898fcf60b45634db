# SPDX-License-Identifier: LGPL-2.1-or-later
"""A small sample of the ledger test, which needs only headwayd and the command."""
import crossing
from ledger_case import LedgerCase
from publisher_clients import run_commands, run_pipes
from publisher_table import WAYS
from publisher_trial import PublisherTrial
from reader_clients import Command
from reader_table import CLIENTS, TABLE
from reader_trial import ReaderTrial
from support import SEED, needs
from unittest_tap import main


@needs("dbus-daemon")
class Readers(LedgerCase):
    def test_no_reader_is_wrong(self):
        commands = [name for name, client in CLIENTS.items() if issubclass(client.runner, Command)]
        cells = TABLE.cells(client=commands, storage=["memory", "durable"])
        self.assert_right(ReaderTrial, crossing.sample(cells, 100, SEED))


@needs("dbus-daemon")
class Publishers(LedgerCase):
    def test_no_publisher_is_wrong(self):
        commands = [name for name, way in WAYS.items() if way.run in (run_commands, run_pipes)]
        cells = PublisherTrial.table.cells(way=commands, storage=["durable"])
        self.assert_right(PublisherTrial, crossing.sample(cells, 0, SEED))


if __name__ == "__main__":
    main()
