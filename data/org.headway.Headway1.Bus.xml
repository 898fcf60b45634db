<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.Bus:
      @short_description: publish to a bus and subscribe to it
      @since: 0.1

      A bus keeps one order of events and numbers them from 1; no id comes twice. A ring holds the last events for readers that come later or come back. The object path is ``/org/headway/Headway1/bus/`` and the escaped name.

      An event on the bus has the signature ``(tsssxsa{sv})``:

      - ``t`` id: 1 to 2^53-1, rising on its bus; 0 for a synthetic event
      - ``s`` topic: dotted topic; the empty string for a synthetic event
      - ``s`` type: event type, as on the ``event:`` line of a stream
      - ``s`` principal: the principal of the publish; the empty string is the system principal
      - ``x`` timestamp: publish time by headwayd's clock, microseconds since 1970-01-01 UTC
      - ``s`` data: payload, JSON text (UTF-8), as it was published; of a synthetic event the ``data`` of its envelope
      - ``a{sv}`` extra: ``client`` (s), ``meta`` (s, JSON object), ``resume-id`` (t, in routed mode and of synthetic events: the id to resume from); ignore keys you do not know
  -->
  <interface name="org.headway.Headway1.Bus">
    <!--
        Publish:
        @topic: Topic of the event.
        @data: Payload, JSON text. The error for other text names the position.
        @options: See below.
        @id: Id of the event, 1 to 2^53-1.
        @outcome: How subscriptions took it; see below.
        @since: 0.1

        Publishes one event. The call never waits for a subscriber and never fails because of one. When it returns, the event is in the ring under @id, and each matching subscription has it or knows that it lost it.

        - ``type`` (s): event type; default ``message``
        - ``principal`` (s): the principal to publish for. Default: the caller's own, such as ``prog:player``, which headwayd finds out. The empty string: the system principal. Only root and the user of a session headwayd may name another principal than their own, and nobody one that begins with ``app:``, ``unit:``, ``prog:``, ``uid:`` or ``token:``
        - ``client`` (s): 1 to 128 of ``A-Z a-z 0-9 . _ : -``; readers see it as ``client``, in JSON ``originatorClientId``
        - ``meta`` (s): JSON object, at most 4096 bytes; its keys go into ``_meta`` of the envelope. A finite number ``serverTimestamp`` in it, milliseconds since 1970, is kept
        - ``final`` (b): eviction in ``routed`` subscriptions spares the event, as long as such events of a principal stay within an eighth of the budget; default false
        - ``retain`` (b): the event becomes the value of its topic, and stays until the next retained one. Data ``null`` removes the value. Beyond the settings ``values-max`` and ``values-max-bytes``, or half of them for one principal, the publish is refused with ``QuotaExceeded``
        - ``key`` (s): names this publish, 1 to 128 of A-Z a-z 0-9 . _ : @ / -. Who publishes the same event again with the same key gets the first id again, and nothing is published: @outcome has ``duplicate`` (b). So a publisher that got no answer simply repeats. A key belongs to the bus and to the principal of the event, and counts for ``key-seconds``; with other contents it is refused with ``KeyReused``

        @outcome has these keys; ignore those you do not know.

        - ``subscriptions`` (u): subscriptions that admitted the event
        - ``refused`` (u): matching subscriptions that could not take the event
        - ``evicted`` (u): older events that were lost to make room, by any limit
        - ``handlers`` (aa{sv}): only if ``pre`` handlers were to decide: for each its ``number`` (u), ``name`` (s) and ``program`` (s), as ListHandlers() has them, and a ``result`` (s): ``asked``; ``skipped``: it is suspended, or does not judge such events; ``failed``: an error, or no answer in time. Of several events the worst

        Errors: ``InvalidTopic``, ``InvalidData``, ``InvalidType``, ``InvalidPrincipal``, ``InvalidOption``, ``TooLarge``, ``RateLimited`` (the message ends in ``retry-after-ms=`` and a number of milliseconds), ``QuotaExceeded`` (the event can never fit the rate), ``Closed``, ``NotAuthorized``, ``Denied`` (a ``pre`` handler denied the event; the message is its reason), ``Unavailable`` (no event ids within 5 s).

        Wait for the answer. Who leaves the message bus before it hears of no error, and is refused if it might be a sandboxed program: on a system instance, and wherever a Flatpak has run or snapd is there.
    -->
    <method name="Publish">
      <arg name="topic" type="s" direction="in"/>
      <arg name="data" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="id" type="t" direction="out"/>
      <arg name="outcome" type="a{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In2" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="QVariantMap"/>
    </method>

    <!--
        PublishMany:
        @events: Topic, data and options of each event, as of Publish(); 1 to 4096 events and at most 16 MiB.
        @options: See below.
        @first_id: Id of the first event.
        @count: How many were published.
        @outcome: As of Publish(), summed.
        @since: 0.1

        Publishes all events with consecutive ids, or none. The error for a bad event names its index, from 0. Other publishes to the bus wait meanwhile. The ids are @first_id to @first_id + @count - 1.

        - ``seed`` (b): the events only take ids and empty the ring; nobody gets them and the bus keeps none. Only for who may manage the bus. Default false
        - ``key`` (s): names the whole call, as the option of Publish()

        The rates hold for the whole call. A call that costs more than one second of a rate never fits, and is refused with ``QuotaExceeded``, which names the setting and its value. With the defaults this is so above 10 MiB (``principal-bytes-per-second``), though one call may bring 16 MiB. Divide the call, or raise the rate. The other rates are ``principal-events-per-second``, ``uid-bytes-per-second`` and ``uid-events-per-second``.

        Errors: those of Publish(), ``TooLarge`` also for too many events; ``NotAuthorized`` for ``seed``.
    -->
    <method name="PublishMany">
      <arg name="events" type="a(ssa{sv})" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="first_id" type="t" direction="out"/>
      <arg name="count" type="u" direction="out"/>
      <arg name="outcome" type="a{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In0" value="HeadwayPublications"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out2" value="QVariantMap"/>
    </method>

    <!--
        OpenPublisher:
        @format: ``ndjson``.
        @options: See below.
        @publisher: One end of a socket pair.
        @since: 0.1

        Returns in @publisher one end of a stream socket pair, the fastest way to publish. Each line that you write to it is one event as a JSON object, as for ``POST`` in the HTTP interface: ``data``, ``topic`` or ``type`` or both, ``principal``, ``originatorClientId``, ``final``, ``retain``, ``key``, ``_meta``. The same socket answers each line, in order, with ``{"id":n}``, with ``{"id":n,"duplicate":true}`` for a repeated key, or ``{"error":text,"code":word,"line":n}``. The codes are those of the HTTP interface, with ``position``, ``limit``, ``retryAfterMs`` or ``reason`` where they apply. A refused line does not end the stream. You may write many lines before you read, but while 64 KiB of answers are unread, headwayd takes no more lines.

        - ``principal`` (s): the principal of lines that name none, under the rules of Publish(); the empty string is the system principal. Default: the caller's own
        - ``client`` (s): ``originatorClientId`` of lines without one, 1 to 128 bytes of ``A-Z a-z 0-9 . _ : -``
        - ``on-limit`` (s): for lines over the rates, and for lines of a principal that already has 64 publishes waiting for ``pre`` handlers. ``wait`` (default): the stream waits until there is room. ``refuse``: the answer is ``rate_limited`` or ``unavailable``
        - ``on-error`` (s): for the lines behind a refused one. ``continue`` (default): the stream goes on. ``stop``: headwayd takes no further line, and closes the socket behind the last answer. Only lines that were already under way when a handler or the rates refused one are still published

        A line may be 64 KiB longer than the limit of one event; a longer one is answered with ``too_large`` and skipped. Blank lines get no answer, but count. After ``shutdown()``, or once all copies of the descriptor are closed, a last line may lack its LF, and the socket closes behind the last answer. If your connection leaves the message bus, complete lines that you had sent are published as far as the rates allow at once. Once the bus is closed, the next line is answered with ``closed`` and the socket closes. When headwayd stops, the first line that it read and did not publish is answered with ``unavailable`` or ``closed``, and the socket closes. A connection has at most 64 publishers.

        Errors: ``InvalidOption``, ``InvalidPrincipal``, ``NotAuthorized``, ``QuotaExceeded``, ``Closed``, ``Unavailable``, ``NotSupported`` on message buses that pass no file descriptors.
    -->
    <method name="OpenPublisher">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="format" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="publisher" type="h" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        Subscribe:
        @patterns: Patterns of topics, at most 64. The subscription gets each event that one of them matches; an empty list matches every event.
        @options: See below.
        @subscription: Object path of the subscription, ``/org/headway/Headway1/subscription/`` and a number.
        @info: Epoch, last id and limits in force; see below.
        @since: 0.1

        Subscribes the caller. When the call returns, every later event that matches reaches the subscription. The bus need not exist yet: then the subscription waits for its first event, and takes no option ``gate``. The subscription belongs to the calling connection, and closes when that connection leaves the message bus. Other connections get ``NotOwner`` from its object. A connection has at most 256 subscriptions.

        - ``mode`` (s): how events wait. ``stream`` (default): in the ring of the bus, in total order; the reader has a cursor into the ring, and a gap stands in the place of what the ring has dropped. With ``max-queued`` in one queue; the reader is warned at three quarters, and evicted with a last event when the queue is full. ``routed``: in a queue for each principal, served in turn, under one budget; gaps stand in the place of losses. ``broadcast``: in the ring too; the cursor skips ahead if it falls ``channel-capacity`` events behind
        - ``last-event-id`` (t): the last id you have, at most 2^53-1; the subscription begins with the events after it. 0: all events in the ring. Absent: live events only
        - ``epoch`` (s): the epoch of that id, 1 to 64 of ``A-Z a-z 0-9 _ -``; its first 8 characters are enough. If the bus has another one, a synthetic event says so and the replay starts at the beginning of the ring
        - ``values`` (b): begin with the value of each topic, in the order of their ids; ``replay_complete`` and live events follow. With ``last-event-id``, only those values behind it come first that the replay no longer has
        - ``types`` (as): only events of these types, at most 64
        - ``max-queued`` (u): events that may wait in a queue, 1 to 65536; absent: no queue; ``stream`` only
        - ``budget-bytes`` (t): bytes (cost) that may wait, 1 to 2^53-1; default: the setting ``route-budget-bytes``; an event that costs more is lost with a ``gap``, reason ``oversize``; ``routed`` only
        - ``eviction`` (s): which events go when the budget is full. ``oldest`` (default): the oldest. ``fair``: those of principals over their share. ``routed`` only
        - ``fair`` (b): several programs publish, and you may be slow. They take turns, and what does not fit is lost by who sends too much: ``routed`` with eviction ``fair``, and at most 16 events are handed to you ahead, in every way of reading. Default false
        - ``scope`` (s): events of this principal only; the empty string is exactly the system principal; ``routed`` only
        - ``scope-system`` (b): with ``scope``, events of the system principal as well; default false; ``routed`` only
        - ``gate`` (s): name of a gate, 1 to 128 of ``A-Z a-z 0-9 . _ : -``. The subscription admits events only between OpenGate() and RetireGate(); a replay does not heed the gate. A gate belongs to the caller and this bus. It exists from the first subscription that names it to the end of the last one. A retired gate is refused

        @info has these keys; ignore those you do not know.

        - ``epoch`` (s): epoch of the bus
        - ``last-id`` (t): last id of the bus at this moment; 0 if it had none
        - ``awaited`` (b): TRUE if there is no bus of that name yet; otherwise absent
        - ``mode`` (s): the mode
        - the limits in force, with the names and types of the options above, of CreateBus() and of the settings: ``replay-budget-bytes`` (t) always; ``ring-size`` (u) and ``ring-max-bytes`` (t) in ``stream`` mode, with ``max-queued`` instead ``max-queued`` (u) and ``max-queued-bytes`` (t); ``budget-bytes`` (t), ``eviction`` (s), ``route-quantum-bytes``, ``route-principal-messages``, ``route-messages`` and ``route-principals`` (u) in ``routed`` mode; ``channel-capacity`` (u) in ``broadcast`` mode

        Errors: ``InvalidPattern``, ``InvalidType``, ``InvalidPrincipal``, ``InvalidOption``, ``SubscriberLimit`` (the bus is full), ``QuotaExceeded`` (the connection has 256), ``Closed``, ``NotAuthorized``.
    -->
    <method name="Subscribe">
      <arg name="patterns" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="subscription" type="o" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="QVariantMap"/>
    </method>

    <!--
        Fetch:
        @after_id: Return the events after this id, 0 to 2^53-1; 0: all events in the ring.
        @max_events: The most events to return, from 1; a number over 1024 counts as 1024.
        @options: See below.
        @events: The events, oldest first.
        @since: 0.1

        Reads the ring without a subscription, which suits programs that open a connection for each call. If events after @after_id are gone, @events begins with a ``gap``; id 0 asks for all that is kept. Then come at most 1024 events and 1 MiB, but at least one if there is any. While others leave many replies unread there may be fewer. Call again with the last id, or with the ``resume-id`` of a last event that has no id.

        - ``patterns`` (as): only topics that one of these matches, at most 64; default: all
        - ``types`` (as): only these types, at most 64; default: all
        - ``timeout-ms`` (u): how long to wait for a first event, in milliseconds, 0 to 20000; default 0. If none comes, @events is empty
        - ``epoch`` (s): the epoch of @after_id. If the bus has another one by now and events may be missing, @events begins with a ``gap``, reason ``restart``
        - ``values`` (b): only the values of topics whose ids are above @after_id. The call never waits. Call again with the last id until @events is empty

        Errors: ``InvalidPattern``, ``InvalidType``, ``InvalidOption``, ``QuotaExceeded`` (64 calls of the connection are waiting, or it does not read its replies), ``Closed``, ``NotAuthorized``.
    -->
    <method name="Fetch">
      <arg name="after_id" type="t" direction="in"/>
      <arg name="max_events" type="u" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In2" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayEvents"/>
    </method>

    <!--
        ListSubscriptions:
        @subscriptions: A dictionary for each.
        @since: 0.1

        Lists the subscriptions of the bus. Only who may manage the bus may call it. Each entry of @subscriptions has these keys; ignore those you do not know.

        - ``number`` (u): the number in its object path
        - ``owner`` (s): unique name of the owning connection, or the principal of an HTTP client
        - ``mode`` (s): ``stream``, ``routed`` or ``broadcast``
        - ``sink`` (s): the way it is read: ``dbus``, ``stream`` (OpenStream()) or ``sse`` (HTTP)
        - ``patterns`` (as): its patterns
        - ``queued`` (u): events waiting
        - ``queued-bytes`` (t): their bytes
        - ``dropped`` (t): events lost so far
        - ``lag`` (t): ids between its reader and the newest event of the bus
        - ``principals`` (a(suttt)): the 32 heaviest principals, as ListPrincipals() of the subscription lists them
        - ``more`` (u): only in the last entry, and only if 1 MiB was too small for the list: how many subscriptions are missing. ListSubscriptionsFrom() lists them

        Errors: ``NotAuthorized``, ``Closed``.
    -->
    <method name="ListSubscriptions">
      <arg name="subscriptions" type="aa{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="QList&lt;QVariantMap&gt;"/>
    </method>

    <!--
        ListSubscriptionsFrom:
        @number: The lowest number to list: that of the last entry you have, and one.
        @subscriptions: As in ListSubscriptions(), by number.
        @since: 0.1

        Lists what ListSubscriptions() had no room for.

        Errors: ``NotAuthorized``, ``Closed``.
    -->
    <method name="ListSubscriptionsFrom">
      <arg name="number" type="u" direction="in"/>
      <arg name="subscriptions" type="aa{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="QList&lt;QVariantMap&gt;"/>
    </method>

    <!--
        RegisterHandler:
        @patterns: Patterns of topics, at most 64; an empty list means every event.
        @object_path: Object of the caller that implements org.headway.Headway1.Handler.
        @options: See below.
        @registration: Object path, ``/org/headway/Headway1/handler/`` and a number.
        @since: 0.1

        Registers an object of the caller as a handler. headwayd calls it for each matching event from now on, one event at a time for each principal. In the phase ``pre`` this includes events that already wait and are not being decided yet. The registration, whose path is in @registration, belongs to the calling connection. It ends when that connection leaves the message bus, but for the guards below, or the bus is closed. A connection may have 256 registrations, a bus 1024.

        If several handlers match an event and all have the same priority, they are called at the same time. Otherwise they are a chain: one is called after the other, in the order of priority, name and registration.

        - ``priority`` (u): handlers with a lower number are asked first; default 100
        - ``phase`` (s): ``post`` (default): headwayd calls after it has offered the event to readers. ``pre``: headwayd calls before the event has an id, and the handler may change or deny it; only for who may manage the bus
        - ``on-error`` (s): the verdict for an error or a missed deadline: ``continue`` (default) or ``deny``
        - ``timeout-ms`` (u): deadline of one call in milliseconds, 1 to 60000; default 5000
        - ``name`` (s): 1 to 128 of ``A-Z a-z 0-9 . _ : @ / -``; orders handlers of the same priority. Default: @object_path
        - ``parallel`` (u): calls of this handler that may be in flight, 1 to 32 (default). All handlers of a connection together have 32, those of all connections 96

        A handler that has missed three deadlines in a row is suspended: events pass without it at once, or are denied with ``on-error`` ``deny``. Every 5 s it gets one event for which nobody waits, and an answer brings it back. The log tells both.

        A ``pre`` handler with ``on-error`` ``deny`` whose connection leaves without Unregister() goes on denying what it judged (``Denied``, reason ``handler_gone``). It ends when a ``pre`` handler with the same ``name`` registers; without a ``name``, one of the same principal with the same @patterns. Whoever may close the bus may also call Unregister() of its registration, which stays.

        A connection may owe answers for 32 calls and 256 KiB of events, but always for one event. An event that is due but cannot be handed over is lost when ``timeout-ms`` is over.

        Errors: ``InvalidPattern``, ``InvalidOption``, ``NotAuthorized``, ``QuotaExceeded``, ``Closed``.
    -->
    <method name="RegisterHandler">
      <arg name="patterns" type="as" direction="in"/>
      <arg name="object_path" type="o" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="registration" type="o" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In2" value="QVariantMap"/>
    </method>

    <!--
        ListHandlers:
        @handlers: A dictionary for each.
        @since: 0.1

        Lists the handlers of the bus, in the order of their registration, so that everybody sees whose handler hangs. Each entry of @handlers has these keys; ignore those you do not know.

        - ``number`` (u), ``registration`` (o): its number and its registration, which has the number in its path
        - ``name`` (s): its ``name``, or the object path of the application
        - ``program`` (s): the principal of the connection that registered it
        - ``state`` (s): ``ready``; ``suspended``: it does not answer; ``gone``: its connection has left without Unregister(), and what it judged is denied; ``leaving``: it takes no new events
        - ``phase`` (s), ``on-error`` (s), ``patterns`` (as): as registered
        - ``pending`` (u): events that wait for it
        - ``dropped`` (t): events that it has lost
        - ``more`` (u): only in the last entry, and only if 1 MiB was too small for the list: how many handlers are missing

        Errors: ``Closed``.
    -->
    <method name="ListHandlers">
      <arg name="handlers" type="aa{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="QList&lt;QVariantMap&gt;"/>
    </method>

    <!--
        SetStorage:
        @options: ``storage``, ``keep-bytes`` and ``keep-seconds``, as for CreateBus(). Absent ones stay as they are.
        @since: 0.1

        Changes where a living bus keeps its events, and how many. Ids and epoch go on, and readers notice nothing. The events of the ring, the values and the keys move along; a bus that moves into memory keeps as many events as its ring holds. Publishes wait meanwhile.

        Errors: ``InvalidOption``, ``QuotaExceeded``, ``Busy`` (another change is under way), ``Unavailable`` (the disk fails; nothing has changed), ``Closed``, ``NotAuthorized``.
    -->
    <method name="SetStorage">
      <arg name="options" type="a{sv}" direction="in"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In0" value="QVariantMap"/>
    </method>

    <!--
        SetSnapshot:
        @data: JSON object, at most the limit of one event.
        @since: 0.1

        Sets the one snapshot of the bus, which HTTP readers get with ``snapshot=1``. The members of @data replace or join ``sessionId``, ``currentModelId`` and ``currentApprovalMode`` of the ``session_snapshot`` event. The caller must be allowed to publish.

        Errors: ``InvalidData``, ``TooLarge``, ``Closed``, ``NotAuthorized``, ``NotSupported``.
    -->
    <method name="SetSnapshot">
      <arg name="data" type="s" direction="in"/>
    </method>

    <!--
        OpenGate:
        @gate: Name of a gate, private to the calling connection.
        @since: 0.1

        Opens the gate: the subscriptions that name it admit events from now on. Earlier events do not come after all. Opening an open gate changes nothing.

        Errors: ``InvalidOption`` (no subscription of the caller to this bus has such a gate, or it is retired), ``Closed``.
    -->
    <method name="OpenGate">
      <arg name="gate" type="s" direction="in"/>
    </method>

    <!--
        RetireGate:
        @gate: Name of a gate, private to the calling connection.
        @since: 0.1

        Closes the gate for good: its subscriptions admit no further event. Events that wait can still be read.

        Errors: ``InvalidOption`` (no subscription of the caller to this bus has such a gate), ``Closed``.
    -->
    <method name="RetireGate">
      <arg name="gate" type="s" direction="in"/>
    </method>

    <!--
        SwapGates:
        @retire: Name of the gate to close.
        @open: Name of the gate to open.
        @since: 0.1

        Closes one gate for good and opens another in one step, so that each event passes exactly one of them. If the call is refused, nothing changes.

        Errors: ``InvalidOption`` (the caller has no such gate, @open is retired, or both are the same), ``Closed``.
    -->
    <method name="SwapGates">
      <arg name="retire" type="s" direction="in"/>
      <arg name="open" type="s" direction="in"/>
    </method>

    <!--
        Close:
        @since: 0.1

        Publishes a last event of type ``session_closed``, lets subscribers read the events that wait for them, and ends the bus. Only the user who created the bus, root and the user of headwayd may close it. Publishes fail with ``Closed`` while subscribers read; after that the bus is unknown.

        Errors: ``NotAuthorized``, ``Closed``.
    -->
    <method name="Close"/>

    <!--
        Name:
        @since: 0.1

        Name of the bus.
    -->
    <property name="Name" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Epoch:
        @since: 0.1

        Token of this run of ids, 1 to 64 of ``A-Z a-z 0-9 _ -``. As long as the epoch is the same, an id means the same event.
    -->
    <property name="Epoch" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Storage:
        @since: 0.1

        Where events are kept: ``memory``, ``durable`` for the disk too, or ``cluster`` for PostgreSQL. See CreateBus().
    -->
    <property name="Storage" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        StoreBytes:
        @since: 0.1

        Bytes of envelopes that the bus has on the disk; 0 for a bus in memory. No change signal; ask again.
    -->
    <property name="StoreBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        KeepBytes:
        @since: 0.1

        The option ``keep-bytes``, which counts unless the storage is ``memory``. No change signal; ask again.
    -->
    <property name="KeepBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        KeepSeconds:
        @since: 0.1

        The option ``keep-seconds``; 0: no limit. No change signal; ask again.
    -->
    <property name="KeepSeconds" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        FirstEventTime:
        @since: 0.1

        When the oldest event was published, in microseconds since 1970; 0: there is none. No change signal; ask again.
    -->
    <property name="FirstEventTime" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        StoreState:
        @since: 0.1

        ``ok``, or why the disk takes no events of a ``durable`` bus at the moment: ``disk_full`` or ``io_error``. Publishes wait for 5 s then, and are refused with ``Unavailable``. A ``cluster`` bus has ``cluster_away`` while its database takes no events, and publishes wait for 15 s. No change signal; ask again.
    -->
    <property name="StoreState" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        RingSize:
        @since: 0.1

        Events the ring can hold, 1 to 1000000.
    -->
    <property name="RingSize" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        LastEventId:
        @since: 0.1

        Id of the newest event; 0 if there never was one. No change signal; ask again.
    -->
    <property name="LastEventId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        FirstEventId:
        @since: 0.1

        Id of the oldest event in the ring; 0 if the ring is empty. No change signal; ask again.
    -->
    <property name="FirstEventId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        RingBytes:
        @since: 0.1

        Bytes (event size) in the ring. No change signal; ask again.
    -->
    <property name="RingBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        SubscriberCount:
        @since: 0.1

        Number of subscriptions; handlers do not count. No change signal; ask again.
    -->
    <property name="SubscriberCount" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
