# SPDX-License-Identifier: LGPL-2.1-or-later
# Prometheus alert rules for the consumer groups and the certificate of Headway. The durations suit
# jobs that take seconds or minutes; copy the file to change them.
groups:
  - name: headway
    rules:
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

      # The second half is for a group that has dead letters when it is first scraped.
      - alert: HeadwayNewDeadLetters
        expr: |
          headway_group_jobs{state="failed"} > min_over_time(headway_group_jobs{state="failed"}[15m])
          or (headway_group_jobs{state="failed"} > 0
              unless last_over_time(headway_group_jobs{state="failed"}[1h] offset 15m))
        labels:
          severity: warning
        annotations:
          summary: Group {{ $labels.group }} on bus {{ $labels.bus }} has new dead letters.

      - alert: HeadwayGroupsUnlabeled
        expr: headway_groups_unlabeled > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The other alerts do not cover {{ $value }} groups, because there are too many.

      # The metric is 0 without HTTPS.
      - alert: HeadwayCertificateExpiring
        expr: (headway_tls_certificate_expiry_time_seconds > 0) - time() < 14 * 86400
        labels:
          severity: warning
        annotations:
          summary: The TLS certificate of headwayd has less than 14 days left. Renew it and reload headwayd.
