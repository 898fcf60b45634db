<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.Subscription:
      @short_description: read the events of one subscription
      @since: 0.1

      This object belongs to the connection that called Subscribe() of org.headway.Headway1.Bus. A caller with the permission ``manage`` on the bus can read its properties and call ListPrincipals(). Apart from that, other connections get ``NotOwner`` from every method and property, and an empty dictionary from GetAll. A subscription over HTTP is such an object too, which exists only for callers with that permission.

      A subscription can be read in one of the ways below at a time; a second attempt fails with ``Busy``. Notices, whose id is 0, are delivered among the events. Their @extra has a ``resume-id``, from which to resume after an interruption.

      - ``gap``: events are missing here. Its data has ``firstId`` and ``lastId``, ``count`` if it is known (an upper bound if ``filtered`` is set), and a ``reason``: ``ring`` (the bus no longer has them), ``retention`` (removed by ``keep-bytes`` or ``keep-seconds``), ``restart`` (the bus started a new epoch; some ids in the range may never have been used), ``unknown_position`` (no ids: the position is not from this epoch, and the replay starts at the oldest stored event), ``damaged`` (they cannot be read from disk), ``budget`` (the replay exceeded ``replay-budget-bytes``) or ``lagged`` (in ``broadcast`` mode). In ``routed`` mode the reasons ``budget``, ``count_cap`` and ``oversize`` come with ``principal`` and ``bytes``. For a subscription with ``values``, a gap has ``valuesReset`` and no ``resume-id``, and all current retained values are sent again; a topic that is missing from them has been removed
      - ``replay_complete``: all further events are live. Its data has ``replayedCount`` and ``lastReplayedEventId``, and ``truncated`` if the replay started at the oldest stored event and the bus once had earlier ones
      - ``position``: a quarter of the ring has passed since the last matching event. With ``valuesComplete``, it instead marks the end of the retained values that follow a gap
      - ``closed``: the final notice. Its ``reason`` is ``end`` (the replay is complete and ``follow`` is false), ``bus`` (the bus was closed), ``stop`` (headwayd is stopping), ``dead`` (the subscriber read nothing for too long), ``access`` (it lost its permission) or ``limit`` (its buffer was dropped to free memory)

      A subscription with ``max-queued`` gets these instead, without ``resume-id``:

      - ``state_resync_required``: some of the requested events are no longer stored; ``reason``, ``lastDeliveredId``, ``earliestAvailableId``
      - ``replay_complete``, as above
      - ``slow_client_warning``: the buffer is three quarters full; ``queueSize``, ``maxQueued``, ``queuedBytes``, ``maxQueuedBytes``, ``lastEventId``, ``threshold``
      - ``client_evicted``: the final notice if the buffer was full or the subscriber read nothing for too long; ``reason``, ``droppedAfter``, ``lastDeliveredId``

      A subscription ends if events are waiting and none is read for ``writer-idle-timeout-ms`` (default 60 s).

      The remaining events of a subscription that has ended can still be read. After that, or at most 60 s after the end, calls fail with ``Closed`` and the object is removed.

      Events have the signature ``(tsssxsa{sv})``:

      - ``t`` id: 1 to 2^53-1, increasing within a bus; 0 for a notice
      - ``s`` topic: the dotted topic; empty for a notice
      - ``s`` type: the event type, as in the member ``type`` of its envelope
      - ``s`` principal: who the event was published for; empty for the system principal
      - ``x`` timestamp: when headwayd accepted the event, in microseconds since 1970-01-01 UTC
      - ``s`` data: the payload as it was published, JSON text in UTF-8; for a notice, the ``data`` member of its envelope
      - ``a{sv}`` extra: ``client`` (s), ``meta`` (s, a JSON object), ``retain`` (b, if it was published as a retained value) and ``resume-id`` (t, the id to resume from, in routed mode and for notices). Ignore unknown keys
  -->
  <interface name="org.headway.Headway1.Subscription">
    <!--
        Receive:
        @max_events: The maximum number of events, at least 1. Values above 1024 are treated as 1024.
        @timeout_ms: How long to wait for the first event, in milliseconds. 0 does not wait; -1 and values above 20000 wait for 20 s.
        @events: The events in order; empty if none arrived in time.
        @since: 0.1

        Waits for events and returns at most 1024 events and 1 MiB, and at least one event if there is any. Notices count toward the limit. While the connection has too many unread replies, events stay in the subscription. If you abandon a pending call, you may miss the events in its reply; subscribe again with ``last-event-id``.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and has no events left), ``InvalidOption`` (@max_events is 0), ``QuotaExceeded`` (64 calls of this connection are already waiting, or it does not read its replies).
    -->
    <method name="Receive">
      <arg name="max_events" type="u" direction="in"/>
      <arg name="timeout_ms" type="i" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayEvents"/>
    </method>

    <!--
        Drain:
        @budget_bytes: The maximum total cost of the events. With 0, nothing is returned or changed.
        @events: The events in order; empty if none is waiting.
        @since: 0.1

        Returns the waiting events that fit into the budget, without waiting for more: at most 1024 events and 1 MiB, and at least one event if there is any. A gap costs nothing.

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

        Returns a stream socket to which headwayd writes all further events. With ``sse`` it carries the body of an HTTP stream under ``/bus/``, including heartbeats. With ``ndjson`` it carries one JSON envelope per line, including notices. While the socket is full, events wait in the subscription. headwayd ignores anything you write. Close the socket to end the subscription.

        If the subscription ends first, headwayd continues to write for ``drain-window-ms``, finishes the event it has started, closes the socket and removes the object.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and has no events left), ``InvalidOption`` (@format, @options), ``NotSupported`` (the message bus cannot pass file descriptors), ``Unavailable`` (headwayd is stopping or out of file descriptors).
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
        @window: The maximum number of unacknowledged signals, 1 to 1024, or 1 to 16 with the ``fair`` option.
        @since: 0.1

        Sends each event, starting with those that are waiting, to the owner as a #org.headway.Headway1.Subscription::Event signal. At most @window signals and 256 KiB can be unacknowledged, and always at least one signal. Further events wait in the subscription, within the limits of its mode.

        When the subscription ends, its remaining events are still sent as the window allows. The last one is ``closed`` or, with ``max-queued``, ``client_evicted`` or ``session_closed``. The object is removed when the last signal is acknowledged, or 60 s after the end. If events are still waiting then, they are dropped, and ``closed`` with the reason ``dead`` is sent even if the window is full.

        Errors: ``NotOwner``, ``Busy``, ``Closed`` (the subscription has ended and has no events left), ``InvalidOption`` (@window), ``Unavailable`` (headwayd is stopping).
    -->
    <method name="StartSignals">
      <arg name="window" type="u" direction="in"/>
    </method>

    <!--
        StopSignals:
        @since: 0.1

        Stops the signals, so that the subscription can be read in another way. Unacknowledged events count as delivered. The call has no effect if signals are not started.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="StopSignals"/>

    <!--
        Acknowledge:
        @sequence: Acknowledges all signals up to and including this one.
        @since: 0.1

        Makes room for more signals. A @sequence that was already acknowledged has no effect.

        Errors: ``NotOwner``, ``Closed``, ``InvalidOption`` (that signal has not been sent yet).
    -->
    <method name="Acknowledge">
      <arg name="sequence" type="t" direction="in"/>
    </method>

    <!--
        DrainLagged:
        @lagged: The number of lost events.
        @since: 0.1

        Returns how many events this subscription has lost through lag or eviction since the previous call.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="DrainLagged">
      <arg name="lagged" type="t" direction="out"/>
    </method>

    <!--
        ListPrincipals:
        @principals: For each principal: its name, queued events, queued bytes, lost events not yet reported, and the id of its oldest queued event.
        @since: 0.1

        Lists up to 1000 principals with waiting events or unreported losses in a fair or ``routed`` subscription, those with the most queued first. In other modes the list is empty.

        Errors: ``NotOwner``, ``Closed``.
    -->
    <method name="ListPrincipals">
      <arg name="principals" type="a(suttt)" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayPrincipals"/>
    </method>

    <!--
        Close:
        @since: 0.1

        Ends the subscription, discards its events except those that OpenStream() still has to write, and removes the object.

        Errors: ``NotOwner``.
    -->
    <method name="Close"/>

    <!--
        Event:
        @sequence: The number to pass to Acknowledge(). It starts at 1 for each subscription, and continues across StopSignals() and StartSignals().
        @event: The event.
        @since: 0.1

        One event, sent only to the owner after StartSignals(). No match rule is needed.
    -->
    <signal name="Event">
      <arg name="sequence" type="t"/>
      <arg name="event" type="(tsssxsa{sv})"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="HeadwayEvent"/>
    </signal>

    <!--
        Bus:
        @since: 0.1

        The object path of the bus.
    -->
    <property name="Bus" type="o" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Patterns:
        @since: 0.1

        The topic patterns. An empty list matches every event.
    -->
    <property name="Patterns" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Mode:
        @since: 0.1

        ``stream``, ``routed`` or ``broadcast``.
    -->
    <property name="Mode" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        State:
        @since: 0.1

        ``replaying``, ``live``, ``evicted`` (the subscriber read nothing for too long, or its buffer was full) or ``ended`` (the bus was closed). ``ended`` is also signaled when the object is gone.
    -->
    <property name="State" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        Queued:
        @since: 0.1

        The number of waiting live events; in ``routed`` mode, of all principals together. It is approximate if a subscription with a filter and without a buffer has lost events. Changes are not signaled.
    -->
    <property name="Queued" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        QueuedBytes:
        @since: 0.1

        The total size of the waiting events, or their cost in ``routed`` mode. Only events in a buffer count, so it is 0 for a subscription that reads them from the bus, as is the default. Changes are not signaled.
    -->
    <property name="QueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Dropped:
        @since: 0.1

        The number of events lost so far. Changes are not signaled.
    -->
    <property name="Dropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        ActivePrincipals:
        @since: 0.1

        The number of non-empty buffers in ``routed`` mode, otherwise 0. Each principal has its own buffer up to the setting ``route-principals``; further principals share one. Changes are not signaled.
    -->
    <property name="ActivePrincipals" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Owner:
        @since: 0.6

        The unique name of its connection, or the principal of an HTTP client.
    -->
    <property name="Owner" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Sink:
        @since: 0.6

        How its events are delivered: ``dbus``, ``stream`` (after OpenStream()), ``sse``, or ``monitor`` for a live page.
    -->
    <property name="Sink" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        Lag:
        @since: 0.6

        The number of ids between the position of the subscriber and the last event of the bus. Changes are not signaled.
    -->
    <property name="Lag" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Fair:
        @since: 0.6

        Whether it has the option ``fair``.
    -->
    <property name="Fair" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
  </interface>
</node>
