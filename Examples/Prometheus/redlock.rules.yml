# SPDX-License-Identifier: Apache-2.0
#
# Alerts on the metrics of `redlock serve` and `redlock schedule run --listen`; see docs/monitoring.md.
# Scrape at least once a minute. A critical alert means that work has stopped; a warning can wait for office hours.
# Dashboards with the same labels job and set count as replicas, so that a deploy can change other labels.
groups:
  - name: redlock
    rules:
      - alert: RedlockNoQuorum
        expr: redlock_quorum_reached == 0
        # Longer than the default quarantine.
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Too few nodes have a vote, so no lock is granted.
          runbook_url: docs/troubleshooting.md#no-quorum-or-a-node-has-no-vote

      - alert: RedlockNodeLost
        expr: redlock_node_vote_counts == 0 unless redlock_node_standby == 1
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node }} has no vote.
          runbook_url: docs/troubleshooting.md#no-quorum-or-a-node-has-no-vote

      # The dashboard forgets an election without candidates after an hour, or when it restarts.
      - alert: RedlockNoLeader
        expr: |
          (
            group without (instance, pod) (present_over_time(redlock_election_has_leader[1d]))
            unless on (job, set, election) redlock_election_has_leader == 1
            or max without (instance, pod) (redlock_election_has_leader) == 0
          )
          and on (job, set) redlock_part_up{part="elections"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The election {{ $labels.election }} has no leader.
          runbook_url: docs/troubleshooting.md#no-leader

      # The gauge lasts until the next success. The counter also catches a failure between two scrapes.
      - alert: RedlockJobFailed
        expr: |
          group without (job, instance, pod, store, outcome) (
            (redlock_task_failures_in_a_row > 0 unless redlock_task_paused == 1)
            or increase(redlock_schedule_runs{outcome=~"failed|lost"}[5m]) > 0
          )
        labels: {severity: warning}
        annotations:
          summary: A run of {{ $labels.task }} in the scheduler {{ $labels.scheduler }} failed, was lost or was interrupted.
          runbook_url: docs/troubleshooting.md#a-job-failed

      - alert: RedlockJobNotRunning
        expr: |
          redlock_task_overdue_seconds > 60 unless redlock_task_running > 0 unless redlock_task_paused == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The task {{ $labels.task }} in the scheduler {{ $labels.scheduler }} is due, and has not started.
          runbook_url: docs/troubleshooting.md#a-job-does-not-run

      - alert: RedlockScheduleIncident
        expr: redlock_scheduler_open_incidents{kind!="timeZone"} > 0
        # A miss stays open for an hour after the jobs have resumed.
        labels: {severity: '{{ if eq $labels.kind "missed" }}warning{{ else }}critical{{ end }}'}
        annotations:
          summary: The scheduler {{ $labels.scheduler }} has an open incident of the kind {{ $labels.kind }}.
          runbook_url: docs/troubleshooting.md#a-job-does-not-run

      - alert: RedlockNoWorker
        expr: redlock_scheduler_workers == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The scheduler {{ $labels.scheduler }} has no worker.
          runbook_url: docs/troubleshooting.md#a-job-does-not-run

      # Longer than the grace period of the packaged service, because a draining worker is not ready.
      - alert: RedlockWorkerNotReady
        expr: |
          redlock_schedule_ready == 0
          or (up == 0 and on (job, instance) present_over_time(redlock_schedule_ready[1d]))
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The worker {{ $labels.instance }} starts no tasks, or cannot be scraped.
          runbook_url: docs/troubleshooting.md#a-job-does-not-run

      - alert: RedlockSagaStuck
        expr: redlock_sagas{state="stuck"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Sagas of {{ $labels.definition }} are stuck, and need an operator.
          runbook_url: docs/troubleshooting.md#a-saga-is-stuck

      - alert: RedlockSagaOrphaned
        expr: |
          redlock_saga_coordinators == 0
          and sum without (state) (redlock_sagas{state=~"running|compensating"}) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Sagas of {{ $labels.definition }} are open, and no coordinator has that version.
          runbook_url: docs/troubleshooting.md#a-saga-is-stuck

      - alert: RedlockPoolBlocked
        expr: redlock_pool_blocked_claims > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Claims in the pool {{ $labels.pool }} wait for units that need an operator.
          runbook_url: docs/troubleshooting.md#a-pool-is-blocked

      - alert: RedlockStoreDown
        expr: redlock_store_usable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The store {{ $labels.store }} is down, hangs or rejects writes.
          runbook_url: docs/troubleshooting.md#a-store-is-down-or-hangs

      # An empty store is usable, and has nothing that could raise the other alerts.
      - alert: RedlockStoreEmptied
        expr: |
          max without (instance, pod) (redlock_store_modules)
          < on (job, set, store) group_left () max by (job, set, store) (max_over_time(redlock_store_modules[1d]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The store {{ $labels.store }} has lost the data of a module.
          runbook_url: docs/troubleshooting.md#a-store-is-down-or-hangs

      # The alerts of an unreadable part cannot fire. Parts that another alert explains are left out.
      - alert: RedlockStateUnknown
        expr: |
          redlock_part_up == 0
          unless (redlock_part_up{part=~"locks|elections|pools"} and on (job, instance) redlock_quorum_reached == 0)
          unless (
            redlock_part_up{part=~"schedules|pools|sagas|stock|sessions"}
            and on (job, instance) redlock_store_usable == 0
          )
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The dashboard {{ $labels.instance }} cannot read the {{ $labels.part }}.
          runbook_url: docs/troubleshooting.md#monitoring-has-no-data

      # A job whose scrapes fail; one whose targets have left service discovery; no data at all.
      # The last unless lets a job gain its first set.
      - alert: RedlockExporterGone
        expr: |
          max without (instance, pod) (up{job=~"redlock.*", job!~".*worker.*"}) == 0
          unless on (job, set) up == 1
          or (
            group without (instance, pod, part) (present_over_time(redlock_part_up[1d]))
            unless on (job, set) redlock_part_up
            unless on (job, set) group by (job) (redlock_part_up)
          )
          or on () absent(redlock_part_up)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No `redlock serve` is scraped, so the other alerts cannot fire.
          runbook_url: docs/troubleshooting.md#monitoring-has-no-data
