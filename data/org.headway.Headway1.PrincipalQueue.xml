<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.PrincipalQueue:
      @short_description: the events of one principal that wait for a subscriber
      @since: 0.6

      A fair or routed subscription has such an object at ``principal/NAME`` below its own path, while that principal has waiting events or unreported losses. The name is escaped like that of a bus, and is ``_`` for the system principal. Introspection lists the at most 1000 principals of ListPrincipals() of org.headway.Headway1.Subscription.

      The object exists only for the owner of the subscription, and for callers with the permission ``manage`` on its bus.
  -->
  <interface name="org.headway.Headway1.PrincipalQueue">

    <!--
        Principal:
        @since: 0.6

        The name of the principal; empty for the system principal.
    -->
    <property name="Principal" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Queued:
        @since: 0.6

        The number of its waiting events. Changes are not signaled.
    -->
    <property name="Queued" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        QueuedBytes:
        @since: 0.6

        The cost of those that are in the buffer. A fair subscription reads the others from the bus. Changes are not signaled.
    -->
    <property name="QueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Lost:
        @since: 0.6

        The number of its lost events that no gap has reported yet. Changes are not signaled.
    -->
    <property name="Lost" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        OldestId:
        @since: 0.6

        The id of its oldest waiting event, or 0 if none waits. Changes are not signaled.
    -->
    <property name="OldestId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
