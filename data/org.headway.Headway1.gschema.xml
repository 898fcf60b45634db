<?xml version="1.0" encoding="UTF-8"?>
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<!-- The reference in docs/settings.md and headwayd(8) is generated from this file. Each comment
     between the keys starts a section there. Run "meson compile -C build renew-settings". -->
<schemalist gettext-domain="headway">
  <schema id="org.headway.Headway1" path="/org/headway/Headway1/">
    <!-- Buses -->

    <key name="auto-create-buses" type="b">
      <default>true</default>
      <summary>Create buses on first use</summary>
      <description>Whether GetBus, “headway pub” and HTTP POST create a bus that does not exist. Subscribing never creates one. Takes effect immediately.</description>
    </key>

    <key name="max-buses" type="u">
      <range min="1"/>
      <default>16384</default>
      <summary>Maximum number of buses</summary>
      <description>Maximum number of buses. Creating another one fails with QuotaExceeded. Takes effect immediately, but a lower limit closes no bus.</description>
    </key>

    <key name="bus-expire-seconds" type="u">
      <range min="0"/>
      <default>604800</default>
      <summary>Expiry time of an unused bus</summary>
      <description>A memory bus without values is closed after this time without a use, such as a publish, a subscriber, a connected publisher or a consumer group. Only its last event id is kept. Only the time in which headwayd runs counts. The bus option expire-seconds takes precedence. 0 disables expiry. Takes effect immediately.</description>
    </key>

    <key name="ring-size" type="u">
      <range min="1" max="1000000"/>
      <default>65536</default>
      <summary>Events in memory per bus</summary>
      <description>Number of recent events that a bus keeps in memory for subscribers that join late or reconnect. Applies to new buses.</description>
    </key>

    <key name="ring-max-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>33554432</default>
      <summary>Bytes in memory per bus</summary>
      <description>Total size of the events (JSON envelopes) that a bus keeps in memory. The newest event is always kept. Applies to new buses.</description>
    </key>

    <key name="ring-eviction" type="s">
      <choices>
        <choice value="fair"/>
        <choice value="oldest"/>
      </choices>
      <default>'fair'</default>
      <summary>Events that a full bus keeps</summary>
      <description>With “fair”, a bus keeps the newest events of each principal through any flood, in a reserve of at most 1/16 of ring-max-bytes. Queues and cluster buses have none. With “oldest”, it drops the oldest events, whoever published them. Applies to new buses.</description>
    </key>

    <key name="memory-max-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>536870912</default>
      <summary>Memory limit for all buses</summary>
      <description>Total memory for the events, retained values, jobs, scheduled events, keys, patterns, buffers and request bodies of all buses. Above this limit, the user who uses the most memory loses events, first the oldest of large buses, and then all of the buses that have been unused longest. Subscriptions of that user that hold much memory can be closed. Takes effect immediately.</description>
    </key>

    <key name="values-max" type="u">
      <range min="2" max="1000000"/>
      <default>10000</default>
      <summary>Retained values per bus</summary>
      <description>Maximum number of topics with a retained value on one bus. One principal can use half of them. Takes effect immediately, but a lower limit removes no value.</description>
    </key>

    <key name="values-max-bytes" type="t">
      <range min="2" max="67108864"/>
      <default>8388608</default>
      <summary>Size of retained values per bus</summary>
      <description>Maximum total size (data, topic and meta) of the retained values of one bus. One principal can use half of it. Takes effect immediately, but a lower limit removes no value.</description>
    </key>

    <!-- Storage -->

    <key name="storage" type="s">
      <choices>
        <choice value="memory"/>
        <choice value="durable"/>
        <choice value="cluster"/>
      </choices>
      <default>'memory'</default>
      <summary>Default storage of a bus</summary>
      <description>Where a bus stores its events. With “memory”, they survive only a clean restart of headwayd. With “durable”, a publish returns once its events are on disk. With “cluster”, they are stored in PostgreSQL and shared between machines. Applies to new buses.</description>
    </key>

    <key name="keep-bytes" type="t">
      <range min="1048576" max="1099511627776"/>
      <default>33554432</default>
      <summary>Retention by size</summary>
      <description>Total size of the events (JSON envelopes) that a durable or cluster bus keeps. The default is only an upper bound; a value that you set is reserved on disk for each durable bus. Applies to new buses.</description>
    </key>

    <key name="keep-seconds" type="t">
      <range min="0" max="4294967295"/>
      <default>0</default>
      <summary>Retention by age</summary>
      <description>Events older than this are no longer delivered. Retained values are not affected. 0 means no limit. Unless keep-bytes is set too, a durable bus can then grow until the store is full. Applies to new buses.</description>
    </key>

    <key name="store-max-bytes" type="t">
      <range min="1048576" max="1099511627776"/>
      <default>4294967296</default>
      <summary>Size limit of all durable buses</summary>
      <description>Disk space for all durable buses. Events can use three quarters of it, and the rest is database overhead. When it is full, the largest bus without a reservation loses its oldest events. A reservation that does not fit fails with QuotaExceeded. Takes effect immediately, but a lower limit closes no bus. Without this setting, the last value that was given stays in force if it is above the default.</description>
    </key>

    <key name="restart-keep-bytes" type="t">
      <range min="0" max="9007199254740991"/>
      <default>67108864</default>
      <summary>Events kept across a clean restart</summary>
      <description>Total size of the events (JSON envelopes) of memory buses that survive a clean restart. They are chosen as for memory-max-bytes, and saved in the runtime directory, which does not survive a reboot. Applies when headwayd stops.</description>
    </key>

    <!-- Cluster -->

    <key name="cluster" type="s">
      <default>''</default>
      <summary>Cluster database</summary>
      <description>PostgreSQL connection string for buses with storage “cluster”. A remote server requires TLS, such as sslmode=verify-full. If empty, cluster buses are not available. Takes effect immediately.</description>
    </key>

    <key name="cluster-copies" type="u">
      <range min="1" max="2"/>
      <default>2</default>
      <summary>Copies of an accepted event</summary>
      <description>Number of PostgreSQL servers that must have an event before it is accepted. 2 requires a synchronous standby. With 1, an event is accepted when the server has committed it. Takes effect immediately.</description>
    </key>

    <key name="cluster-password-file" type="s">
      <default>''</default>
      <summary>Password file for the cluster database</summary>
      <description>Path of a libpq password file with mode 0600. If empty, ~/.pgpass is used. Takes effect immediately.</description>
    </key>

    <key name="cluster-node" type="s">
      <default>''</default>
      <summary>Name of this machine in the cluster</summary>
      <description>Name of this machine, which must be unique in the cluster: up to 63 letters, digits and hyphens. On a cluster bus, the principal prog:a.py becomes prog:a.py@NODE. If empty, the host name is used. Takes effect immediately.</description>
    </key>

    <!-- Publishing -->

    <key name="event-max-bytes" type="t">
      <range min="1" max="5242880"/>
      <default>1048576</default>
      <summary>Maximum event size</summary>
      <description>Maximum size (data, topic and meta) of one event. For a request to /bus/BUS/topics/TOPIC, it is the maximum size of the body. Takes effect immediately.</description>
    </key>

    <key name="key-seconds" type="u">
      <range min="1" max="604800"/>
      <default>600</default>
      <summary>Lifetime of idempotency keys</summary>
      <description>How long headwayd remembers an idempotency key. A publish that repeats a key within this time gets the result of the first one. At most 65536 keys are kept per bus. Takes effect immediately.</description>
    </key>

    <key name="principal-bytes-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>10485760</default>
      <summary>Byte rate limit per principal</summary>
      <description>Bytes (data, topic and meta) per second that one principal can publish to one bus. 0 means no limit. Takes effect immediately.</description>
    </key>

    <key name="principal-events-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>20000</default>
      <summary>Event rate limit per principal</summary>
      <description>Events per second that one principal can publish to one bus. 0 means no limit. Takes effect immediately.</description>
    </key>

    <key name="uid-bytes-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>104857600</default>
      <summary>Byte rate limit per user</summary>
      <description>Bytes (data, topic and meta) per second that all principals of one user can publish together. 0 means no limit. Takes effect immediately.</description>
    </key>

    <key name="uid-events-per-second" type="t">
      <range min="0" max="1099511627776"/>
      <default>200000</default>
      <summary>Event rate limit per user</summary>
      <description>Events per second that all principals of one user can publish together. 0 means no limit. Takes effect immediately.</description>
    </key>

    <!-- Subscriptions -->

    <key name="max-subscribers" type="u">
      <range min="1"/>
      <default>16384</default>
      <summary>Subscriptions per bus</summary>
      <description>Maximum number of simultaneous subscriptions to one bus. Handlers do not count. While this has its default value, /session/ allows 64. Applies to new buses.</description>
    </key>

    <key name="max-queued-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>2097152</default>
      <summary>Buffer size of a stream subscription</summary>
      <description>Total size of the events (JSON envelopes) that can wait in the buffer of one subscription before its subscriber is evicted. Only subscriptions with max-queued and those under /session/ have such a buffer. Applies to new buses.</description>
    </key>

    <key name="channel-capacity" type="u">
      <range min="1" max="1000000"/>
      <default>1024</default>
      <summary>Window of a broadcast subscription</summary>
      <description>Number of events that a subscription in mode “broadcast” can fall behind before it skips ahead. Applies to new buses.</description>
    </key>

    <key name="replay-budget-bytes" type="t">
      <range min="0" max="9007199254740991"/>
      <default>0</default>
      <summary>Maximum size of a replay</summary>
      <description>Maximum total size of the events (JSON envelopes) replayed to a subscriber that reconnects. 0 means no limit. Applies to new buses.</description>
    </key>

    <key name="route-budget-bytes" type="t">
      <range min="1" max="9007199254740991"/>
      <default>1048576</default>
      <summary>Buffer size of a routed subscription</summary>
      <description>Total size of the events (data, topic and meta) that can wait in a subscription in mode “routed”, unless it sets its own budget. If event-max-bytes is larger, that value is used. Applies to new subscriptions.</description>
    </key>

    <key name="route-quantum-bytes" type="u">
      <range min="1"/>
      <default>4096</default>
      <summary>Round-robin quantum of a routed subscription</summary>
      <description>Bytes of one principal that a routed subscription delivers per round-robin turn when events are read one at a time. Applies to new subscriptions.</description>
    </key>

    <key name="route-principal-messages" type="u">
      <range min="1"/>
      <default>16384</default>
      <summary>Events per principal in a routed subscription</summary>
      <description>Maximum number of events of one principal that can wait in a routed subscription. Applies to new subscriptions.</description>
    </key>

    <key name="route-messages" type="u">
      <range min="1"/>
      <default>65536</default>
      <summary>Events in a routed subscription</summary>
      <description>Maximum number of events that can wait in a routed subscription. Applies to new subscriptions.</description>
    </key>

    <key name="route-principals" type="u">
      <range min="1"/>
      <default>10000</default>
      <summary>Principals in a routed subscription</summary>
      <description>Number of principals that get turns of their own in a fair or routed subscription. Further principals share turns. Applies to new subscriptions.</description>
    </key>

    <key name="heartbeat-ms" type="u">
      <range min="0"/>
      <default>15000</default>
      <summary>Heartbeat interval</summary>
      <description>Interval at which an SSE stream sends a comment, so that proxies and subscribers can tell that it is still open. 0 disables heartbeats. Takes effect immediately.</description>
    </key>

    <key name="writer-idle-timeout-ms" type="u">
      <range min="0" max="3600000"/>
      <default>60000</default>
      <summary>Timeout for a stalled subscriber</summary>
      <description>A stream is disconnected when no write to it has completed for this long. Heartbeats count as writes, so keep this well above heartbeat-ms, or idle subscribers are disconnected too. A D-Bus subscription is closed when its waiting events are not read for this long. 0 disables the timeout. Takes effect immediately.</description>
    </key>

    <key name="drain-window-ms" type="u">
      <range min="0" max="3600000"/>
      <default>5000</default>
      <summary>Time to read remaining events</summary>
      <description>How long subscribers can read their remaining events after a bus is closed or headwayd is told to stop. 0 disconnects them at once. Applies to the next close or stop.</description>
    </key>

    <!-- Handlers -->

    <key name="handler-queue" type="u">
      <range min="1"/>
      <default>64</default>
      <summary>Buffer length of a handler</summary>
      <description>Maximum number of events of one principal that can wait for one handler. Further events are dropped, and the handler is notified of the loss. Applies to new handlers.</description>
    </key>

    <key name="handler-principals" type="u">
      <range min="1"/>
      <default>10000</default>
      <summary>Principals per handler</summary>
      <description>Number of principals that get their own buffer for one handler. Further principals share one. Applies to new handlers.</description>
    </key>

    <key name="handler-idle-grace-ms" type="u">
      <range min="0"/>
      <default>60000</default>
      <summary>Lifetime of an empty handler buffer</summary>
      <description>How long the empty buffer of a principal is kept for a handler before it is freed. Takes effect immediately.</description>
    </key>

    <!-- Access and HTTP -->

    <key name="access-rules" type="as">
      <default>[]</default>
      <summary>Access rules</summary>
      <description>Access rules, such as “player = app:org.example.Player publish media”. Each has a name, a caller, permissions and a bus. In a desktop session, only sandboxed applications need a rule. Takes effect immediately.</description>
    </key>

    <key name="http-addresses" type="as">
      <default>[]</default>
      <summary>TCP addresses of the HTTP server</summary>
      <description>TCP addresses to listen on, each as HOST:PORT. Port 0 picks a free port. Write https://HOST:PORT for TLS. Without TLS, write an address outside loopback as plain://HOST:PORT to confirm that its traffic is not encrypted. If empty, headwayd listens only on its Unix socket. The option --http-address overrides this setting. Takes effect after a restart.</description>
    </key>

    <key name="http-host-names" type="as">
      <default>[]</default>
      <summary>Host names of this server</summary>
      <description>Additional names under which clients reach headwayd over TCP, such as “events.example.org” or “localhost:8080”. A request with any other Host header is refused. Takes effect immediately.</description>
    </key>

    <key name="http-allowed-origins" type="as">
      <default>[]</default>
      <summary>Allowed web origins</summary>
      <description>Origins whose pages can use the HTTP API from a browser, such as “https://localhost:8443”. The addresses of headwayd itself are always allowed. Takes effect immediately.</description>
    </key>

    <key name="http-max-connections" type="u">
      <range min="1"/>
      <default>16384</default>
      <summary>Maximum number of HTTP connections</summary>
      <description>Maximum number of simultaneous HTTP connections, counted separately for TCP and for Unix sockets. One user or token can use half of them. Applies to new connections.</description>
    </key>

    <key name="tls-certificate" type="s">
      <default>''</default>
      <summary>TLS certificate</summary>
      <description>Path of a PEM file with the certificate chain for https:// addresses. It is read again at every reload, so a renewed certificate needs no restart. Applies to new connections.</description>
    </key>

    <key name="tls-key" type="s">
      <default>''</default>
      <summary>TLS private key</summary>
      <description>Path of a PEM file with the private key of tls-certificate. Applies to new connections.</description>
    </key>

    <key name="ticket-key-file" type="s">
      <default>''</default>
      <summary>File with the secret that signs tickets</summary>
      <description>Path of a file with the secret that signs tickets. Machines with the same secret and the same --token-file accept the tickets of that token from each other. If empty, headwayd creates ticket-key in its state directory. Takes effect immediately, and invalidates the tickets of the previous secret.</description>
    </key>
  </schema>
</schemalist>
