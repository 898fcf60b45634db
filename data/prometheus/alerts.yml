# SPDX-License-Identifier: LGPL-2.1-or-later
# Prometheus alert rules for Headway. The durations suit jobs that take seconds or minutes; copy the
# file to change them.
groups:
  - name: headway
    rules:
      # The second half recognizes a headwayd under any name of its job.
      - alert: HeadwayDown
        expr: up == 0 and on (job, instance) (up{job="headway"} or last_over_time(headway_start_time_seconds[7d]))
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: headwayd on {{ $labels.instance }} does not answer.

      - alert: HeadwayCannotStore
        expr: headway_store_state{state!="ok"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: headwayd on {{ $labels.instance }} cannot store events ({{ $labels.state }}).

      - alert: HeadwayDroppedEarly
        expr: increase(headway_events_dropped_early_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A bus on {{ $labels.instance }} is too small to keep its events for its keep-seconds. The journal names it.

      # The first counter grows when a connected subscriber loses events or overflows its buffer. The
      # others also cover one that resumes too late, under /bus/ and under /session/.
      - alert: HeadwayEventsLost
        expr: |
          sum without (kind, subscriber, reason) (
            increase(headway_security_events_total{kind="events_lost"}[15m])
            or increase(headway_gaps_delivered_total[15m])
            or increase(headway_resyncs_total[15m])
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: A subscriber or handler on {{ $labels.instance }} has missed events.

      - alert: HeadwayInboxGrowing
        expr: deriv(headway_inbox_rows{state="waiting"}[10m]) > 0 and min_over_time(headway_inbox_rows{state="waiting"}[10m]) > 100
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: More and more rows from SQL are waiting for room in a queue or a schedule.

      # The age keeps a burst from firing this, as long as the workers soon catch up.
      - alert: HeadwayBacklogGrowing
        expr: |
          deriv(headway_group_jobs{state="waiting"}[10m]) > 0
          and ignoring (state) headway_group_oldest_waiting_seconds > 300
          and ignoring (state) headway_group_paused == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The backlog of group {{ $labels.group }} on bus {{ $labels.bus }} keeps growing.

      # A worker that polls may be absent at every scrape, but it finishes jobs.
      - alert: HeadwayNoWorker
        expr: |
          headway_group_jobs{state="waiting"} > 0
          and ignoring (state) headway_group_workers == 0
          and ignoring (state) headway_group_paused == 0
          unless ignoring (state, outcome) increase(headway_group_jobs_finished_total{outcome="done"}[5m]) > 0
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Jobs are waiting in group {{ $labels.group }} on bus {{ $labels.bus }}, which has no worker.

      # The second half is for a group that has failed jobs when it is first scraped.
      - alert: HeadwayNewDeadLetters
        expr: |
          headway_group_jobs{state="failed"} > min_over_time(headway_group_jobs{state="failed"}[15m])
          or (headway_group_jobs{state="failed"} > 0
              unless last_over_time(headway_group_jobs{state="failed"}[1h] offset 15m))
        labels:
          severity: warning
        annotations:
          summary: Group {{ $labels.group }} on bus {{ $labels.bus }} has new failed jobs.

      - alert: HeadwayQueueFull
        expr: increase(headway_publish_rejected_total{reason="full"}[15m]) > 0
        labels:
          severity: warning
        annotations:
          summary: A queue on {{ $labels.instance }} is full, and has refused or held up jobs. See headway_queue_room_bytes.

      # A worker that is alive extends its leases, so only the timeout of a group would end such a job.
      - alert: HeadwayJobHanging
        expr: headway_group_oldest_running_seconds > 3600
        labels:
          severity: warning
        annotations:
          summary: A job of group {{ $labels.group }} on bus {{ $labels.bus }} has been running for more than an hour.

      - alert: HeadwayScheduledRefused
        expr: increase(headway_scheduled_refused_total[1h]) > 0
        labels:
          severity: warning
        annotations:
          summary: A scheduled event on {{ $labels.instance }} was refused when it became due. The journal names its bus.

      # The delay lets a guard restart, or reconnect after a restart of headwayd.
      - alert: HeadwayGuardAbsent
        expr: headway_absent_guards > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: A guard on {{ $labels.instance }} is not running, so its events wait or are refused.

      - alert: HeadwayGroupsUnlabeled
        expr: headway_groups_unlabeled > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The other alerts do not cover {{ $value }} groups, because there are too many.

      - alert: HeadwayClockWrong
        expr: abs(headway_cluster_clock_offset_seconds) >= 5
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: The clock of {{ $labels.instance }} differs from that of the cluster's database by {{ $value }} s.

      # The metric is 0 without HTTPS.
      - alert: HeadwayCertificateExpiring
        expr: (headway_tls_certificate_expiry_time_seconds > 0) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The TLS certificate of headwayd has less than 14 days left. Renew it and reload headwayd.
