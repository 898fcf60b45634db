<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
  "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: LGPL-2.1-or-later -->
<node>
  <!--
      org.headway.Headway1.Group:
      @short_description: take and acknowledge the jobs of a consumer group
      @since: 0.2

      A consumer group is a named set of workers on one bus. headwayd hands each matching event to one worker as a job, and delivers it again until it is acknowledged or has failed permanently. The object path is the path of the bus, followed by ``/group/`` and the name of the group, which is escaped like the name of a bus.

      A job is identified by its receipt, an opaque string. Receipts do not belong to a connection and remain valid when headwayd restarts, so a shell script can take a job with one ``gdbus call`` and acknowledge it with another.

      Taking and settling jobs and reading failed jobs require the ``work`` permission for the topics of the group. The other methods require ``manage``, or ``work`` if the caller created the group on a bus with ``when-full`` set to ``drop``.

      Events have the signature ``(tsssxsa{sv})``, which is described in org.headway.Headway1.Bus. Every method can fail with ``NoSuchBus``, ``NoSuchGroup``, ``NotAuthorized`` and ``Closed``.
  -->
  <interface name="org.headway.Headway1.Group">
    <!--
        Take:
        @options: See below.
        @jobs: The receipt, the attempt number (starting at 1) and the event of each job. Empty if no job became ready in time.
        @info: See below.
        @since: 0.2

        Takes the jobs that are ready, up to ``max`` and 1 MiB, or waits for the first one. If the group does not exist, it is created with the default options, unless ``worker`` is given.

        - ``max`` (u): the maximum number of jobs, 1 to 1024; default 1
        - ``wait-ms`` (u): how long to wait for a job, 0 to 20000 (the default). Even with 0, the call waits for jobs that have to be read from disk
        - ``lease-ms`` (u): how long the caller has to settle each job before the attempt counts as failed, 1 to 86400000; default 60000
        - ``ack`` (as): receipts to acknowledge first, as with Ack()
        - ``results`` (a{ss}), since 0.3: receipts to acknowledge first, each with its result as in AckWithResults()
        - ``isolated`` (b), since 0.4: no job can kill this worker, for example because each runs in a process of its own. If it dies, each of its jobs uses an attempt and none becomes suspect
        - ``until-empty`` (b): return as soon as no job of the group is waiting, running or retrying, and then give a verdict
        - ``baseline`` (s), since 0.12: with ``until-empty``, the one from JoinGroup(), so that the verdict covers the time since then. Without it, it covers only this call
        - ``worker`` (s): any name of 1 to 96 bytes. It declares that the calling connection stays open while the jobs run: if the connection closes, its jobs are delivered again without waiting for their leases to expire. All workers on one connection count as one, because they die together. Omit it with programs such as ``gdbus`` that open a connection for each call

        @info has the following keys. Ignore unknown keys.

        - ``lost`` (t): the number of jobs lost since the previous reply to any worker
        - ``lost-unknown`` (b): an unknown number of jobs was lost since then
        - ``empty`` (b): no job of the group is waiting, running or retrying. With ``until-empty``, the following keys then apply
        - ``verdict`` (s), since 0.12: ``done``, ``failed``, ``cancelled``, ``lost``, ``replaced`` or ``unmatched``. Treat a missing one as an error
        - ``message`` (s): explains the verdict to the user
        - ``failed`` (t): the number of failed jobs, if there are any
        - ``group-replaced`` (b): the verdict ``replaced`` is about a group, and not about the bus

        Errors: ``InvalidName``, ``InvalidOption``, ``QuotaExceeded`` (too many groups, 64 calls of this connection are already waiting, or it does not read its replies), ``NotSupported`` (a ``cluster`` bus with an outdated schema), ``Unavailable``.
    -->
    <method name="Take">
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="jobs" type="a(su(tsssxsa{sv}))" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In0" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayJobs"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="QVariantMap"/>
    </method>

    <!--
        CancelTake:
        @since: 0.2

        Makes every Take() call of this connection that is waiting on this group return without jobs. A worker calls this when it stops while its connection stays open.
    -->
    <method name="CancelTake"/>

    <!--
        Ack:
        @receipts: At most 4096 receipts from Take().
        @since: 0.2

        Marks jobs as done. An acknowledgment that arrives after the lease has expired still counts, and also makes a failed job done. Unless the group is ordered, it also ends the lease of a later attempt, so the next job can start while that attempt still runs, beyond ``MaxRunning`` and ``MaxRunningPerQueue``.

        The reply does not wait for the disk. If headwayd crashes before the acknowledgment is stored, the job runs again, or fails if it has no attempt left.

        Errors: ``InvalidOption``, ``InvalidData`` (a malformed receipt).
    -->
    <method name="Ack">
      <arg name="receipts" type="as" direction="in"/>
    </method>

    <!--
        AckWithResults:
        @receipts: At most 4096 receipts from Take().
        @options: See below.
        @since: 0.3

        Like Ack(), but also keeps what the jobs have produced. A result is the text of any JSON value, with at most 64 KiB.

        - ``result`` (s): the result, if there is exactly one receipt
        - ``results`` (a{ss}): further receipts, each with its result

        Errors: ``InvalidOption``, ``InvalidData``.
    -->
    <method name="AckWithResults">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        Nack:
        @receipts: At most 4096 receipts from Take().
        @options: See below.
        @since: 0.2

        Reports that an attempt failed. The job is delivered again after the retry delay of the group, or fails for good if it has no attempts left. The receipt of an earlier attempt has no effect.

        - ``reason`` (s): why the attempt failed; stored with the failed job
        - ``stack`` (s): since 0.5, the stack trace of the failure; ListJobs() shows up to 4096 bytes of it until the next attempt
        - ``delay-ms`` (u): the delay before the next attempt, instead of the delay of the group
        - ``retry`` (b): if false, the job fails for good immediately; default true
        - ``release`` (b): return the job to the group without counting the attempt; default false. It can start again immediately or, since 0.5, after ``delay-ms``, which postpones it

        Errors: ``InvalidOption``.
    -->
    <method name="Nack">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        Extend:
        @receipts: At most 4096 receipts from Take().
        @options: See below.
        @expired: The receipts whose lease has already ended.
        @since: 0.2

        Restarts the leases of jobs that need more time.

        - ``lease-ms`` (u): the new length of the leases, as for Take(); by default each keeps its length
        - ``worker`` (s): as for Take(). After a restart of headwayd, this tells it again which connection holds the jobs

        Errors: ``InvalidOption``.
    -->
    <method name="Extend">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="expired" type="as" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        Heartbeat:
        @receipts: At most 4096 receipts from Take().
        @options: See below.
        @expired: The receipts whose lease has already ended.
        @info: ``cancelled`` (as) has the receipts of the jobs that were cancelled, and should be stopped and settled.
        @since: 0.3

        Like Extend(), but also reports progress and learns of cancellations. Call it every second once a job has run for a second. It writes nothing to the disk unless the length of a lease changes.

        - ``lease-ms`` (u), ``worker`` (s): as for Extend()
        - ``progress`` (a{ss}): receipts, each with the text of any JSON value of at most 1 KiB

        Errors: ``InvalidOption``, ``InvalidData``.
    -->
    <method name="Heartbeat">
      <arg name="receipts" type="as" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="expired" type="as" direction="out"/>
      <arg name="info" type="a{sv}" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out1" value="QVariantMap"/>
    </method>

    <!--
        ListFailed:
        @after_id: List the failed jobs whose event id is greater than this; 0 starts at the first.
        @max_jobs: The maximum number of entries, at least 1. Values above 1024 are treated as 1024.
        @jobs: For each failed job, in id order: the number of attempts, the last reason, the time of the failure in microseconds since 1970, and the event.
        @since: 0.2

        Lists the jobs that have failed permanently, at most 1 MiB at a time. Call it again with the last event id until @jobs is empty.

        Errors: ``InvalidOption``, ``QuotaExceeded``.
    -->
    <method name="ListFailed">
      <arg name="after_id" type="t" direction="in"/>
      <arg name="max_jobs" type="u" direction="in"/>
      <arg name="jobs" type="a(usx(tsssxsa{sv}))" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.Out0" value="HeadwayFailedJobs"/>
    </method>

    <!--
        RetryFailed:
        @ids: The event ids of failed jobs. An empty list selects none.
        @options: ``all`` (b) selects every failed job; @ids must then be empty.
        @count: The number of failed jobs that were found.
        @since: 0.2

        Lets failed jobs wait again, with a full set of attempts.

        Errors: ``InvalidOption``.
    -->
    <method name="RetryFailed">
      <arg name="ids" type="at" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In0" value="QList&lt;qulonglong&gt;"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        DiscardFailed:
        @ids: The event ids of failed jobs. An empty list selects none.
        @options: ``all`` (b) selects every failed job; @ids must then be empty.
        @count: The number of failed and lost jobs that were discarded.
        @since: 0.2

        Deletes failed jobs. They then count as cancelled. With ``all``, it also discards the losses of the group and the topics that no group of the bus has taken, so that they fail no later wait.

        Errors: ``InvalidOption``.
    -->
    <method name="DiscardFailed">
      <arg name="ids" type="at" direction="in"/>
      <arg name="options" type="a{sv}" direction="in"/>
      <arg name="count" type="t" direction="out"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In0" value="QList&lt;qulonglong&gt;"/>
      <annotation name="org.qtproject.QtDBus.QtTypeName.In1" value="QVariantMap"/>
    </method>

    <!--
        Delete:
        @since: 0.2

        Deletes the group with its progress and its failed jobs. Waiting Take() calls fail. On a ``durable`` bus, it returns when that is on disk, and after an error the group is unchanged.
    -->
    <method name="Delete"/>

    <!--
        Name:
        @since: 0.2

        The name of the group.
    -->
    <property name="Name" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Topics:
        @since: 0.2

        The patterns that select the jobs. An empty list matches every topic.
    -->
    <property name="Topics" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Types:
        @since: 0.2

        The event types that select the jobs. An empty list matches every type.
    -->
    <property name="Types" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        From:
        @since: 0.3

        Where the group started when it was created: ``oldest`` or ``now``.
    -->
    <property name="From" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        By:
        @since: 0.2

        What has its own lane: ``principal`` or ``topic``.
    -->
    <property name="By" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Ordered:
        @since: 0.2

        Whether each lane has at most one running job.
    -->
    <property name="Ordered" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        Attempts:
        @since: 0.2

        How many attempts a job gets before it fails for good.
    -->
    <property name="Attempts" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        RetryMs:
        @since: 0.2

        The delay before the first retry, in milliseconds. Each further delay is four times as long, up to an hour.
    -->
    <property name="RetryMs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        Paused:
        @since: 0.3

        Whether no job may start.
    -->
    <property name="Paused" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        MaxRunning:
        @since: 0.3

        How many jobs may run at once; 0 for no limit.
    -->
    <property name="MaxRunning" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        MaxRunningPerQueue:
        @since: 0.3

        How many jobs of one lane may run at once; 0 for no limit.
    -->
    <property name="MaxRunningPerQueue" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        Rate:
        @since: 0.3

        How many jobs may start in a period, such as ``5/s``; empty or ``0`` for no limit.
    -->
    <property name="Rate" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        TimeoutMs:
        @since: 0.3

        After how many milliseconds an attempt fails; 0 for no limit.
    -->
    <property name="TimeoutMs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        Workers:
        @since: 0.3

        The number of workers that hold or wait for jobs. Changes are not signaled.
    -->
    <property name="Workers" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Blocked:
        @since: 0.3

        Why no waiting job starts: ``paused``, ``no-worker``, ``max-running``, ``max-running-per-queue``, ``rate``, ``reports`` or ``quota``. Otherwise it is empty. Changes are not signaled.
    -->
    <property name="Blocked" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        NewestOnly:
        @since: 0.3

        Whether a job is cancelled when its topic gets a newer one.
    -->
    <property name="NewestOnly" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        LaneDepth:
        @since: 0.12

        How many segments of a topic name its lane, or 0 for all.
    -->
    <property name="LaneDepth" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>

    <!--
        ReportTo:
        @since: 0.3

        The bus on which the group reports what happens to its jobs, or an empty string.
    -->
    <property name="ReportTo" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        ReportsWaiting:
        @since: 0.3

        The number of reports that have not been published yet. Changes are not signaled.
    -->
    <property name="ReportsWaiting" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        ReportsDropped:
        @since: 0.3

        The number of reports that were refused for good. Changes are not signaled.
    -->
    <property name="ReportsDropped" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        SharedQueues:
        @since: 0.4

        The number of lanes that several principals or topics share, because the group has too many or its quota is short. Changes are not signaled.
    -->
    <property name="SharedQueues" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        BacklogBytes:
        @since: 0.5

        The size of the events that this or another group of the bus has not finished. Changes are not signaled.
    -->
    <property name="BacklogBytes" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        SpareJobs:
        @since: 0.5

        About how many more jobs can be postponed or fail before the quota of the group's creator runs short. Changes are not signaled.
    -->
    <property name="SpareJobs" type="u" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Cancelled:
        @since: 0.3

        The number of jobs that were cancelled or discarded. Changes are not signaled.
    -->
    <property name="Cancelled" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Postponed:
        @since: 0.5

        The number of jobs that a worker has postponed and that are not due yet. They also count as retrying. Changes are not signaled.
    -->
    <property name="Postponed" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Discarded:
        @since: 0.5

        The number of failed jobs that were discarded. Changes are not signaled.
    -->
    <property name="Discarded" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Waiting:
        @since: 0.2

        The number of jobs that are waiting for a worker. Changes are not signaled.
    -->
    <property name="Waiting" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        InFlight:
        @since: 0.2

        The number of jobs that workers have taken and not yet settled. Changes are not signaled.
    -->
    <property name="InFlight" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Retrying:
        @since: 0.2

        The number of jobs that are waiting for their retry delay to pass. Changes are not signaled.
    -->
    <property name="Retrying" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Done:
        @since: 0.2

        The number of jobs that have been acknowledged. Changes are not signaled.
    -->
    <property name="Done" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Failed:
        @since: 0.2

        The number of failed jobs. Changes are not signaled.
    -->
    <property name="Failed" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        Lost:
        @since: 0.2

        The number of jobs that the bus dropped before they were done. Changes are not signaled.
    -->
    <property name="Lost" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>

    <!--
        LostUnknown:
        @since: 0.2

        Whether an unknown number of jobs was lost as well, for example because headwayd crashed and the bus is stored in memory.
    -->
    <property name="LostUnknown" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>

    <!--
        OldestWaitingMs:
        @since: 0.2

        The age of the oldest waiting job in milliseconds, or 0 if no job is waiting. Changes are not signaled.
    -->
    <property name="OldestWaitingMs" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
  </interface>
</node>
