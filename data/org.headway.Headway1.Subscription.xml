<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.Subscription:
      @short_description: read the events of one subscription
      @since: 0.1

      The object belongs to the connection that called Subscribe() of org.headway.Headway1.Bus. Other connections get ``NotOwner`` from every member, reads of properties included, and an empty dictionary from GetAll.

      A subscription has one reader at a time, in one of the ways below; a second one gets ``Busy``. Synthetic events, whose id is 0, stand among the others. Each has a ``resume-id`` in @extra, from which to go on after a break:

      - ``gap``: events are missing here. ``firstId``, ``lastId``; ``count`` where it is known, with ``filtered`` at most so many; ``reason``: ``ring`` (the bus no longer keeps them), ``retention`` (they are beyond ``keep-bytes`` or ``keep-seconds``), ``restart`` (the bus began anew; some ids in between may never have had an event), ``unknown_position`` (without ids: the position of the reader is of another run of the bus, or of none; all that is kept follows), ``damaged`` (the disk no longer gives them back), ``lagged`` (mode ``broadcast``), and with ``principal`` and ``bytes`` those of mode ``routed``: ``budget``, ``count_cap``, ``oversize``
      - ``replay_complete``: all events from here on are new; ``replayedCount``, ``lastReplayedEventId``
      - ``position``: a quarter of the ring has passed since your last event
      - ``closed``: the last word; ``reason``: ``bus`` (it is closed), ``stop`` (headwayd stops), ``dead`` (you took nothing for too long), ``access`` (your right has ended)

      With ``max-queued`` these come instead, without ``resume-id``:

      - ``state_resync_required``: some events that you asked for are gone; ``reason``, ``lastDeliveredId``, ``earliestAvailableId``
      - ``replay_complete``, as above
      - ``slow_client_warning``: your queue is three quarters full; ``queueSize``, ``maxQueued``, ``queuedBytes``, ``maxQueuedBytes``, ``lastEventId``, ``threshold``
      - ``client_evicted``: the last event of a subscription that took nothing for too long, or whose queue was full; ``reason``, ``droppedAfter``, ``lastDeliveredId``

      A subscription ends if events wait in it and nobody takes one for ``writer-idle-timeout-ms``, 60 s by default.

      After the end of a subscription its events can still be read. Then it answers ``Closed`` and its object goes, at the latest 60 s after the end.

      An event on the bus has the signature ``(tsssxsa{sv})``:

      - ``t`` id: 1 to 2^53-1, rising on its bus; 0 for a synthetic event
      - ``s`` topic: dotted topic; the empty string for a synthetic event
      - ``s`` type: event type, as on the ``event:`` line of a stream
      - ``s`` principal: the principal of the publish; the empty string is the system principal
      - ``x`` timestamp: publish time by headwayd's clock, microseconds since 1970-01-01 UTC
      - ``s`` data: payload, JSON text (UTF-8), as it was published; of a synthetic event the ``data`` of its envelope
      - ``a{sv}`` extra: ``client`` (s), ``meta`` (s, JSON object), ``resume-id`` (t, in routed mode and of synthetic events: the id to resume from); ignore keys you do not know
  -->
  <interface name="org.headway.Headway1.Subscription">
    <!--
        Receive:
        @max_events: The most events to return, from 1; a number over 1024 counts as 1024.
        @timeout_ms: How long to wait for the first, in milliseconds; 0: not at all; -1, and more than 20000: 20 s.
        @events: The events in order; empty if nothing came in time.
        @since: 0.1

        Waits for events and returns them in @events: at most 1024 and 1 MiB, but at least one if there is any. Synthetic events count. While the connection leaves too many replies unread, its events stay in the subscription. If you give up a pending call, its events may be lost to you: subscribe again with ``last-event-id``.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and is read out), ``InvalidOption`` (@max_events is 0), ``QuotaExceeded`` (64 calls of the connection are waiting, or it does not read its replies).
    -->
    <method name="Receive">
      <arg name="max_events" type="u" direction="in"/>
      <arg name="timeout_ms" type="i" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayEvents"/>
    </method>

    <!--
        Drain:
        @budget_bytes: Bytes (cost) to return at most; 0 returns and changes nothing.
        @events: The events in order; empty if none waits.
        @since: 0.1

        Returns in @events the waiting events that fit the budget: at least one if there is any, and at most 1024 events and 1 MiB. The call does not wait. A gap costs nothing.

        Errors: ``NotOwner``, ``Busy``, ``Closed``, ``QuotaExceeded`` (the connection does not read its replies).
    -->
    <method name="Drain">
      <arg name="budget_bytes" type="t" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayEvents"/>
    </method>

    <!--
        OpenStream:
        @format: ``sse`` or ``ndjson``.
        @options: An empty dictionary; no keys are defined.
        @stream: One end of a socket pair.
        @since: 0.1

        Returns in @stream one end of a stream socket pair to which headwayd writes from now on: with ``sse`` the body of an HTTP stream under ``/bus/``, heartbeats included; with ``ndjson`` the JSON envelope of each event and a line feed, synthetic events too. A full socket holds headwayd up, and events wait in the subscription. The stream ends between events. headwayd ignores what you write. Close the socket to end the subscription. If the subscription ends first, headwayd goes on writing for ``drain-window-ms`` and finishes the event that it has begun by then. Then it closes the socket, and the object goes.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and is read out), ``InvalidOption`` (@format, @options), ``NotSupported`` (headwayd cannot pass descriptors over this message bus), ``Unavailable`` (headwayd is stopping or has no descriptor left).
    -->
    <method name="OpenStream">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="format" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="stream" type="h" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        StartSignals:
        @window: Signals that may be unacknowledged, 1 to 1024; with the option ``fair`` 1 to 16.
        @since: 0.1

        Sends each event as a signal #org.headway.Headway1.Subscription::Event to the owner alone, beginning with those that wait. At most @window signals and 256 KiB are unacknowledged, but always one. Further events wait in the subscription, under the bounds of its mode.

        When the subscription ends, its events are still sent within the window; the last one is ``client_evicted`` or ``session_closed``. The object goes once the last signal is acknowledged, or 60 s after the end.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and is read out), ``InvalidOption`` (@window), ``Unavailable`` (headwayd is stopping).
    -->
    <method name="StartSignals">
      <arg name="window" type="u" direction="in"/>
    </method>

    <!--
        StopSignals:
        @since: 0.1

        Ends the signals, so that another way of reading may follow. Unacknowledged events count as delivered. Without signals the call does nothing.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="StopSignals"/>

    <!--
        Acknowledge:
        @sequence: Acknowledges all signals up to this one.
        @since: 0.1

        Makes room for more signals. An older @sequence changes nothing.

        Errors: ``NotOwner``, ``Closed``, ``InvalidOption`` (beyond the last that was sent).
    -->
    <method name="Acknowledge">
      <arg name="sequence" type="t" direction="in"/>
    </method>

    <!--
        DrainLagged:
        @lagged: Events lost.
        @since: 0.1

        Returns in @lagged how many events this subscription has lost since the last call, by lag or eviction.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="DrainLagged">
      <arg name="lagged" type="t" direction="out"/>
    </method>

    <!--
        ListPrincipals:
        @principals: For each principal: its name, events queued, bytes queued, events lost and not yet told, id of the oldest event queued.
        @since: 0.1

        Lists the principals whose events wait in a ``routed`` subscription, the heaviest first, at most 1000. In other modes @principals is empty.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="ListPrincipals">
      <arg name="principals" type="a(suttt)" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayPrincipals"/>
    </method>

    <!--
        Close:
        @since: 0.1

        Ends the subscription and drops its events, except those that OpenStream() still has to write. The object goes.

        Errors: ``NotOwner``.
    -->
    <method name="Close"/>

    <!--
        Event:
        @sequence: Number for Acknowledge(). It counts from 1 for each subscription, and goes on over StopSignals() and StartSignals().
        @event: The event.
        @since: 0.1

        One event, sent to the owner alone after StartSignals(). The owner needs no match rule.
    -->
    <signal name="Event">
      <arg name="sequence" type="t"/>
      <arg name="event" type="(tsssxsa{sv})"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="HeadwayEvent"/>
    </signal>

    <!--
        Bus:
        @since: 0.1

        Object path of the bus. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="Bus" type="o" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Patterns:
        @since: 0.1

        The patterns; an empty list matches every event. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="Patterns" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Mode:
        @since: 0.1

        ``stream``, ``routed`` or ``broadcast``. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="Mode" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        State:
        @since: 0.1

        ``replaying``, ``live``, ``evicted`` (it took nothing for too long, or its queue was full) or ``ended`` (the bus was closed). No change signal. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="State" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Queued:
        @since: 0.1

        Events that wait: the live ones, in ``routed`` mode those of all principals. No change signal. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="Queued" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        QueuedBytes:
        @since: 0.1

        Bytes that wait: event size; cost in ``routed`` mode. No change signal. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="QueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Dropped:
        @since: 0.1

        Events lost so far. No change signal. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="Dropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        ActivePrincipals:
        @since: 0.1

        Queues with events in them, in ``routed`` mode; else 0. Each principal has a queue of its own; beyond the setting ``route-principals`` they share one. No change signal. Only the owner reads it; others get ``NotOwner``.
    -->
    <property name="ActivePrincipals" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
