# promtool test rules millrace.rules.test.yaml
rule_files: [millrace.rules.yaml]
evaluation_interval: 1m
tests:
  - interval: 1m
    name: a dead node
    input_series:
      - { series: 'up{job="millrace",instance="a"}', values: '1x5 0x10' }
      - { series: 'millrace_leaderless_partitions{job="millrace",instance="b"}', values: '0x5 2x10' }
    alert_rule_test:
      - { eval_time: 6m, alertname: MillraceNodeDown, exp_alerts: [] }
      - eval_time: 9m
        alertname: MillraceNodeDown
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, instance: a }
            exp_annotations:
              summary: 'a does not answer'
              description: 'Its partitions stay available while a majority of their replicas is up: docs/operate/failures.md.'
      - eval_time: 9m
        alertname: MillracePartitionWithoutLeader
        exp_alerts:
          - exp_labels: { severity: page, job: millrace }
            exp_annotations:
              summary: '2 partitions have no leader'
              description: 'These partitions accept no appends or reads. `millrace cluster status` names them.'
  - interval: 1m
    name: a full disk
    input_series:
      - { series: 'millrace_accepts_appends{job="millrace",instance="a"}', values: '1x5 0x10' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="a",topic="jobs"}', values: '1024x15' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="a",topic="orders"}', values: '4096x15' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="b",topic="other"}', values: '9999x15' }
    alert_rule_test:
      - { eval_time: 5m, alertname: MillraceDiskFull, exp_alerts: [] }
      - eval_time: 8m
        alertname: MillraceDiskFull
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, instance: a }
            exp_annotations:
              summary: 'The disk of a is full'
              description: 'The largest topics: orders (4kiB) jobs (1kiB). Add disk space, or limit a topic, as with `millrace topics alter TOPIC --retention 30d`.'
  - interval: 1m
    name: state that fills the memory
    input_series:
      - { series: 'millrace_state_memory_bytes{job="millrace",instance="a",kind="flowJobs"}', values: '100x9 550x10' }
      - { series: 'millrace_state_memory_bytes{job="millrace",instance="a",kind="recordIds"}', values: '400x20' }
      - { series: 'millrace_state_memory_limit_bytes{job="millrace",instance="a"}', values: '1000x20' }
    alert_rule_test:
      - { eval_time: 9m, alertname: MillraceStateMemoryFull, exp_alerts: [] }
      - eval_time: 16m
        alertname: MillraceStateMemoryFull
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, instance: a }
            exp_annotations:
              summary: 'a has used 95% of limits.stateBytesMax'
              description: 'At the limit, new flows, scheduled records, ids and groups are refused. millrace_state_memory_bytes shows what uses the memory.'
  - interval: 1m
    name: a disk that fills up
    input_series:
      - { series: 'millrace_disk_free_bytes{job="millrace",instance="a"}', values: '1800-2x70' }
      - { series: 'millrace_disk_size_bytes{job="millrace",instance="a"}', values: '7000x70' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="a",topic="jobs"}', values: '1024x70' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="a",topic="orders"}', values: '4096x70' }
      - { series: 'millrace_topic_bytes{job="millrace",instance="b",topic="other"}', values: '9999x70' }
    alert_rule_test:
      - { eval_time: 30m, alertname: MillraceDiskFullSoon, exp_alerts: [] }
      - eval_time: 70m
        alertname: MillraceDiskFullSoon
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace, instance: a }
            exp_annotations:
              summary: 'The disk of a will be full within a week'
              description: 'The largest topics: orders (4kiB) jobs (1kiB). Add disk space, or limit a topic, as with `millrace topics alter TOPIC --retention 30d`.'
  - interval: 1m
    name: a stuck worker
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x40' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '2x40' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x40' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '100x40' }
    alert_rule_test:
      - { eval_time: 10m, alertname: MillraceWorkersStuck, exp_alerts: [] }
      - { eval_time: 30m, alertname: MillraceNoWorkers, exp_alerts: [] }
      - eval_time: 30m
        alertname: MillraceWorkersStuck
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: 'Group billing of jobs is making no progress, and 7 records wait'
              description: '`millrace groups describe` shows which worker holds them, and since when.'
  - interval: 1m
    name: a Kafka consumer that began at the end of a quiet topic, and later hangs
    input_series:
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '20x30 21x30' }
      - { series: 'millrace_group_unbegun_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '20x60' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x60' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '11x60' }
    alert_rule_test:
      - { eval_time: 30m, alertname: MillraceWorkersStuck, exp_alerts: [] }
      - eval_time: 50m
        alertname: MillraceWorkersStuck
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: 'Group billing of jobs is making no progress, and 21 records wait'
              description: '`millrace groups describe` shows which worker holds them, and since when.'
  - interval: 1m
    name: a worker that is busy
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x40' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '2x40' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x40' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '100+5x40' }
    alert_rule_test:
      - { eval_time: 30m, alertname: MillraceWorkersStuck, exp_alerts: [] }
  - interval: 1m
    name: a group without workers
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x20' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '2x20' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '100x20' }
      - { series: 'millrace_group_members{job="millrace",instance="b",topic="jobs",group="billing"}', values: '0x20' }
    alert_rule_test:
      - { eval_time: 15m, alertname: MillraceWorkersStuck, exp_alerts: [] }
      - eval_time: 15m
        alertname: MillraceNoWorkers
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: '7 records of jobs wait for group billing, and no worker runs'
  - interval: 1m
    name: a growing backlog
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '2000+10x60' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x60' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x60' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '100+5x60' }
    alert_rule_test:
      - { eval_time: 20m, alertname: MillraceGroupBehind, exp_alerts: [] }
      - eval_time: 50m
        alertname: MillraceGroupBehind
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: 'Group billing of jobs is 2500 records behind, and the lag is growing'
  - interval: 1m
    name: parked records, for which nobody has to start a worker
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '7x20' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '7x20' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '100x20' }
    alert_rule_test:
      - { eval_time: 15m, alertname: MillraceNoWorkers, exp_alerts: [] }
      - eval_time: 15m
        alertname: MillraceRecordsParked
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: '7 records of jobs are parked in group billing'
              description: '`millrace groups keys` lists the keys that wait behind them. `millrace groups retry` redelivers them; `millrace groups drop` discards them.'
  - interval: 1m
    name: a parked job stops a partition
    input_series:
      - { series: 'millrace_group_parking_critical_partitions{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x4 1x4' }
    alert_rule_test:
      - { eval_time: 4m, alertname: MillraceParkedJobsStopGroup, exp_alerts: [] }
      - eval_time: 6m
        alertname: MillraceParkedJobsStopGroup
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: 'Parked jobs stop group billing of jobs in 1 partitions, or soon will'
              description: '`millrace groups keys` lists the keys that wait. `millrace groups retry` or `drop` frees them.'
  - interval: 1m
    name: dead letters that wait, and some that only pass
    input_series:
      - { series: 'millrace_group_waiting_letters{job="millrace",instance="a",topic="jobs",group="billing"}', values: '3x20' }
      - { series: 'millrace_group_waiting_letters{job="millrace",instance="a",topic="jobs",group="mail"}', values: '1x8 0 2x10' }
    alert_rule_test:
      - eval_time: 18m
        alertname: MillraceLettersWait
        exp_alerts:
          - exp_labels: { severity: page, job: millrace, topic: jobs, group: billing }
            exp_annotations:
              summary: '3 dead letters of group billing of jobs have not reached their topic'
              description: '`millrace groups describe` says why.'
  - interval: 1m
    name: a wrong clock
    input_series:
      - { series: 'millrace_clock_in_doubt{job="millrace",instance="a"}', values: '0x5 1x20' }
    alert_rule_test:
      - { eval_time: 8m, alertname: MillraceClockInDoubt, exp_alerts: [] }
      - eval_time: 15m
        alertname: MillraceClockInDoubt
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace, instance: a }
            exp_annotations:
              summary: 'The clock of a differs from the others'
              description: 'Time-based retention and delays are suspended until the clock is corrected.'
  - interval: 1m
    name: forgotten ids
    input_series:
      - { series: 'millrace_contradictions_total{job="millrace",instance="a",part="schedules"}', values: '0x5 1x80' }
      - { series: 'millrace_contradictions_total{job="millrace",instance="a",part="groups"}', values: '0x5 9x80' }
    alert_rule_test:
      - { eval_time: 4m, alertname: MillraceIdsForgotten, exp_alerts: [] }
      - { eval_time: 80m, alertname: MillraceIdsForgotten, exp_alerts: [] }
      - eval_time: 10m
        alertname: MillraceIdsForgotten
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace }
            exp_annotations:
              summary: 'A partition has lost its record ids: retries of appends from the last day may be stored twice'
              description: 'docs/operate/troubleshooting.md says more. The log of each node with a replica names the partition.'
  - interval: 1m
    name: a certificate that ends
    input_series:
      - { series: 'millrace_certificate_expiry_seconds{job="millrace",instance="a"}', values: '1728900x30' }
    alert_rule_test:
      - { eval_time: 10m, alertname: MillraceCertificateEnds, exp_alerts: [] }
      - eval_time: 30m
        alertname: MillraceCertificateEnds
        exp_alerts:
          - exp_labels: { severity: ticket, job: millrace, instance: a }
            exp_annotations:
              summary: 'The certificate of a expires in 19d 23h 45m 0s'
  # The following tests name all alerts that fire.
  - interval: 1m
    name: a paused group
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x70' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x70' }
      - { series: 'millrace_group_handed_out_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x70' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_paused{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x70' }
      - { series: 'millrace_group_held_back_partitions{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x70' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - interval: 1m
    name: records that were given back until tomorrow, while the workers are away
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x70' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_handed_out_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples: []
  - interval: 1m
    name: a long job, for which nothing waits
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x30' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x30' }
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x30' }
      - { series: 'millrace_group_handed_out_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x30' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x30' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x30' }
      - { series: 'millrace_group_held_seconds{job="millrace",instance="a",topic="jobs",group="billing"}', values: '20400+60x30' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 19m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="MillraceRecordHeldLong"}', value: 1 }
  - interval: 1m
    name: a long job of a worker without a connection, for which others wait
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x70' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '8x70' }
      - { series: 'millrace_group_handed_out_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x70' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 55m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="MillraceHandlersDoNotEnd"}', value: 1 }
  - interval: 1m
    name: handlers that all fail
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '9x70' }
      - { series: 'millrace_group_parked_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_ready_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_handed_out_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_members{job="millrace",instance="a",topic="jobs",group="billing"}', values: '1x70' }
      - { series: 'millrace_group_done_records_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0x70' }
      - { series: 'millrace_group_failed_attempts_total{job="millrace",instance="a",topic="jobs",group="billing"}', values: '0+9x70' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MillraceHandlersFail"}', value: 1 }
  - interval: 1m
    name: removed records move with their leader, and then become more
    input_series:
      - { series: 'millrace_group_removed_records{job="millrace",instance="a",topic="jobs",group="billing"}', values: '5x30 stale' }
      - { series: 'millrace_group_removed_records{job="millrace",instance="b",topic="jobs",group="billing"}', values: '0x29 5x30 7x20' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 59m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 66m
        exp_samples:
          - { labels: '{alertname="MillraceRecordsRemoved"}', value: 1 }
  - interval: 1m
    name: two clusters with the same names
    input_series:
      - { series: 'millrace_group_unsettled_records{job="millrace",cluster="production",instance="a",topic="jobs",group="billing"}', values: '500x20' }
      - { series: 'millrace_group_parked_records{job="millrace",cluster="production",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_members{job="millrace",cluster="production",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_done_records_total{job="millrace",cluster="production",instance="a",topic="jobs",group="billing"}', values: '0+0x20' }
      - { series: 'millrace_group_unsettled_records{job="millrace",cluster="staging",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_parked_records{job="millrace",cluster="staging",instance="a",topic="jobs",group="billing"}', values: '0x20' }
      - { series: 'millrace_group_members{job="millrace",cluster="staging",instance="a",topic="jobs",group="billing"}', values: '2x20' }
      - { series: 'millrace_group_done_records_total{job="millrace",cluster="staging",instance="a",topic="jobs",group="billing"}', values: '0+60x20' }
      - { series: 'up{job="millrace",cluster="staging",instance="a"}', values: '0x20' }
      - { series: 'up{job="millrace",cluster="production",instance="a"}', values: '1x20' }
      - { series: 'millrace_unreachable_nodes{job="millrace",cluster="production",instance="a"}', values: '1x20' }
      - { series: 'millrace_unreachable_nodes{job="millrace",cluster="staging",instance="b"}', values: '1x20' }
    promql_expr_test:
      - expr: count by (alertname, cluster) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="MillraceNoWorkers",cluster="production"}', value: 1 }
          - { labels: '{alertname="MillraceNodeUnreachable",cluster="production"}', value: 1 }
          - { labels: '{alertname="MillraceNodeDown",cluster="staging"}', value: 1 }
  - interval: 1m
    name: a disk that becomes slow, and one that stops
    input_series:
      - { series: 'millrace_fsyncs_total{job="millrace",instance="a"}', values: '0+60x30' }
      - { series: 'millrace_fsync_seconds_total{job="millrace",instance="a"}', values: '0+30x30' }
      - { series: 'millrace_fsyncs_total{job="millrace",instance="b"}', values: '9x30' }
      - { series: 'millrace_fsync_seconds_total{job="millrace",instance="b"}', values: '1x30' }
      - { series: 'millrace_disk_stuck_seconds{job="millrace",instance="b"}', values: '0x12 60+60x18' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MillraceDiskSlow"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="MillraceDiskSlow"}', value: 1 }
          - { labels: '{alertname="MillraceDiskStuck"}', value: 1 }
  - interval: 1m
    name: a node that crashes again and again, and then is no target any more
    input_series:
      - { series: 'up{job="millrace",instance="a"}', values: '1x10 stale' }
      - { series: 'process_start_time_seconds{job="millrace",instance="a"}', values: '0+60x10' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="MillraceNodeRestarts"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="MillraceClusterGone"}', value: 1 }
  - interval: 1m
    name: elections that do not end
    input_series:
      - { series: 'millrace_elections_started_total{job="millrace",instance="a"}', values: '0+5x70' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="MillraceElectionsGoOn"}', value: 1 }
  - interval: 1m
    name: the last day of a certificate
    input_series:
      - { series: 'millrace_certificate_expiry_seconds{job="millrace",instance="a"}', values: '80000x20' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="MillraceCertificateEnds"}', value: 1 }
          - { labels: '{alertname="MillraceCertificateEndsToday"}', value: 1 }
  - interval: 1m
    name: a provider that is away for one node, and a node with other permissions
    input_series:
      - { series: 'millrace_openid_away_since_seconds{job="millrace",instance="a",issuer="x"}', values: '0 60x40' }
      - { series: 'millrace_openid_away_since_seconds{job="millrace",instance="b",issuer="x"}', values: '0x41' }
      - { series: 'millrace_openid_settings_info{job="millrace",instance="a",issuer="x",digest="d1"}', values: '1x41' }
      - { series: 'millrace_openid_settings_info{job="millrace",instance="b",issuer="x",digest="d2"}', values: '1x41' }
      - { series: 'millrace_openid_settings_info{job="millrace",instance="a",issuer="y",digest="d3"}', values: '1x41' }
      - { series: 'millrace_openid_settings_info{job="millrace",instance="b",issuer="y",digest="d3"}', values: '1x41' }
    promql_expr_test:
      - expr: count by (alertname, issuer) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, issuer) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="MillraceProviderAway",issuer="x"}', value: 1 }
          - { labels: '{alertname="MillraceProviderSettingsDiffer",issuer="x"}', value: 1 }
  - interval: 1m
    name: an outbox that is stuck while its leader changes, and one that is only busy
    input_series:
      - { series: 'millrace_outbox_oldest_seconds{job="millrace",instance="a",topic="orders"}', values: '0 30 90 stale' }
      - { series: 'millrace_outbox_oldest_seconds{job="millrace",instance="b",topic="orders"}', values: '_ _ _ 150 210 270 0x5' }
      - { series: 'millrace_outbox_oldest_seconds{job="millrace",instance="a",topic="mails"}', values: '2x11' }
    promql_expr_test:
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="MillraceOutboxStuck",topic="orders"}', value: 1 }
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples: []
  - interval: 1m
    name: results for a deleted topic
    input_series:
      - { series: 'millrace_outbox_dropped_records_total{job="millrace",instance="a"}', values: '0x5 3x5' }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="MillraceResultsDropped"}', value: 1 }
  - interval: 1m
    name: a flow that is stalled while its leader changes, and one that is only slow
    input_series:
      - { series: 'millrace_flow_stalled_seconds{job="millrace",instance="a",topic="reports",flow="import-7"}', values: '3540+60x3 stale' }
      - { series: 'millrace_flow_stalled_seconds{job="millrace",instance="b",topic="reports",flow="import-7"}', values: '_x4 3780+60x4 stale' }
      - { series: 'millrace_flow_stalled_seconds{job="millrace",instance="a",topic="mails",flow="slow"}', values: '120+60x10' }
    alert_rule_test:
      - { alertname: MillraceFlowStalled, eval_time: 6m, exp_alerts: [] }
      - alertname: MillraceFlowStalled
        eval_time: 7m
        exp_alerts:
          - exp_labels: { job: millrace, topic: reports, flow: import-7, severity: ticket }
            exp_annotations:
              summary: Flow import-7 of reports has made no progress for 1h 6m 0s
              description: millrace flows describe says what it waits for. millrace flows list reports --state waiting shows the others.
      - { alertname: MillraceFlowStalled, eval_time: 10m, exp_alerts: [] }
  - interval: 1m
    name: a fold that keeps failing delays a purge, and one that fails briefly does not alert
    input_series:
      - { series: 'millrace_compaction_failing{job="millrace",instance="a"}', values: '1x20' }
      - { series: 'millrace_purges_overdue{job="millrace",instance="a"}', values: '1x20' }
      - { series: 'millrace_compaction_failing{job="millrace",instance="b"}', values: '0x9 1x10' }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 18m
        exp_samples:
          - { labels: '{alertname="MillraceCompactionFailing",instance="a"}', value: 1 }
          - { labels: '{alertname="MillraceErasureOverdue",instance="a"}', value: 1 }
  - interval: 1m
    name: an unread erasure alerts after a day, or after half of a shorter wait
    input_series:
      - { series: 'millrace_unread_erasure_age_seconds{job="millrace",instance="a",topic="t",group="old"}', values: '86000+60x20' }
      - { series: 'millrace_unread_erasure_age_seconds{job="millrace",instance="a",topic="t",group="short"}', values: '1200+60x20' }
      - { series: 'millrace_unread_erasure_left_seconds{job="millrace",instance="a",topic="t",group="short"}', values: '2400-60x20' }
      - { series: 'millrace_unread_erasure_age_seconds{job="millrace",instance="a",topic="t",group="new"}', values: '0+60x20' }
      - { series: 'millrace_unread_erasure_left_seconds{job="millrace",instance="a",topic="t",group="new"}', values: '600000-60x20' }
    alert_rule_test:
      - { alertname: MillraceErasureUnread, eval_time: 5m, exp_alerts: [] }
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="MillraceErasureUnread",group="old"}', value: 1 }
          - { labels: '{alertname="MillraceErasureUnread",group="short"}', value: 1 }
  - interval: 1m
    name: jobs that stay held alert, and jobs that are resumed soon do not
    input_series:
      - { series: 'millrace_held_partitions{job="millrace",instance="a"}', values: '0 2x18 0' }
      - { series: 'millrace_held_partitions{job="millrace",instance="b"}', values: '1x10 0x9' }
    alert_rule_test:
      - { alertname: MillraceJobsHeld, eval_time: 15m, exp_alerts: [] }
      - alertname: MillraceJobsHeld
        eval_time: 16m
        exp_alerts:
          - exp_labels: { job: millrace, instance: a, severity: page }
            exp_annotations:
              summary: 2 partitions on a hold their jobs after a lost range
              description: '`millrace cluster status` names them. Seek or cancel what was done, then run `millrace cluster lost-range TOPIC PARTITION --resume`.'
      - { alertname: MillraceJobsHeld, eval_time: 20m, exp_alerts: [] }
  - interval: 5m
    name: an old backup alerts once for its cluster, and a cluster that never had one does not
    input_series:
      - { series: 'millrace_backup_last_timestamp_seconds{job="old",instance="a"}', values: '3600x360' }
      - { series: 'millrace_backup_last_timestamp_seconds{job="old",instance="b"}', values: '3600x360' }
      - { series: 'millrace_backup_last_timestamp_seconds{job="never",instance="c"}', values: '0x360' }
    alert_rule_test:
      - { alertname: MillraceBackupOld, eval_time: 27h, exp_alerts: [] }
      - alertname: MillraceBackupOld
        eval_time: 28h
        exp_alerts:
          - exp_labels: { job: old, severity: ticket }
            exp_annotations: { summary: The last whole backup is 1d 3h 0m 0s old }
