<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<!-- The promised signatures; see interfaces.py. -->
<node>
  <interface name="org.headway.Headway1.Manager">
    <method name="CreateBus">
      <arg name="name" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="bus" type="o" direction="out"/>
    </method>
    <method name="GetBus">
      <arg name="name" type="s" direction="in"/>
      <arg name="bus" type="o" direction="out"/>
    </method>
    <method name="ListBuses">
      <arg name="after" type="s" direction="in"/>
      <arg name="buses" type="aa{sv}" direction="out"/>
      <arg name="next" type="s" direction="out"/>
    </method>
    <method name="RemoveGuard">
      <arg name="bus" type="s" direction="in"/>
      <arg name="name" type="s" direction="in"/>
    </method>
    <method name="ListAwaitingGuards">
      <arg name="guards" type="aa{sv}" direction="out"/>
    </method>
    <method name="Backup">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="file" type="h" direction="in"/>
    </method>
    <method name="ListMetrics">
      <arg name="metrics" type="a(sa{ss}d)" direction="out"/>
    </method>
    <method name="GetMetrics">
      <arg name="text" type="s" direction="out"/>
    </method>
    <method name="Explain">
      <arg name="who" type="s" direction="in"/>
      <arg name="verb" type="s" direction="in"/>
      <arg name="bus" type="s" direction="in"/>
      <arg name="topic" type="s" direction="in"/>
      <arg name="allowed" type="b" direction="out"/>
      <arg name="text" type="s" direction="out"/>
    </method>
    <method name="CreateToken">
      <arg name="name" type="s" direction="in"/>
      <arg name="rights" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="token" type="s" direction="out"/>
    </method>
    <method name="RenewToken">
      <arg name="name" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="token" type="s" direction="out"/>
    </method>
    <method name="RevokeToken">
      <arg name="name" type="s" direction="in"/>
    </method>
    <method name="CountScheduled">
      <arg name="name" type="s" direction="in"/>
      <arg name="count" type="u" direction="out"/>
    </method>
    <method name="ListTokens">
      <arg name="tokens" type="a(sssx)" direction="out"/>
    </method>
    <method name="CreateTicket">
      <arg name="bus" type="s" direction="in"/>
      <arg name="topics" type="as" direction="in"/>
      <arg name="origin" type="s" direction="in"/>
      <arg name="expires" type="s" direction="in"/>
      <arg name="ticket" type="s" direction="out"/>
    </method>
    <method name="OpenPage">
      <arg name="link" type="s" direction="out"/>
    </method>
    <property name="Version" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Capabilities" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="HttpUris" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="HttpTokenFile" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <method name="Publish">
      <arg name="bus" type="s" direction="in"/>
      <arg name="topic" type="s" direction="in"/>
      <arg name="text" type="s" direction="in"/>
      <arg name="id" type="t" direction="out"/>
    </method>
  </interface>
  <interface name="org.headway.Headway1.Bus">
    <method name="Publish">
      <arg name="topic" type="s" direction="in"/>
      <arg name="data" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="id" type="t" direction="out"/>
      <arg name="outcome" type="a{sv}" direction="out"/>
    </method>
    <method name="PublishMany">
      <arg name="events" type="a(ssa{sv})" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="first_id" type="t" direction="out"/>
      <arg name="count" type="u" direction="out"/>
      <arg name="outcome" type="a{sv}" direction="out"/>
    </method>
    <method name="OpenPublisher">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="format" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="publisher" type="h" direction="out"/>
    </method>
    <method name="Subscribe">
      <arg name="patterns" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="subscription" type="o" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="Fetch">
      <arg name="after_id" type="t" direction="in"/>
      <arg name="max_events" type="u" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
    </method>
    <method name="ListSubscriptions">
      <arg name="subscriptions" type="aa{sv}" direction="out"/>
    </method>
    <method name="ListSubscriptionsFrom">
      <arg name="number" type="u" direction="in"/>
      <arg name="subscriptions" type="aa{sv}" direction="out"/>
    </method>
    <method name="RegisterHandler">
      <arg name="patterns" type="as" direction="in"/>
      <arg name="object_path" type="o" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="registration" type="o" direction="out"/>
    </method>
    <method name="ListHandlers">
      <arg name="handlers" type="aa{sv}" direction="out"/>
    </method>
    <method name="SetStorage">
      <arg name="options" type="a{sv}" direction="in"/>
    </method>
    <method name="SetSnapshot">
      <arg name="data" type="s" direction="in"/>
    </method>
    <method name="OpenGate">
      <arg name="gate" type="s" direction="in"/>
    </method>
    <method name="RetireGate">
      <arg name="gate" type="s" direction="in"/>
    </method>
    <method name="SwapGates">
      <arg name="retire" type="s" direction="in"/>
      <arg name="open" type="s" direction="in"/>
    </method>
    <method name="Close"/>
    <property name="Name" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Epoch" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Storage" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="StoreBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="KeepBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="KeepSeconds" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="ExpireSeconds" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="FirstEventTime" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Leader" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="InboxWaiting" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="InboxRefused" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="DroppedEarly" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="StoreMaxBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="HistoryMaxBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="HeldEvents" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="HeldBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="BacklogBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="LargestBacklogBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Conflict" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="StoreState" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="RingSize" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="RingMaxBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="RingEviction" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="MaxSubscribers" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="MaxQueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="ChannelCapacity" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="ReplayBudgetBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="LastEventId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="FirstEventId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="RingBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="ReserveBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="SubscriberCount" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Closed" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <method name="ListScheduled">
      <arg name="after" type="s" direction="in"/>
      <arg name="max_events" type="u" direction="in"/>
      <arg name="events" type="a(ts(tsssxsa{sv}))" direction="out"/>
      <arg name="next" type="s" direction="out"/>
    </method>
    <method name="FindScheduled">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="events" type="a(ts(tsssxsa{sv})stt)" direction="out"/>
      <arg name="next" type="s" direction="out"/>
    </method>
    <method name="DescribeScheduled">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="events" type="aa{sv}" direction="out"/>
      <arg name="next" type="s" direction="out"/>
    </method>
    <method name="CancelScheduled">
      <arg name="key" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="u" direction="out"/>
    </method>
    <method name="AdvanceScheduled">
      <arg name="key" type="s" direction="in"/>
      <arg name="count" type="t" direction="out"/>
    </method>
    <method name="RunScheduled">
      <arg name="key" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="id" type="t" direction="out"/>
    </method>
    <method name="ListJobs">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="jobs" type="aa{sv}" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="CancelJobs">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
    </method>
    <method name="RetryJobs">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
    </method>
    <method name="Purge">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="freed" type="a{sv}" direction="out"/>
    </method>
    <method name="CreateGroup">
      <arg name="name" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="group" type="o" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="JoinGroup">
      <arg name="name" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="group" type="o" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="ListGroups">
      <arg name="groups" type="aa{sv}" direction="out"/>
    </method>
    <property name="WhenFull" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <method name="Monitor">
      <arg name="listener" type="s" direction="in"/>
    </method>
    <signal name="Published">
      <arg name="id" type="t"/>
      <arg name="topic" type="s"/>
      <arg name="principal" type="s"/>
      <arg name="data" type="s"/>
      <arg name="skipped" type="t"/>
    </signal>
  </interface>
  <interface name="org.headway.Headway1.Subscription">
    <method name="Receive">
      <arg name="max_events" type="u" direction="in"/>
      <arg name="timeout_ms" type="i" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
    </method>
    <method name="Drain">
      <arg name="budget_bytes" type="t" direction="in"/>
      <arg name="events" type="a(tsssxsa{sv})" direction="out"/>
    </method>
    <method name="OpenStream">
      <annotation name="org.gtk.GDBus.C.UnixFD" value="true"/>
      <arg name="format" type="s" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="stream" type="h" direction="out"/>
    </method>
    <method name="StartSignals">
      <arg name="window" type="u" direction="in"/>
    </method>
    <method name="StopSignals"/>
    <method name="Acknowledge">
      <arg name="sequence" type="t" direction="in"/>
    </method>
    <method name="DrainLagged">
      <arg name="lagged" type="t" direction="out"/>
    </method>
    <method name="ListPrincipals">
      <arg name="principals" type="a(suttt)" direction="out"/>
    </method>
    <method name="Close"/>
    <signal name="Event">
      <arg name="sequence" type="t"/>
      <arg name="event" type="(tsssxsa{sv})"/>
    </signal>
    <property name="Bus" type="o" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Patterns" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Mode" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="State" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Queued" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="QueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Dropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="ActivePrincipals" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Owner" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Sink" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Lag" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Fair" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
  </interface>
  <interface name="org.headway.Headway1.HandlerRegistration">
    <method name="Unregister"/>
    <signal name="Lost">
      <arg name="count" type="t"/>
    </signal>
    <property name="Patterns" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Priority" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Phase" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Pending" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Handled" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Dropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="ActivePrincipals" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
  <interface name="org.headway.Headway1.Handler">
    <method name="HandleEvent">
      <arg name="event" type="(tsssxsa{sv})" direction="in"/>
      <arg name="context" type="a{sv}" direction="in"/>
      <arg name="verdict" type="s" direction="out"/>
      <arg name="data" type="s" direction="out"/>
      <arg name="details" type="a{sv}" direction="out"/>
    </method>
  </interface>
  <interface name="org.headway.Headway1.Group">
    <method name="Take">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="jobs" type="a(su(tsssxsa{sv}))" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="CancelTake"/>
    <method name="Ack">
      <arg name="receipts" type="as" direction="in"/>
    </method>
    <method name="AckWithResults">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
    </method>
    <method name="Heartbeat">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="expired" type="as" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
    </method>
    <method name="Nack">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
    </method>
    <method name="Extend">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="expired" type="as" direction="out"/>
    </method>
    <method name="ListFailed">
      <arg name="after_id" type="t" direction="in"/>
      <arg name="max_jobs" type="u" direction="in"/>
      <arg name="jobs" type="a(usx(tsssxsa{sv}))" direction="out"/>
    </method>
    <method name="RetryFailed">
      <arg name="ids" type="at" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
    </method>
    <method name="DiscardFailed">
      <arg name="ids" type="at" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
    </method>
    <method name="Delete"/>
    <property name="Name" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Topics" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Types" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="From" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="By" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Ordered" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Attempts" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="RetryMs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Paused" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="MaxRunning" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="MaxRunningPerQueue" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Rate" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="TimeoutMs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="Workers" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Blocked" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="NewestOnly" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="LaneDepth" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="ReportTo" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="ReportsWaiting" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="ReportsDropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="SharedQueues" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="BacklogBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="SpareJobs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Cancelled" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Postponed" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Discarded" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Waiting" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="InFlight" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Retrying" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Done" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Failed" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Lost" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="LostUnknown" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <property name="OldestWaitingMs" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
  <interface name="org.headway.Headway1.PrincipalQueue">
    <property name="Principal" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <property name="Queued" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="QueuedBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="Lost" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <property name="OldestId" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
