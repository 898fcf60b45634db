# SPDX-License-Identifier: LGPL-2.1-or-later
"""What can happen to headwayd or its buses between two connections of a client."""
import dataclasses
import functools
import json
import shutil
import signal
from collections.abc import Callable

from book import KEEP_BYTES, Bus, ExpiringBus, ReservingBus
from cluster import ageing
from world import Machine

STORAGES = ("memory", "durable", "cluster")
MOVES = {"memory": "durable", "durable": "memory", "cluster": "local"}


def nothing(world):
    pass


@dataclasses.dataclass
class Disruption:
    happen: Callable = nothing
    prepare: Callable = nothing  # before the clients start
    relieve: Callable = nothing  # for the publishers that would wait for ever
    storages: tuple = STORAGES
    blinds: tuple = ()  # the storages for which headwayd cannot know afterwards what was lost
    bus: type = Bus
    cuts: bool = True
    stops: bool = False  # cleanly, which tells the connected readers their positions
    ends_streams: bool = False
    is_visit: bool = False  # the bus comes and goes on another machine while its readers wait
    statuses: tuple = ()  # with which a proxy answers the first attempts to reconnect


def restart(world, *lost_folders):
    world.machine.stop()
    for folder in lost_folders:
        shutil.rmtree(folder)
    world.machine.start()


def crash(world):
    world.machine.kill()
    world.machine.start()


def recreate(world):
    for bus in world.buses:
        bus.close()
    for bus in world.buses:
        bus.create()


def expire(world):
    """Connected clients do not save the buses, because one that is overdue can close despite a use."""
    sql = functools.partial(world.setup.postgresql.sql, database=world.database)
    epochs = {bus: bus.create()["epoch"] for bus in world.buses}
    # A publisher may create its bus again at once, and that one has to stay.
    present = f"number <= {sql('SELECT max(number) FROM headway.bus')}"

    def have_expired():
        ageing.skip(sql, ageing.DAY, present)
        return not sql(f"SELECT 1 FROM headway.bus WHERE state = 'open' AND {present}")

    def is_gone(bus):
        return (bus.call("GET") or {}).get("epoch") != epochs[bus]

    world.loop.until(have_expired, "the buses have expired")
    world.loop.until(lambda: all(map(is_gone, world.buses)), "headwayd has closed the buses")


def move(world):
    for bus in world.buses:
        bus.create()
        bus.storage = MOVES[bus.storage]
        bus.call("PATCH", body={"storage": bus.storage})


def back_up(world):
    if world.storage == "cluster":
        # The first bus creates the schema. A database can be copied only while nobody uses it.
        world.machine.call("PUT", "/bus/first", {})
        world.machine.stop()
        world.backup = world.create_database(template=world.database)
        world.machine.start()
        return
    with world.machine.request("GET", "/backup") as response:
        assert response.status == 200
        world.backup = response.read()


def restore(world):
    world.machine.stop()
    if world.storage == "cluster":
        world.database = world.backup
        world.setup.postgresql.sql("SELECT headway.restored()", world.database)
    else:
        for name in ("headway.db", "headway.db-wal", "lock"):
            (world.machine.state / name).unlink(missing_ok=True)
        (world.machine.state / "headway.db").write_bytes(world.backup)
    world.machine.start()


def flood(world):
    for bus in world.buses:
        bus.flood()


def flood_and_restart(world):
    flood(world)
    restart(world)


def flood_and_crash(world):
    flood(world)
    crash(world)


def fail_over(world):
    world.machine.kill()
    world.machine = Machine(world, "two")
    world.machine.start()


def visit(world, joins):
    """The machine of the readers joins each bus before its close, or else misses all of it."""
    own, other = world.machine, Machine(world, "two")
    other.start(has_dbus=False)

    def wait_for(bus, exists):
        path = f"/bus/{bus.name}"
        world.loop.until(lambda: bool(own.call("GET", path)) == exists, f"{path} has changed")

    if not joins:
        own.process.send_signal(signal.SIGSTOP)
    world.machine = other
    for bus in world.buses:
        bus.publish_round()
        if joins:
            wait_for(bus, True)
        bus.close()
    other.stop()
    world.machine = own
    own.process.send_signal(signal.SIGCONT)
    for bus in world.buses:
        wait_for(bus, False)


def create_token(world):
    token = {"name": "feed", "rights": "publish *"}
    world.token = world.machine.call("POST", "/tokens", token)["token"]


def make_queues(world):
    world.retry_ms = 200
    for bus in world.buses:
        bus.call("PATCH", body={"whenFull": "refuse", "keepBytes": KEEP_BYTES})
        bus.call("PUT", "/groups/idle", {})


def fill_queues(world):
    for bus in world.buses:
        size = KEEP_BYTES // 8
        while size > 0:
            event = {"topic": "ballast", "data": "x" * size}
            with world.machine.request("POST", f"/bus/{bus.name}/events", event) as response:
                if response.status >= 300:
                    assert json.load(response)["code"] == "bus_full"
                    size //= 2


def enlarge_queues(world):
    for bus in world.buses:
        bus.call("PATCH", body={"keepBytes": 8 * KEEP_BYTES})


def limit_rate(world):
    world.settings["principal-events-per-second"] = world.n_clients
    restart(world)


DISRUPTIONS = {
    "none": Disruption(cuts=False),
    "cut": Disruption(),
    "restart": Disruption(restart, stops=True),
    "kill": Disruption(crash, blinds=("memory",)),
    "reboot": Disruption(lambda world: restart(world, world.machine.runtime), stops=True),
    "new-state": Disruption(
        lambda world: restart(world, world.machine.runtime, world.machine.state),
        blinds=("memory", "durable"),
    ),
    "recreate": Disruption(recreate, blinds=STORAGES, ends_streams=True),
    "expire": Disruption(
        expire, storages=("cluster",), blinds=("cluster",), bus=ExpiringBus, ends_streams=True
    ),
    "move": Disruption(move),
    "backup": Disruption(restore, prepare=back_up, blinds=STORAGES),
    "flood": Disruption(flood),
    "failover": Disruption(fail_over, storages=("cluster",)),
}

# These concern only readers.
OUTAGES = {"proxy-error": Disruption(statuses=(500, 501, 521, 599))}
LOCAL = "memory", "durable"
NOISES = {
    "noise": Disruption(flood, storages=LOCAL, bus=ReservingBus),
    "noise-restart": Disruption(flood_and_restart, storages=LOCAL, bus=ReservingBus),
    "noise-kill": Disruption(flood_and_crash, storages=("durable",), bus=ReservingBus),
}
VISITS = {
    name: Disruption(
        functools.partial(visit, joins=joins),
        storages=("cluster",),
        blinds=("cluster",),
        ends_streams=True,
        is_visit=True,
    )
    for name, joins in {"visit-joined": True, "visit-missed": False}.items()
}

# These concern only publishers.
REFUSALS = {
    "revoked": Disruption(
        lambda world: world.machine.call("DELETE", "/tokens/feed"), create_token, cuts=False
    ),
    "full": Disruption(
        fill_queues, make_queues, enlarge_queues, storages=("durable", "cluster"), cuts=False
    ),
    "rate": Disruption(limit_rate),
}
