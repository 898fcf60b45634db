# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs with events in PostgreSQL, for rows.py. Each returns numbers by name.

Both database servers, the headwayds and the load share the cores and the disk of this machine.
"""
import atexit
import functools
import os
import re
import signal
import statistics
import sys
import time

from contenders import Headway, Missing
from durable import LINE, Durable, publish_and_wait

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../cluster'))
import servers  # noqa: E402

ENVELOPE_BYTES = 300
TABLES = """CREATE SCHEMA headway; CREATE TABLE headway.bus AS SELECT 0::bigint AS last;
CREATE TABLE headway.commit (last bigint PRIMARY KEY, envelopes text); ALTER TABLE headway.commit ALTER envelopes SET STORAGE EXTERNAL"""
# The least that a shared log takes, in one round trip.
COMMIT = """WITH bus AS (UPDATE headway.bus SET last = last + 1 RETURNING last)
INSERT INTO headway.commit SELECT last, :envelopes FROM bus RETURNING pg_notify('headway', last::text)"""


@functools.cache
def get_database():
    if not servers.PROGRAMS:
        raise Missing('PostgreSQL is not installed')
    database = servers.Servers().__enter__()
    atexit.register(database.__exit__)
    return database


def empty_database():
    """Returns the value for the setting `cluster`."""
    get_database().first.sql('SET client_min_messages = warning; DROP SCHEMA IF EXISTS headway CASCADE')
    get_database().first.sql('CHECKPOINT')
    return f"'{get_database().first.address()}'"


def with_readers(storage):
    return Headway('event-lines', options={'storage': storage}, cluster=empty_database())


def machine(address, storage='cluster'):
    server = Durable(storage)
    server.config['cluster'] = address
    return server


def pgbench(scale, batch):
    empty_database()
    database = get_database()
    database.first.sql(TABLES)
    with open(f'{database.folder}/commit.sql', 'w', encoding='ascii') as script:
        script.write(COMMIT)
    output = servers.run('pgbench', '--no-vacuum', '--protocol=prepared', f'--time={max(round(scale.seconds), 1)}', f'--file={script.name}',
                         '--define=envelopes=' + 'x' * (batch * ENVELOPE_BYTES), database.first.address())
    commits = float(re.search(r'tps = ([\d.]+)', output)[1])
    return {'events_per_s': commits * batch}


def waiting(scale, publishers):
    with machine(empty_database()) as server:
        return publish_and_wait(scale.seconds, [server.open_publisher() for _ in range(publishers)])


def across():
    """One event after the other, each from a publish on one machine to the reader on another."""
    address, times = empty_database(), []
    with machine(address) as here, machine(address) as there, here.open_publisher() as publisher, there.open_replay() as reader:
        for _ in range(1000):
            began = time.monotonic()
            publisher.sendall(LINE.encode())
            while b'xxx' not in reader.recv(4096):
                pass
            times.append(time.monotonic() - began)
            publisher.recv(4096)
    return {'events_per_s': 1 / statistics.mean(times)}


def beside_a_database(is_stopped):
    with machine(empty_database(), 'memory') as server:
        server.ask('PUT', '/bus/slow', {'storage': 'cluster'})
        get_database().first.signal_all(signal.SIGSTOP if is_stopped else signal.SIGCONT)
        try:
            return server.measure_beside('slow')
        finally:
            get_database().first.signal_all(signal.SIGCONT)
