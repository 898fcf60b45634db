<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.HandlerRegistration:
      @short_description: one registered handler
      @since: 0.1

      The object belongs to the connection that called RegisterHandler() of org.headway.Headway1.Bus; others get ``NotOwner``. When that has left, and the handler goes on denying, the object is for whoever may close the bus.

      headwayd ends the handler when its owner loses the right to it, or holds too much memory. The owner alone then gets ``InterfacesRemoved`` of the object manager, with the path of this object.
  -->
  <interface name="org.headway.Headway1.HandlerRegistration">
    <!--
        Unregister:
        @since: 0.1

        Ends the registration. The handler gets no later events, but is still called for those that wait. The call returns when the last of them is handled or its deadline is over. Then the object goes.

        A second call meanwhile returns together with the first.

        Errors: ``NotOwner``, ``NotAuthorized``, ``QuotaExceeded`` (too many calls of the connection wait).
    -->
    <method name="Unregister"/>

    <!--
        Patterns:
        @since: 0.1

        The patterns; an empty list matches every event.
    -->
    <property name="Patterns" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Priority:
        @since: 0.1

        Handlers with a lower number are asked first.
    -->
    <property name="Priority" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Phase:
        @since: 0.1

        ``pre`` or ``post``.
    -->
    <property name="Phase" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Pending:
        @since: 0.1

        Events that wait for the handler. In the phase ``pre``, events behind one that is being decided do not count yet. No change signal.
    -->
    <property name="Pending" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Handled:
        @since: 0.1

        Events that the handler is done with, whatever the verdict. No change signal.
    -->
    <property name="Handled" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Dropped:
        @since: 0.1

        Events lost because a queue was full or the handler could not be called in time. The next call tells it. No change signal.
    -->
    <property name="Dropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        ActivePrincipals:
        @since: 0.1

        Principals whose events wait or are being handled. No change signal.
    -->
    <property name="ActivePrincipals" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
