# SPDX-License-Identifier: LGPL-2.1-or-later
# For `promtool test rules`. Each series has one value per minute.
rule_files: [../../data/prometheus/alerts.yml]
tests:
  - name: a headwayd that is down, but no other target
    interval: 1m
    input_series:
      - {series: 'up{job="queue",instance="a"}', values: 1 1 0x10}
      - {series: 'headway_start_time_seconds{job="queue",instance="a"}', values: 7 7 stale}
      - {series: 'up{job="headway",instance="never"}', values: 0x12}
      - {series: 'up{job="web",instance="a"}', values: 0x12}
    alert_rule_test:
      - eval_time: 10m
        alertname: HeadwayDown
        exp_alerts:
          - exp_labels: {job: queue, instance: a, severity: critical}
            exp_annotations: {summary: headwayd on a does not answer.}
          - exp_labels: {job: headway, instance: never, severity: critical}
            exp_annotations: {summary: headwayd on never does not answer.}

  - name: a database that is away
    interval: 1m
    input_series:
      - {series: 'headway_store_state{instance="a",state="ok"}', values: 1x10}
      - {series: 'headway_store_state{instance="a",state="cluster_away"}', values: 0 0 1x8}
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadwayCannotStore}
      - eval_time: 3m
        alertname: HeadwayCannotStore
        exp_alerts:
          - exp_labels: {instance: a, state: cluster_away, severity: critical}
            exp_annotations: {summary: headwayd on a cannot store events (cluster_away).}

  - name: an inbox that grows, but not one that shrinks or has a few rows
    interval: 1m
    input_series:
      - {series: 'headway_inbox_rows{instance="growing",state="waiting"}', values: 200+100x40}
      - {series: 'headway_inbox_rows{instance="shrinking",state="waiting"}', values: 9000-100x40}
      - {series: 'headway_inbox_rows{instance="few",state="waiting"}', values: 0+1x40}
    alert_rule_test:
      - eval_time: 30m
        alertname: HeadwayInboxGrowing
        exp_alerts:
          - exp_labels: {instance: growing, state: waiting, severity: warning}
            exp_annotations: {summary: More and more rows from SQL are waiting for room in a queue or a schedule.}

  - name: a backlog that grows, but not one that shrinks, is young or is paused
    interval: 1m
    input_series:
      - {series: 'headway_group_jobs{bus="b",group="growing",state="waiting"}', values: 0+10x40}
      - {series: 'headway_group_oldest_waiting_seconds{bus="b",group="growing"}', values: 0+60x40}
      - {series: 'headway_group_paused{bus="b",group="growing"}', values: 0x40}
      - {series: 'headway_group_jobs{bus="b",group="shrinking",state="waiting"}', values: 900-10x40}
      - {series: 'headway_group_oldest_waiting_seconds{bus="b",group="shrinking"}', values: 0+60x40}
      - {series: 'headway_group_paused{bus="b",group="shrinking"}', values: 0x40}
      - {series: 'headway_group_jobs{bus="b",group="young",state="waiting"}', values: 0+10x40}
      - {series: 'headway_group_oldest_waiting_seconds{bus="b",group="young"}', values: 20x40}
      - {series: 'headway_group_paused{bus="b",group="young"}', values: 0x40}
      - {series: 'headway_group_jobs{bus="b",group="paused",state="waiting"}', values: 0+10x40}
      - {series: 'headway_group_oldest_waiting_seconds{bus="b",group="paused"}', values: 0+60x40}
      - {series: 'headway_group_paused{bus="b",group="paused"}', values: 1x40}
    alert_rule_test:
      - {eval_time: 20m, alertname: HeadwayBacklogGrowing}
      - eval_time: 21m
        alertname: HeadwayBacklogGrowing
        exp_alerts:
          - exp_labels: {bus: b, group: growing, state: waiting, severity: warning}
            exp_annotations: {summary: The backlog of group growing on bus b keeps growing.}

  - name: no worker until one comes, but not without jobs, when paused or with a worker that polls
    interval: 1m
    input_series:
      - {series: 'headway_group_jobs{bus="b",group="alone",state="waiting"}', values: 3x20}
      - {series: 'headway_group_workers{bus="b",group="alone"}', values: 0x9 1x10}
      - {series: 'headway_group_paused{bus="b",group="alone"}', values: 0x20}
      - {series: 'headway_group_jobs_finished_total{bus="b",group="alone",outcome="done"}', values: 7x20}
      - {series: 'headway_group_jobs{bus="b",group="idle",state="waiting"}', values: 0x20}
      - {series: 'headway_group_workers{bus="b",group="idle"}', values: 0x20}
      - {series: 'headway_group_paused{bus="b",group="idle"}', values: 0x20}
      - {series: 'headway_group_jobs{bus="b",group="paused",state="waiting"}', values: 3x20}
      - {series: 'headway_group_workers{bus="b",group="paused"}', values: 0x20}
      - {series: 'headway_group_paused{bus="b",group="paused"}', values: 1x20}
      - {series: 'headway_group_jobs{bus="b",group="polled",state="waiting"}', values: 3x20}
      - {series: 'headway_group_workers{bus="b",group="polled"}', values: 0x20}
      - {series: 'headway_group_paused{bus="b",group="polled"}', values: 0x20}
      - {series: 'headway_group_jobs_finished_total{bus="b",group="polled",outcome="done"}', values: 0+3x20}
    alert_rule_test:
      - {eval_time: 4m, alertname: HeadwayNoWorker}
      - eval_time: 5m
        alertname: HeadwayNoWorker
        exp_alerts:
          - exp_labels: {bus: b, group: alone, state: waiting, severity: critical}
            exp_annotations: {summary: 'Jobs are waiting in group alone on bus b, which has no worker.'}
      - {eval_time: 10m, alertname: HeadwayNoWorker}

  - name: new failed jobs, but not old ones, not after a restart and not after a retry
    interval: 1m
    input_series:
      - {series: 'headway_group_jobs{bus="b",group="more",state="failed"}', values: 2x29 3x30}
      - {series: 'headway_group_jobs{bus="b",group="new",state="failed"}', values: _x30 1x30}
      - {series: 'headway_group_jobs{bus="b",group="restarted",state="failed"}', values: 5x14 stale _x9 5x35}
      - {series: 'headway_group_jobs{bus="b",group="retried",state="failed"}', values: 5x29 1x30}
    alert_rule_test:
      - {eval_time: 29m, alertname: HeadwayNewDeadLetters}
      - eval_time: 31m
        alertname: HeadwayNewDeadLetters
        exp_alerts:
          - exp_labels: {bus: b, group: more, state: failed, severity: warning}
            exp_annotations: {summary: Group more on bus b has new failed jobs.}
          - exp_labels: {bus: b, group: new, state: failed, severity: warning}
            exp_annotations: {summary: Group new on bus b has new failed jobs.}
      - {eval_time: 46m, alertname: HeadwayNewDeadLetters}

  - name: groups without series
    interval: 1m
    input_series:
      - {series: headway_groups_unlabeled, values: 0x19 16x20}
    alert_rule_test:
      - {eval_time: 19m, alertname: HeadwayGroupsUnlabeled}
      - eval_time: 35m
        alertname: HeadwayGroupsUnlabeled
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations: {summary: 'The other alerts do not cover 16 groups, because there are too many.'}

  - name: a bus that drops events early in one burst
    interval: 1m
    input_series:
      - {series: 'headway_events_dropped_early_total{instance="small"}', values: 0x5 40x70}
    alert_rule_test:
      - {eval_time: 5m, alertname: HeadwayDroppedEarly}
      - eval_time: 7m
        alertname: HeadwayDroppedEarly
        exp_alerts:
          - exp_labels: {instance: small, severity: warning}
            exp_annotations: {summary: A bus on small is too small to keep its events for its keep-seconds. The journal names it.}
      - {eval_time: 70m, alertname: HeadwayDroppedEarly}

  - name: one alert for each headwayd whose subscribers miss events, but none for old losses or refusals
    interval: 1m
    input_series:
      - {series: 'headway_security_events_total{instance="slow",kind="events_lost"}', values: 0x5 9x30}
      - {series: 'headway_gaps_delivered_total{instance="slow",subscriber="a"}', values: 0x36}
      - {series: 'headway_gaps_delivered_total{instance="gaps",subscriber="a"}', values: 0x5 1x30}
      - {series: 'headway_gaps_delivered_total{instance="gaps",subscriber="b"}', values: 0x5 1x30}
      - {series: 'headway_resyncs_total{instance="late",reason="ring_evicted"}', values: 0x5 1x30}
      - {series: 'headway_security_events_total{instance="well",kind="events_lost"}', values: 7x5 0x30}
      - {series: 'headway_security_events_total{instance="well",kind="rate_limited"}', values: 0+1x36}
    alert_rule_test:
      - {eval_time: 5m, alertname: HeadwayEventsLost}
      - eval_time: 7m
        alertname: HeadwayEventsLost
        exp_alerts:
          - exp_labels: {instance: slow, severity: warning}
            exp_annotations: {summary: A subscriber or handler on slow has missed events.}
          - exp_labels: {instance: gaps, severity: warning}
            exp_annotations: {summary: A subscriber or handler on gaps has missed events.}
          - exp_labels: {instance: late, severity: warning}
            exp_annotations: {summary: A subscriber or handler on late has missed events.}
      - {eval_time: 25m, alertname: HeadwayEventsLost}

  - name: a clock that is an hour behind, and one that is nearly right
    interval: 1m
    input_series:
      - {series: 'headway_cluster_clock_offset_seconds{instance="wrong"}', values: -3600x10}
      - {series: 'headway_cluster_clock_offset_seconds{instance="right"}', values: 2x10}
    alert_rule_test:
      - {eval_time: 4m, alertname: HeadwayClockWrong}
      - eval_time: 6m
        alertname: HeadwayClockWrong
        exp_alerts:
          - exp_labels: {instance: wrong, severity: warning}
            exp_annotations: {summary: "The clock of wrong differs from that of the cluster's database by 3600 s."}

  - name: a certificate that ends 14 days and 10 minutes from the start, and a server without one
    interval: 1m
    input_series:
      - {series: 'headway_tls_certificate_expiry_time_seconds{instance="https"}', values: 1210200x19 9000000x10}
      - {series: 'headway_tls_certificate_expiry_time_seconds{instance="plain"}', values: 0x30}
    alert_rule_test:
      - {eval_time: 9m, alertname: HeadwayCertificateExpiring}
      - eval_time: 11m
        alertname: HeadwayCertificateExpiring
        exp_alerts:
          - exp_labels: {instance: https, severity: warning}
            exp_annotations: {summary: The TLS certificate of headwayd has less than 14 days left. Renew it and reload headwayd.}
      - {eval_time: 21m, alertname: HeadwayCertificateExpiring}

  - name: a queue that refuses jobs, but no rate limit and no old refusal
    interval: 1m
    input_series:
      - {series: 'headway_publish_rejected_total{instance="full",reason="full"}', values: 0x5 4x30}
      - {series: 'headway_publish_rejected_total{instance="busy",reason="full"}', values: 9x35}
      - {series: 'headway_publish_rejected_total{instance="busy",reason="rate"}', values: 0+50x35}
    alert_rule_test:
      - {eval_time: 5m, alertname: HeadwayQueueFull}
      - eval_time: 7m
        alertname: HeadwayQueueFull
        exp_alerts:
          - exp_labels: {instance: full, reason: full, severity: warning}
            exp_annotations: {summary: 'A queue on full is full, and has refused or held up jobs. See headway_queue_room_bytes.'}
      - {eval_time: 25m, alertname: HeadwayQueueFull}

  - name: a job that hangs until it ends, but no group that is always busy with short jobs
    interval: 1m
    input_series:
      - {series: 'headway_group_oldest_running_seconds{bus="b",group="stuck"}', values: 0+60x70 0x5}
      - {series: 'headway_group_oldest_running_seconds{bus="b",group="busy"}', values: 240x76}
    alert_rule_test:
      - {eval_time: 60m, alertname: HeadwayJobHanging}
      - eval_time: 61m
        alertname: HeadwayJobHanging
        exp_alerts:
          - exp_labels: {bus: b, group: stuck, severity: warning}
            exp_annotations: {summary: A job of group stuck on bus b has been running for more than an hour.}
      - {eval_time: 72m, alertname: HeadwayJobHanging}

  - name: a scheduled event that is refused, for an hour
    interval: 1m
    input_series:
      - {series: 'headway_scheduled_refused_total{instance="a"}', values: 2x5 3x70}
    alert_rule_test:
      - {eval_time: 5m, alertname: HeadwayScheduledRefused}
      - eval_time: 7m
        alertname: HeadwayScheduledRefused
        exp_alerts:
          - exp_labels: {instance: a, severity: warning}
            exp_annotations: {summary: A scheduled event on a was refused when it became due. The journal names its bus.}
      - {eval_time: 70m, alertname: HeadwayScheduledRefused}

  - name: a guard that stays away, but not one that restarts
    interval: 1m
    input_series:
      - {series: 'headway_absent_guards{instance="gone"}', values: 0 1x5 0x3}
      - {series: 'headway_absent_guards{instance="restarted"}', values: 0 0 1 1 0x6}
    alert_rule_test:
      - {eval_time: 2m, alertname: HeadwayGuardAbsent}
      - eval_time: 3m
        alertname: HeadwayGuardAbsent
        exp_alerts:
          - exp_labels: {instance: gone, severity: critical}
            exp_annotations: {summary: 'A guard on gone is not running, so its events wait or are refused.'}
      - {eval_time: 8m, alertname: HeadwayGuardAbsent}
