# SPDX-License-Identifier: LGPL-2.1-or-later
"""Runs with events in PostgreSQL, for rows.py. Each returns numbers by name.

Both database servers, the headwayds and the load share the cores and the disk of this machine.
"""
import atexit
import functools
import math
import os
import re
import signal
import statistics
import sys

from contenders import Missing
from durable import LINE, Durable, publish_and_wait, waiting_for_bare_server
from timed import duration, repeat

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), '../cluster'))
import servers  # noqa: E402

ENVELOPE_BYTES = 300
TABLES = """CREATE SCHEMA headway;
CREATE TABLE headway.bus (name text PRIMARY KEY, last bigint); INSERT INTO headway.bus VALUES ('bench', 0);
CREATE TABLE headway.commit (bus text, last bigint, time timestamptz, checksum bigint, envelopes text, PRIMARY KEY (bus, last));
ALTER TABLE headway.commit ALTER envelopes SET STORAGE EXTERNAL;
CREATE TABLE headway.key (bus text, name text, id bigint, PRIMARY KEY (bus, name));
CREATE TABLE headway.counter AS SELECT 0::bigint AS last;
CREATE TABLE headway.bare (last bigint PRIMARY KEY, envelopes text); ALTER TABLE headway.bare ALTER envelopes SET STORAGE EXTERNAL"""
# A commit as a shared bus needs it, in one round trip: ids from the row of the bus, the events, a key that makes it safe to send
# them again, and a word to the other machines.
COMMIT = """WITH bus AS (UPDATE headway.bus SET last = last + 1 WHERE name = 'bench' RETURNING name, last),
key AS (INSERT INTO headway.key SELECT name, last, last FROM bus)
INSERT INTO headway.commit SELECT name, last, now(), 0, :envelopes FROM bus RETURNING pg_notify('headway', bus || ' ' || last)"""
# The least that any shared log takes. It knows no buses, and a commit whose answer is lost may be there twice.
BARE_COMMIT = """WITH counter AS (UPDATE headway.counter SET last = last + 1 RETURNING last)
INSERT INTO headway.bare SELECT last, :envelopes FROM counter RETURNING pg_notify('headway', last::text)"""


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


def machine(address, storage='cluster'):
    server = Durable(storage)
    server.config['cluster'] = address
    return server


def pgbench(scale, batch, commit=COMMIT):
    empty_database()
    database = get_database()
    database.first.sql(TABLES)
    with open(f'{database.folder}/commit.sql', 'w', encoding='ascii') as script:
        script.write(commit)
    output = servers.run('pgbench', '--no-vacuum', '--protocol=prepared', f'--time={math.ceil(scale.seconds)}', f'--file={script.name}',
                         '--define=envelopes=' + 'x' * (batch * ENVELOPE_BYTES), database.first.address())
    commits = float(re.search(r'tps = ([\d.]+)', output)[1])
    return {'events_per_s': commits * batch}


def waiting(scale, publishers):
    with machine(empty_database()) as server:
        return publish_and_wait(scale.seconds, [server.open_publisher() for _ in range(publishers)])


def waiting_for_bare_cluster(scale, publishers):
    empty_database()
    first = get_database().first
    first.sql(TABLES + '; ALTER TABLE headway.bare ALTER envelopes TYPE bytea USING NULL, ALTER envelopes SET STORAGE EXTERNAL')
    return waiting_for_bare_server(scale, publishers, 'bare-cluster', first.address(), BARE_COMMIT.replace(':envelopes', '$1'))


def across(scale):
    """One event after the other, each from a publish on one machine to the reader on another."""
    address = empty_database()
    with machine(address) as here, machine(address) as there, here.open_publisher() as publisher, there.open_replay() as reader:
        def deliver():
            publisher.sendall(LINE.encode())
            while b'xxx' not in reader.recv(4096):
                pass

        def one_event():
            seconds = duration(deliver)
            publisher.recv(4096)
            return seconds

        return {'events_per_s': 1 / statistics.mean(repeat(scale.seconds, one_event))}


def beside_a_database(scale, is_stopped):
    with machine(empty_database(), 'memory') as server:
        server.ask('PUT', '/bus/slow', {'storage': 'cluster'})
        get_database().first.signal_all(signal.SIGSTOP if is_stopped else signal.SIGCONT)
        try:
            return server.rate_beside(scale.seconds, 'slow')
        finally:
            get_database().first.signal_all(signal.SIGCONT)
