# SPDX-License-Identifier: Apache-2.0
#
# promtool test rules Tests/Monitoring/rules.test.yml
# Each test lists every alert that fires, so that no incident raises an alert of another.
rule_files: [../../Examples/Prometheus/redlock.rules.yml]
evaluation_interval: 1m

tests:
  - name: routine work, a restart, a standby and a paused task
    interval: 1m
    input_series:
      - &exporter {series: 'redlock_part_up{job="a",instance="1",part="servers"}', values: 1x120}
      - &elections {series: 'redlock_part_up{job="a",instance="1",part="elections"}', values: 1x120}
      - {series: 'redlock_quorum_reached{job="a",instance="1"}', values: 1 0 1x30}
      - {series: 'redlock_node_vote_counts{node="a"}', values: 1 0 0 1x30}
      - {series: 'redlock_node_vote_counts{node="new"}', values: 0x30}
      - {series: 'redlock_node_standby{node="new"}', values: 1x30}
      - {series: 'redlock_election_has_leader{job="a",instance="1",election="e"}', values: 1 0 1x30}
      - {series: 'redlock_task_failures_in_a_row{scheduler="s",task="paused"}', values: 3x30}
      - {series: 'redlock_task_overdue_seconds{scheduler="s",task="paused"}', values: 900x30}
      - {series: 'redlock_task_paused{scheduler="s",task="paused"}', values: 1x30}
      - {series: 'redlock_task_overdue_seconds{scheduler="s",task="long"}', values: 900x30}
      - {series: 'redlock_task_running{scheduler="s",task="long"}', values: 1x30}
      - {series: 'redlock_schedule_runs{scheduler="s",task="long",outcome="succeeded"}', values: 0+1x30}
      - {series: 'redlock_scheduler_open_incidents{scheduler="s",kind="timeZone"}', values: 1x30}
      - {series: 'redlock_schedule_ready{job="w",instance="2"}', values: 1 0x10 1x20}
      - {series: 'redlock_saga_coordinators{definition="old@1"}', values: 0x30}
      - {series: 'redlock_sagas{definition="old@1",state="completed"}', values: 9x30}
      - {series: 'redlock_store_usable{job="a",instance="1",store="db"}', values: 1 0 1x30}
      - {series: 'redlock_troubles{part="stores",severity="warning"}', values: 1x30}
      - {series: 'up{job="other",instance="3"}', values: 0x30}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[30m])', eval_time: 30m, exp_samples: []}

  - name: no quorum
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_quorum_reached{job="a",instance="1"}', values: 1 0x10}
      - {series: 'redlock_part_up{job="a",instance="1",part="elections"}', values: 1 0x10}
      - {series: 'redlock_election_has_leader{job="a",instance="1",election="e"}', values: 1 stale}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RedlockNoQuorum"}', value: 1}]

  - name: a lost node
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_node_vote_counts{node="a"}', values: 1 0x10}
      - {series: 'redlock_node_standby{node="a"}', values: 0x10}
    alert_rule_test:
      - alertname: RedlockNodeLost
        eval_time: 4m
        exp_alerts:
          - exp_labels: {node: a, severity: warning}
            exp_annotations:
              summary: The node a has no vote.
              runbook_url: docs/troubleshooting.md#no-quorum-or-a-node-has-no-vote

  - name: no leader, also after the dashboard has forgotten the election
    interval: 1m
    input_series:
      - *exporter
      - *elections
      - {series: 'redlock_election_has_leader{job="a",instance="1",election="e"}', values: 1 0x60 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="RedlockNoLeader"}', value: 1}]}
      - {expr: *firing, eval_time: 100m, exp_samples: [{labels: '{alertname="RedlockNoLeader"}', value: 1}]}

  - name: a failure that both exporters see, and one between two scrapes
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_task_failures_in_a_row{scheduler="s",task="a"}', values: 0 1x30}
      - {series: 'redlock_schedule_runs{scheduler="s",task="a",outcome="failed"}', values: 0 1x30}
      - {series: 'redlock_schedule_runs{scheduler="s",task="b",outcome="lost"}', values: 0 1x30}
    promql_expr_test:
      - {expr: *firing, eval_time: 1m, exp_samples: [{labels: '{alertname="RedlockJobFailed"}', value: 2}]}
      - {expr: *firing, eval_time: 30m, exp_samples: [{labels: '{alertname="RedlockJobFailed"}', value: 1}]}

  - name: jobs that do not run
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_task_overdue_seconds{scheduler="s",task="a"}', values: 0+60x20}
      - {series: 'redlock_task_running{scheduler="s",task="a"}', values: 0x20}
      - {series: 'redlock_scheduler_workers{scheduler="s"}', values: 1 0x20}
      - {series: 'redlock_scheduler_open_incidents{scheduler="t",kind="hung"}', values: 0 1x20}
      - {series: 'redlock_schedule_ready{job="w",instance="2"}', values: 1 0x20}
      - {series: 'redlock_schedule_ready{job="w",instance="3"}', values: 1 stale}
      - {series: 'up{job="w",instance="3"}', values: 1 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="RedlockJobNotRunning"}', value: 1}
          - {labels: '{alertname="RedlockNoWorker"}', value: 1}
          - {labels: '{alertname="RedlockScheduleIncident"}', value: 1}
          - {labels: '{alertname="RedlockWorkerNotReady"}', value: 2}

  - name: claims that wait for an operator
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_pool_blocked_claims{pool="lab"}', values: 0 1x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="RedlockPoolBlocked"}', value: 1}]}

  - name: stuck and orphaned sagas
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_sagas{definition="order@1",state="stuck"}', values: 0 1x10}
      - {series: 'redlock_sagas{definition="order@2",state="running"}', values: 4x10}
      - {series: 'redlock_saga_coordinators{definition="order@2"}', values: 1 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RedlockSagaStuck"}', value: 1}
          - {labels: '{alertname="RedlockSagaOrphaned"}', value: 1}

  - name: a store that is down, and then one whose check never returns
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_store_usable{job="a",instance="1",store="db"}', values: 1 0x9 stale}
      - {series: 'redlock_part_up{job="a",instance="1",part="stock"}', values: 1 0x20}
      - {series: 'redlock_part_up{job="a",instance="1",part="stores"}', values: 1x10 0x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="RedlockStoreDown"}', value: 1}]}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="RedlockStateUnknown"}', value: 2}]}

  - name: one exporter of two is gone, and the other has moved
    interval: 1m
    input_series:
      - {series: 'redlock_part_up{job="a",instance="1",part="servers"}', values: 1 stale}
      - {series: 'redlock_part_up{job="b",instance="2",part="servers"}', values: 1 stale}
      - {series: 'redlock_part_up{job="b",instance="3",part="servers"}', values: _ 1x10}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RedlockExporterGone",job="a"}', value: 1}]

  - name: a deploy changes a label and adds a set; of two sets, one is gone
    interval: 1m
    input_series:
      - {series: 'redlock_part_up{job="a",instance="1",part="servers",revision="1"}', values: 1 stale}
      - {series: 'redlock_part_up{job="a",instance="1",part="servers",revision="2",set="eu"}', values: _ 1x10}
      - {series: 'redlock_part_up{job="a",instance="2",part="servers",set="us"}', values: 1 stale}
    promql_expr_test:
      - expr: count by (alertname, set) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RedlockExporterGone",set="us"}', value: 1}]

  - name: one store gains a module, and another is empty when its dashboard has moved
    interval: 1m
    input_series:
      - *exporter
      - {series: 'redlock_store_modules{job="a",instance="1",store="new"}', values: 0 1 2x10}
      - {series: 'redlock_store_modules{job="a",instance="1",store="db"}', values: 2 stale}
      - {series: 'redlock_store_modules{job="a",instance="2",store="db"}', values: _ _ 0x10}
    promql_expr_test:
      - expr: count by (alertname, store) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: [{labels: '{alertname="RedlockStoreEmptied",store="db"}', value: 1}]

  - name: a deploy changes a label, and loses a store and an election; one of two zones is down
    interval: 1m
    input_series:
      - {series: 'redlock_part_up{job="redlock",part="elections",revision="2"}', values: _ 1x10}
      - {series: 'redlock_election_has_leader{job="redlock",election="lost",revision="1"}', values: 1 stale}
      - {series: 'redlock_election_has_leader{job="redlock",election="led",revision="1"}', values: 1 stale}
      - {series: 'redlock_election_has_leader{job="redlock",election="led",revision="2"}', values: _ 1x10}
      - {series: 'redlock_store_modules{job="redlock",store="db",revision="1"}', values: 2 stale}
      - {series: 'redlock_store_modules{job="redlock",store="db",revision="2"}', values: _ 0x10}
      - {series: 'up{job="redlock",zone="a"}', values: 1x10}
      - {series: 'up{job="redlock",zone="b"}', values: 0x10}
    promql_expr_test:
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="RedlockNoLeader"}', value: 1}
          - {labels: '{alertname="RedlockStoreEmptied"}', value: 1}

  - name: a second set has never answered
    interval: 1m
    input_series:
      - *exporter
      - {series: 'up{job="redlock-eu",instance="2"}', values: 0x10}
      - {series: 'up{job="redlock-workers",instance="3"}', values: 0x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: [{labels: '{alertname="RedlockExporterGone"}', value: 1}]}

  - name: the exporter was never scraped
    interval: 1m
    input_series: []
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: [{labels: '{alertname="RedlockExporterGone"}', value: 1}]}
