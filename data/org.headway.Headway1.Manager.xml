<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.Manager:
      @short_description: create and find buses
      @since: 0.1

      The root object ``/org/headway/Headway1`` of the service ``org.headway.Headway1`` implements this interface and ``org.freedesktop.DBus.ObjectManager``, whose objects are the buses.

      Names and limits that hold everywhere:

      - bus name: 1 to 255 bytes of ``A-Z a-z 0-9 . _ ~ -``, but not ``.``, ``..`` or ``headway``
      - topic: 1 to 256 bytes of UTF-8, 1 to 20 segments divided by dots, no segment empty, no ``*``, no control characters (U+0000 to 001F, U+007F to 009F); not starting with ``headway.``
      - pattern: a topic in which whole segments may be ``*``. As the last segment, after a dot, ``*`` stands for one or more further segments; anywhere else for exactly one. ``*`` inside of a segment and the segments ``#``, ``>`` and ``**`` are refused, since they would match nothing
      - type: 1 to 128 bytes of ``A-Z a-z 0-9 . _ : / -``. Refused from publishers: the synthetic types ``gap``, ``state_resync_required``, ``replay_complete``, ``slow_client_warning``, ``client_evicted``, ``stream_error``, ``session_snapshot``, ``position``, ``closed``, the type ``session_closed``, ``open`` and ``error``, which an ``EventSource`` raises itself, and all that start with ``headway.``
      - principal: 1 to 128 bytes of ``A-Z a-z 0-9 . _ :`` at sign ``/ -``; the empty string is the system principal. headwayd alone gives names with ``app:`` (Flatpak or snap), ``unit:`` (system unit), ``prog:`` (program or script), ``uid:`` (user) and ``token:`` in front. Metrics know its class: ``system``, ``agent`` for the prefixes ``agent.`` and ``agent:``, or ``user``
      - data: JSON text of RFC 8259, valid UTF-8, no NUL, at most 128 levels deep; CR and LF between tokens become spaces, nothing else is changed
      - cost of an event: bytes of data, topic and meta; at most the setting ``event-max-bytes`` (1 MiB; never over 5 MiB)
      - size of an event: bytes of its JSON envelope

      Errors are called ``org.headway.Headway1.Error.`` and one of ``InvalidName``, ``InvalidTopic``, ``InvalidPattern``, ``InvalidType``, ``InvalidData``, ``InvalidOption``, ``InvalidPrincipal``, ``TooLarge``, ``RateLimited``, ``QuotaExceeded``, ``SubscriberLimit``, ``BusExists``, ``NoSuchBus``, ``Closed``, ``NotOwner``, ``NotAuthorized``, ``NotSupported``, ``Unavailable``, ``Denied``, ``Busy``. A call to a path below ``/org/headway/Headway1/bus`` at which there is no bus is answered with ``NoSuchBus``, but for Subscribe(), which waits for the bus. Calls to a bus that follow CreateBus() or GetBus() on the same connection wait until it is made. The message names the offending value and the limit. A call that is refused changes nothing and uses no event id.

      A connection may leave about 7 MiB of replies unread, less while other connections leave many unread. Beyond that, up to 1024 further calls wait, and are refused with ``QuotaExceeded`` after 20 s. headwayd learns from the statistics of the message bus (``org.freedesktop.DBus.Debug.Stats``) how much was read. If there are none, it sends an ``org.freedesktop.DBus.Peer.Ping`` and waits for the answer; a program without a main loop then gets at most 7 MiB in one connection.

      Options are ``a{sv}``, and all keys are optional. An unknown key, a value of another type and a value out of its range are refused with ``InvalidOption``, which names the key.
  -->
  <interface name="org.headway.Headway1.Manager">
    <!--
        CreateBus:
        @name: Name of the new bus, 1 to 255 bytes of A-Z a-z 0-9 . _ ~ -
        @options: How large the bus may grow; see below.
        @bus: Object path of the bus, ``/org/headway/Headway1/bus/`` and the name, in which every byte outside A-Z a-z 0-9, and a leading digit, is written as ``_`` and two lower-case hexadecimal digits.
        @since: 0.1

        Creates a bus, owned by the user of the caller, and returns its object path in @bus. The default of each option is the setting of the same name; only who may manage all buses may raise it.

        - ``ring-size`` (u): events kept for replay, 1 to 1000000; default 65536
        - ``ring-max-bytes`` (t): bytes (event size) kept for replay, 1 to 2^53-1; default 33554432. One event is always kept
        - ``max-subscribers`` (u): subscriptions at a time, from 1; default 64. Handlers do not count
        - ``max-queued-bytes`` (t): bytes (event size) that may wait in one ``stream`` subscription with ``max-queued``, 1 to 2^53-1; default 2097152
        - ``channel-capacity`` (u): events a ``broadcast`` subscription may fall behind, 1 to 1000000; default 1024
        - ``replay-budget-bytes`` (t): bytes (event size) of one replay, 0 to 2^53-1; 0, the default, is no budget
        - ``storage`` (s): ``memory``, the default, ``durable``, or ``cluster``. A ``cluster`` bus is a durable one that several machines share in PostgreSQL; it is ``NotSupported`` without the setting ``cluster``. A publish to a ``durable`` bus is answered, and readers see its events, once they are on the disk. No crash and no power cut takes them back: ids and epoch go on
        - ``keep-bytes`` (t): bytes (event size) that a ``durable`` bus keeps on the disk, 1 MiB to 1 TiB; default 33554432. All durable buses together may promise three quarters of the setting ``store-max-bytes``. Not with ``memory``, whose bound is the ring
        - ``keep-seconds`` (t): readers get no event that is older, with every kind of storage; the values of topics stay. 0, the default, is no limit

        If an earlier bus had the same name, the ids go on where its ids ended, under a new epoch. While readers of a closed bus still take its last events, the call waits, for at most ``drain-window-ms`` and a second.

        Errors: ``InvalidName``, ``InvalidOption``, ``BusExists``, ``QuotaExceeded`` (there are ``max-buses`` buses), ``NotAuthorized``, ``Unavailable`` (no block of event ids could be stored).
    -->
    <method name="CreateBus">
      <arg name="name" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="bus" type="o" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        GetBus:
        @name: Name of a bus.
        @bus: Object path of the bus, as of CreateBus().
        @since: 0.1

        Returns the bus of that name in @bus. A missing bus is created with the default options, unless the setting ``auto-create-buses`` is off.

        Errors: ``InvalidName``, ``NoSuchBus`` (only if ``auto-create-buses`` is off), ``QuotaExceeded``, ``NotAuthorized``, ``Closed`` (the same, while an old bus of that name drains), ``Unavailable``.
    -->
    <method name="GetBus">
      <arg name="name" type="s" direction="in"/>
      <arg name="bus" type="o" direction="out"/>
    </method>

    <!--
        Backup:
        @file: A regular file, open for writing.
        @since: 0.1

        Copies all ``durable`` buses with their events into @file, and returns when the copy is on the disk. Publishers and readers go on meanwhile. Only root and headwayd's own user may do this.

        Errors: ``NotAuthorized``, ``InvalidOption`` (no regular file), ``Busy`` (another backup is being made), ``Unavailable`` (the disk refuses).
    -->
    <method name="Backup">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="file" type="h" direction="in"/>
    </method>

    <!--
        ListMetrics:
        @metrics: Name, labels and value of each metric.
        @since: 0.1

        Returns each counter and gauge of ``GET /metrics``. An entry of @metrics is the name of a metric, its labels with their values, and its value. Counters end in ``_total``; units are in the names.

        Errors: ``NotSupported`` if this headwayd keeps no metrics.
    -->
    <method name="ListMetrics">
      <arg name="metrics" type="a(sa{ss}d)" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayMetrics"/>
    </method>

    <!--
        Explain:
        @who: Names such as ``uid:1000 group:audio``, with blanks between; the empty string is the caller.
        @verb: ``publish``, ``subscribe`` or ``manage``.
        @bus: Name of a bus, which need not exist.
        @topic: A topic or a pattern; the empty string asks for every topic.
        @allowed: Whether the rules allow it.
        @text: The decision and the rules behind it, in words.
        @since: 0.1

        Says who may do what, and why. With @verb, @bus and @topic empty, @text lists all that is allowed to @who. Only root and the user of headwayd may ask about others.

        Errors: ``NotAuthorized``, ``InvalidOption``, ``InvalidName``, ``InvalidPattern``.
    -->
    <method name="Explain">
      <arg name="who" type="s" direction="in"/>
      <arg name="verb" type="s" direction="in"/>
      <arg name="bus" type="s" direction="in"/>
      <arg name="topic" type="s" direction="in"/>
      <arg name="allowed" type="b" direction="out"/>
      <arg name="text" type="s" direction="out"/>
    </method>

    <!--
        CreateToken:
        @name: 1 to 64 of ``A-Z a-z 0-9 . _ -``. The bearer of the token is ``token:`` and this name.
        @rights: ``VERBS BUS [TOPIC …]`` as in a rule, such as ``subscribe plant sensor.*``; at most 1024 bytes.
        @expires: A number with ``s``, ``m``, ``h`` or ``d``, such as ``90d``. The empty string: never.
        @token: For ``Authorization: Bearer``. headwayd keeps only its digest, and cannot tell it again.
        @since: 0.1

        Makes a token for HTTP clients, and answers when it is on the disk. The caller needs the right to manage the bus. The token never may more than the caller, also after a change of rules.

        Errors: ``InvalidName``, ``InvalidOption``, ``InvalidPattern``, ``NotAuthorized``, ``QuotaExceeded``, ``TooLarge``, ``Unavailable``.
    -->
    <method name="CreateToken">
      <arg name="name" type="s" direction="in"/>
      <arg name="rights" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="token" type="s" direction="out"/>
    </method>

    <!--
        RenewToken:
        @name: A token that ListTokens() shows. The empty string is the token in the file HttpTokenFile.
        @expires: A number with ``s``, ``m``, ``h`` or ``d``, such as ``90d``. The empty string: as long as the old token lasted.
        @token: The new token.
        @since: 0.1

        Replaces a token by a new one with the same rights. The old one ends as by RevokeToken().

        Errors: ``InvalidName``, ``InvalidOption``, ``NotAuthorized``, ``Busy``, ``Unavailable``.
    -->
    <method name="RenewToken">
      <arg name="name" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="token" type="s" direction="out"/>
    </method>

    <!--
        RevokeToken:
        @name: A token that ListTokens() shows.
        @since: 0.1

        Ends a token and its tickets. Their streams end with ``closed``, reason ``access``.

        Errors: ``InvalidName``, ``Busy``, ``Unavailable``.
    -->
    <method name="RevokeToken">
      <arg name="name" type="s" direction="in"/>
    </method>

    <!--
        ListTokens:
        @tokens: Name, rights, maker, and the expiry in microseconds since 1970 or 0; sorted by name.
        @since: 0.1

        Lists the tokens that the caller has made; for root and the user of headwayd all. Expired tokens stay until they are renewed or revoked.
    -->
    <method name="ListTokens">
      <arg name="tokens" type="a(sssx)" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayTokens"/>
    </method>

    <!--
        CreateTicket:
        @bus: Name of a bus, which need not exist.
        @topics: Patterns; none: all that the caller may read.
        @origin: Origin of the web page, such as ``https://example.org``.
        @expires: A number with ``s``, ``m``, ``h`` or ``d``, such as ``90d``. The empty string: 12 hours.
        @ticket: For ``?ticket=`` in the URL of a stream.
        @since: 0.1

        Makes a ticket, with which the pages of one origin may read one bus. The ticket ends early when the token in HttpTokenFile is renewed.

        Errors: ``InvalidName``, ``InvalidOption``, ``InvalidPattern``, ``NotAuthorized``, ``TooLarge``.
    -->
    <method name="CreateTicket">
      <arg name="bus" type="s" direction="in"/>
      <arg name="topics" type="as" direction="in"/>
      <arg name="origin" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="ticket" type="s" direction="out"/>
    </method>

    <!--
        OpenPage:
        @link: A URL on loopback, which works once, within 60 seconds.
        @since: 0.1

        Makes a link to the live page, which may do all that the caller may. Without a TCP address on loopback, headwayd listens at a free port there from now on.
        The caller needs the right to subscribe to the bus ``headway``.

        Errors: ``NotAuthorized``, ``NotSupported`` (headwayd runs without HTTP, or has no TCP address and asks for no token), ``Unavailable``.
    -->
    <method name="OpenPage">
      <arg name="link" type="s" direction="out"/>
    </method>

    <!--
        Version:
        @since: 0.1

        Version of headwayd, such as ``0.1.0``.
    -->
    <property name="Version" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Capabilities:
        @since: 0.1

        The features of this headwayd, as in ``GET /capabilities``, such as ``session_events``, ``topic_filter``, ``publish_ndjson``. Members that need a missing feature answer ``NotSupported``.
    -->
    <property name="Capabilities" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        HttpUris:
        @since: 0.1

        The addresses at which headwayd listens for HTTP: ``http://ADDRESS:PORT`` for TCP, ``unix:`` and the path for a Unix socket. Empty without HTTP. No change signal; ask again.
    -->
    <property name="HttpUris" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        HttpTokenFile:
        @since: 0.1

        Path of the file with the token that TCP clients send (``Authorization: Bearer``); mode 0600. The empty string if no token is needed.
    -->
    <property name="HttpTokenFile" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
  </interface>
</node>
