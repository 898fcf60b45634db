<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<schemalist gettext-domain="headway">
  <schema id="org.headway.Headway1" path="/org/headway/Headway1/">
    <key name="auto-create-buses" type="b">
      <default>true</default>
      <summary>Make buses on first use</summary>
      <description>Whether GetBus, “headway pub” and HTTP POST make a bus that does not exist. Reading never makes one. Applies at once, to everything that lives.</description>
    </key>

    <key name="max-buses" type="u">
      <range min="1"/>
      <default>1024</default>
      <summary>Most buses at a time</summary>
      <description>How many buses there may be. Making one more is refused with QuotaExceeded. Applies at once; buses beyond a lowered limit stay.</description>
    </key>

    <key name="bus-expire-seconds" type="u">
      <range min="0"/>
      <default>604800</default>
      <summary>When a forgotten bus goes</summary>
      <description>A bus in memory without publish, reader or handler for so many seconds is closed and leaves only its last id. 0: never. Applies at once, to everything that lives.</description>
    </key>

    <key name="key-seconds" type="u">
      <range min="1" max="604800"/>
      <default>600</default>
      <summary>How long keys of publishes count</summary>
      <description>So many seconds headwayd remembers the keys of publishes: who repeats one with the same key gets its first answer again. Of one bus it remembers 65536. Applies at once, to everything that lives.</description>
    </key>

    <key name="storage" type="s">
      <choices>
        <choice value="memory"/>
        <choice value="durable"/>
        <choice value="cluster"/>
      </choices>
      <default>'memory'</default>
      <summary>Where a bus keeps its events</summary>
      <description>“memory”, or “durable” for the disk too: a publish is then answered once its events are on the disk, and they outlive every crash. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="keep-bytes" type="t">
      <range min="1048576" max="1099511627776"/>
      <default>33554432</default>
      <summary>Bytes a durable bus keeps</summary>
      <description>How many bytes of events (JSON envelopes) a durable bus keeps on the disk. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="keep-seconds" type="t">
      <range min="0" max="4294967295"/>
      <default>0</default>
      <summary>Seconds a bus keeps events</summary>
      <description>Readers get no event that is older than so many seconds. The values of topics stay. 0: no limit. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="store-max-bytes" type="t">
      <range min="1048576" max="1099511627776"/>
      <default>4294967296</default>
      <summary>Bytes of all durable buses</summary>
      <description>How many bytes of events all durable buses may promise to keep, with a third more for the file itself. Making one more is refused with QuotaExceeded. Applies at once; durable buses beyond a lowered limit stay.</description>
    </key>

    <key name="values-max-bytes" type="t">
      <range min="2" max="67108864"/>
      <default>1048576</default>
      <summary>Bytes of values on a bus</summary>
      <description>How many bytes (data, topic and meta) the retained events of one bus may have. One principal may hold half of them. Applies at once; values beyond a lowered limit stay.</description>
    </key>

    <key name="values-max" type="u">
      <range min="2" max="1000000"/>
      <default>10000</default>
      <summary>Topics with a value on a bus</summary>
      <description>How many topics of one bus may have a retained event. One principal may hold half of them. Applies at once; values beyond a lowered limit stay.</description>
    </key>

    <key name="cluster" type="s">
      <default>''</default>
      <summary>Database of the cluster</summary>
      <description>A connection string of PostgreSQL, for buses with storage “cluster”. Other machines need sslmode=verify-full. Empty: there is no cluster. Applies at once.</description>
    </key>

    <key name="cluster-password-file" type="s">
      <default>''</default>
      <summary>Password file of the cluster</summary>
      <description>A password file of libpq, with mode 0600. Empty: ~/.pgpass. Applies at once.</description>
    </key>

    <key name="cluster-node" type="s">
      <default>''</default>
      <summary>This machine in the cluster</summary>
      <description>Up to 63 of A-Z a-z 0-9 -, different on each machine. On a bus of the cluster, prog:a.py becomes prog:a.py@NODE. Empty: the host name. Applies at once.</description>
    </key>

    <key name="ring-size" type="u">
      <range min="1" max="1000000"/>
      <default>65536</default>
      <summary>Events a bus keeps</summary>
      <description>How many events a bus keeps for readers that come later or come back. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="ring-max-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>33554432</default>
      <summary>Bytes a bus keeps</summary>
      <description>How many bytes of events (JSON envelopes) a bus keeps. One event is always kept. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="max-subscribers" type="u">
      <range min="1"/>
      <default>64</default>
      <summary>Subscriptions of a bus</summary>
      <description>How many subscriptions a bus may have at a time. Handlers do not count. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="max-queued-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>2097152</default>
      <summary>Bytes that may wait in a stream subscription</summary>
      <description>How many bytes of events (JSON envelopes) may wait in the queue of one subscription before its reader is evicted. Only subscriptions with max-queued and those under /session/ have a queue. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="channel-capacity" type="u">
      <range min="1" max="1000000"/>
      <default>1024</default>
      <summary>Window of broadcast subscriptions</summary>
      <description>How many events a subscription of mode “broadcast” may fall behind before it skips ahead. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="replay-budget-bytes" type="t">
      <range min="0" max="9007199254740991"/>
      <default>0</default>
      <summary>Bytes of one replay</summary>
      <description>How many bytes of events (JSON envelopes) are replayed to one reader that comes back. 0: no limit. Applies to buses that are made later; a bus keeps what it was made with.</description>
    </key>

    <key name="route-budget-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>1048576</default>
      <summary>Bytes that may wait in a routed subscription</summary>
      <description>How many bytes of events (data, topic and meta) may wait in one subscription of mode “routed” that asks for no budget of its own. A value under event-max-bytes counts as event-max-bytes. Applies to subscriptions that are made later.</description>
    </key>

    <key name="route-quantum-bytes" type="u">
      <range min="1"/>
      <default>4096</default>
      <summary>Bytes of one turn of a principal</summary>
      <description>How many bytes a principal may send to a routed reader in its turn, when events are read one at a time. Applies to subscriptions that are made later.</description>
    </key>

    <key name="route-principal-messages" type="u">
      <range min="1"/>
      <default>16384</default>
      <summary>Events of one principal in a routed subscription</summary>
      <description>How many events of one principal may wait in one routed subscription. Applies to subscriptions that are made later.</description>
    </key>

    <key name="route-messages" type="u">
      <range min="1"/>
      <default>65536</default>
      <summary>Events in a routed subscription</summary>
      <description>How many events may wait in one routed subscription. Applies to subscriptions that are made later.</description>
    </key>

    <key name="route-principals" type="u">
      <range min="1"/>
      <default>10000</default>
      <summary>Principals in a routed subscription</summary>
      <description>How many principals may have events waiting in one routed subscription. Applies to subscriptions that are made later.</description>
    </key>

    <key name="event-max-bytes" type="t">
      <range min="1" max="5242880"/>
      <default>1048576</default>
      <summary>Bytes of one event</summary>
      <description>How many bytes (data, topic and meta) one event may have. Applies at once, to what is published from then on.</description>
    </key>

    <key name="principal-bytes-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>10485760</default>
      <summary>Bytes a principal may publish per second</summary>
      <description>How many bytes (data, topic and meta) a principal may publish to one bus in a second. 0: no limit. Applies at once, to everything that lives.</description>
    </key>

    <key name="principal-events-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>20000</default>
      <summary>Events a principal may publish per second</summary>
      <description>How many events a principal may publish to one bus in a second. 0: no limit. Applies at once, to everything that lives.</description>
    </key>

    <key name="uid-bytes-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>104857600</default>
      <summary>Bytes a user may publish per second</summary>
      <description>How many bytes (data, topic and meta) all principals of one user together may publish in a second. 0: no limit. Applies at once, to everything that lives.</description>
    </key>

    <key name="uid-events-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>200000</default>
      <summary>Events a user may publish per second</summary>
      <description>How many events all principals of one user together may publish in a second. 0: no limit. Applies at once, to everything that lives.</description>
    </key>

    <key name="handler-queue" type="u">
      <range min="1"/>
      <default>64</default>
      <summary>Events that wait for a handler</summary>
      <description>How many events of one principal may wait for one handler; more are lost and reported to it. Applies to handlers that are registered later.</description>
    </key>

    <key name="handler-principals" type="u">
      <range min="1"/>
      <default>10000</default>
      <summary>Principals of a handler</summary>
      <description>How many principals have a queue of their own at one handler; the others share one. Applies to handlers that are registered later.</description>
    </key>

    <key name="handler-idle-grace-ms" type="u">
      <range min="0"/>
      <default>60000</default>
      <summary>How long an empty handler queue is kept</summary>
      <description>After so many milliseconds without an event the queue of a principal at a handler is freed. Applies at once, to everything that lives.</description>
    </key>

    <key name="access-rules" type="as">
      <default>[]</default>
      <summary>Who may do what</summary>
      <description>Rules such as “player = app:org.example.Player publish media”: a name, who it is, what he may do, and on which bus. On your own desktop only sandboxed applications need one. Applies at once, to everything that lives.</description>
    </key>

    <key name="http-addresses" type="as">
      <default>[]</default>
      <summary>TCP addresses of the HTTP server</summary>
      <description>HOST:PORT of each TCP address to listen at; port 0 picks one. An address outside loopback is written plain://HOST:PORT, because nothing encrypts it. Empty: only the Unix socket. Applies when headwayd starts; --http-address replaces it.</description>
    </key>

    <key name="http-host-names" type="as">
      <default>[]</default>
      <summary>Names of this server</summary>
      <description>Further names by which clients reach headwayd over TCP, such as “events.example.org” or “localhost:8080”. A request with another Host is refused. Applies at once, to everything that lives.</description>
    </key>

    <key name="http-allowed-origins" type="as">
      <default>[]</default>
      <summary>Web pages that may connect</summary>
      <description>Origins, such as “https://localhost:8443”, whose pages may use the HTTP server from a browser, beside those of its own addresses. Applies at once, to everything that lives.</description>
    </key>

    <key name="http-max-connections" type="u">
      <range min="1"/>
      <default>1024</default>
      <summary>Most HTTP connections</summary>
      <description>How many HTTP connections there may be at a time over TCP, and as many again over Unix sockets. One user or token may have half of them. Applies at once, to new connections.</description>
    </key>

    <key name="heartbeat-ms" type="u">
      <range min="0"/>
      <default>15000</default>
      <summary>Time between heartbeats of a stream</summary>
      <description>Every so many milliseconds an SSE stream carries a comment, so that proxies and readers see that it lives. 0: none. Applies at once, to everything that lives.</description>
    </key>

    <key name="writer-idle-timeout-ms" type="u">
      <range min="0" max="3600000"/>
      <default>60000</default>
      <summary>When a stuck reader is cut off</summary>
      <description>A stream on which no write has ended for so many milliseconds is cut off. Heartbeats are writes, so this must be well above heartbeat-ms, or every quiet reader goes. So is a D-Bus subscription if events wait in it and nobody takes one for so long. 0: never. Applies at once, to everything that lives.</description>
    </key>

    <key name="drain-window-ms" type="u">
      <range min="0" max="3600000"/>
      <default>5000</default>
      <summary>How long readers may finish</summary>
      <description>For so many milliseconds after a bus is closed or headwayd is stopped, readers get what still waits for them. 0: not at all. Applies at once, to what is closed from then on.</description>
    </key>

    <key name="restart-keep-bytes" type="t">
      <range min="0" max="9007199254740991"/>
      <default>67108864</default>
      <summary>Events that outlive a clean stop</summary>
      <description>How many bytes of events (JSON envelopes) of buses in memory outlive a clean stop. They wait in the runtime directory, the newest of each bus, until headwayd starts again. Applies when headwayd stops.</description>
    </key>

    <key name="memory-max-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>536870912</default>
      <summary>Bytes of memory for all events</summary>
      <description>How many bytes of memory the rings, values, queues and bodies of all buses may take. Beyond them the user who holds most loses his oldest events. Applies at once, to everything that lives.</description>
    </key>
  </schema>
</schemalist>
