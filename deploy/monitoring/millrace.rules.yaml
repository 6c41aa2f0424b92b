# Alerts for a Prometheus whose scrape jobs have millrace in their names. `page`: somebody has to look now; `ticket`: within days.
#
# Sums leave out only the labels that differ between the nodes of a cluster: instance, pod, node and zone. Every other label of
# a target, such as job, namespace or cluster, therefore keeps clusters apart.
groups:
  - name: millrace-cluster
    rules:
      - alert: MillraceNodeDown
        expr: 'up{job=~".*millrace.*"} == 0'
        for: 2m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} does not answer'
          description: 'Its partitions stay available while a majority of their replicas is up: docs/operate/failures.md.'
      # A pod that is gone is no target any more, so it is not down either.
      - alert: MillraceNodeUnreachable
        expr: >-
          max without (instance, pod, node, zone) (millrace_unreachable_nodes) > 0
          unless min without (instance, pod, node, zone) (up{job=~".*millrace.*"}) == 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: 'A node cannot reach {{ $value }} other nodes'
          description: '`millrace cluster status` names them, and says why.'
      - alert: MillraceClusterGone
        expr: >-
          max without (instance, pod, node, zone) (max_over_time(up{job=~".*millrace.*"}[1h]))
          unless max without (instance, pod, node, zone) (up{job=~".*millrace.*"})
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'Prometheus finds no node of this cluster any more'
      - alert: MillraceNodeRestarts
        expr: changes(process_start_time_seconds{job=~".*millrace.*"}[30m]) > 3
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} has started {{ $value }} times in half an hour'
      - alert: MillracePartitionWithoutLeader
        expr: max without (instance, pod, node, zone) (millrace_leaderless_partitions) > 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} partitions have no leader'
          description: 'These partitions accept no appends or reads. `millrace cluster status` names them.'
      - alert: MillraceElectionsGoOn
        expr: sum without (instance, pod, node, zone) (increase(millrace_elections_started_total[5m])) > 10
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: 'Leaders have kept changing for an hour'
          description: 'Look for a slow disk, a busy machine or a link that loses packets.'
      - alert: MillraceReplicasMissing
        expr: sum without (instance, pod, node, zone) (millrace_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} partitions have fewer replicas than they should'
          description: 'Another node failure may make them unavailable. `millrace cluster status` names them.'
      - alert: MillraceReplicaHalted
        expr: millrace_halted_replicas + millrace_state_missing_replicas > 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} are halted or have lost their state'
          description: 'docs/operate/troubleshooting.md explains how to repair a halted replica.'
      - alert: MillraceDiskFull
        expr: millrace_accepts_appends == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is full'
          description: 'The largest topics:{{ range query (printf "sort_desc(topk(3, millrace_topic_bytes{instance=%q}))" $labels.instance) }} {{ .Labels.topic }} ({{ .Value | humanize1024 }}B){{ end }}. Add disk space, or limit a topic, as with `millrace topics alter TOPIC --retention 30d`.'
      - alert: MillraceDiskFullSoon
        expr: millrace_disk_free_bytes / millrace_disk_size_bytes < 0.3 and predict_linear(millrace_disk_free_bytes[6h], 7 * 86400) < 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: 'The disk of {{ $labels.instance }} will be full within a week'
          description: 'The largest topics:{{ range query (printf "sort_desc(topk(3, millrace_topic_bytes{instance=%q}))" $labels.instance) }} {{ .Labels.topic }} ({{ .Value | humanize1024 }}B){{ end }}. Add disk space, or limit a topic, as with `millrace topics alter TOPIC --retention 30d`.'
      - alert: MillraceStateMemoryFull
        expr: sum without (kind) (millrace_state_memory_bytes) / millrace_state_memory_limit_bytes > 0.9
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $labels.instance }} has used {{ $value | humanizePercentage }} of limits.stateBytesMax'
          description: 'At the limit, new flows, scheduled records, ids and groups are refused. millrace_state_memory_bytes shows what uses the memory.'
      - alert: MillraceLogDamaged
        expr: millrace_log_holes > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} damaged ranges in the logs of {{ $labels.instance }} are not repaired'
      - alert: MillraceJobsHeld
        expr: millrace_held_partitions > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} partitions on {{ $labels.instance }} hold their jobs after a lost range'
          description: '`millrace cluster status` names them. Seek or cancel what was done, then run `millrace cluster lost-range TOPIC PARTITION --resume`.'
      - alert: MillraceCompactionFailing
        expr: millrace_compaction_failing > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} fail to compact: millrace topics describe shows why'
      - alert: MillraceErasureOverdue
        expr: millrace_purges_overdue > 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} replicas on {{ $labels.instance }} have missed eraseWithinMs: millrace erase --status says why'
      # Fires after a day, or when half of the tombstone's wait is over.
      - alert: MillraceErasureUnread
        expr: |
          max without (instance, pod, node, zone) (
            millrace_unread_erasure_age_seconds > 86400
            or millrace_unread_erasure_age_seconds > millrace_unread_erasure_left_seconds
          )
        labels: { severity: ticket }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} has not handled an erasure for {{ $value | humanizeDuration }}'
          description: Resume the group, retry its parked records, or delete it. Once the tombstone is gone, the group keeps its copy of the erased data.
      - alert: MillraceDiskFailing
        expr: increase(millrace_repaired_entries_total[1d]) > 0
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} has repaired damaged entries within a day: check its disk'
      # A node with a slow disk hands its leaderships over, so no append shows it.
      - record: millrace:fsync_seconds:mean5m
        expr: rate(millrace_fsync_seconds_total[5m]) / rate(millrace_fsyncs_total[5m])
      - alert: MillraceDiskSlow
        expr: millrace:fsync_seconds:mean5m > 0.25
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: 'A durable write takes {{ $value | humanizeDuration }} on {{ $labels.instance }}: check its disk'
      - alert: MillraceDiskStuck
        expr: millrace:fsync_seconds:mean5m > 1 or millrace_disk_stuck_seconds > 1
        for: 10m
        labels: { severity: page }
        annotations:
          summary: 'The disk of {{ $labels.instance }} is stalling: a write takes {{ $value | humanizeDuration }}'
          description: 'Its partitions depend on the disks of the other nodes. docs/operate/nodes.md says how to replace it.'
      - alert: MillraceSlowAppends
        expr: histogram_quantile(0.99, rate(millrace_append_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'The p99 append latency is {{ $value | humanizeDuration }} on {{ $labels.instance }}'
      - alert: MillraceNodeBusy
        expr: avg_over_time(millrace_loop_busy_ratio[10m]) > 0.9
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} is busy {{ $value | humanizePercentage }} of the time'
      - alert: MillraceClockInDoubt
        expr: millrace_clock_in_doubt == 1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'The clock of {{ $labels.instance }} differs from the others'
          description: 'Time-based retention and delays are suspended until the clock is corrected.'
      - alert: MillraceCertificateEnds
        expr: millrace_certificate_expiry_seconds - time() < 20 * 86400
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
      - alert: MillraceCertificateEndsToday
        expr: millrace_certificate_expiry_seconds - time() < 86400 unless changes(millrace_certificate_expiry_seconds[1d]) > 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: 'The certificate of {{ $labels.instance }} expires within a day; connections will then fail'
      - alert: MillraceBackupOld
        # For daily backups. With an archiver, which records a backup every five minutes, change 26 * 3600 to 15 * 60.
        expr: time() - max without (instance, pod, node, zone) (millrace_backup_last_timestamp_seconds > 0) > 26 * 3600
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: 'The last whole backup is {{ $value | humanizeDuration }} old'
      - alert: MillraceProviderAway
        expr: time() - (millrace_openid_away_since_seconds > 0) > 300
        labels: { severity: ticket }
        annotations:
          summary: '{{ $labels.instance }} has failed to fetch keys from {{ $labels.issuer }} for {{ $value | humanizeDuration }}'
          description: 'Tokens signed with known keys are still accepted. The node logs the cause.'
      - alert: MillraceProviderSettingsDiffer
        expr: count without (instance, pod, node, zone, digest) (max without (instance, pod, node, zone) (millrace_openid_settings_info)) > 1
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: 'The nodes give different permissions to the accounts of {{ $labels.issuer }}'
          description: 'Give all nodes the same auth.openid, and restart them.'
      - alert: MillraceSchedulesLate
        expr: millrace_scheduled_late_seconds > 60
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'Scheduled records of {{ $labels.instance }} are {{ $value | humanizeDuration }} late'
      - alert: MillraceOutboxStuck
        expr: max without (instance, pod, node, zone) (millrace_outbox_oldest_seconds) > 60
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'Results of jobs of {{ $labels.topic }} have not reached their topics for {{ $value | humanizeDuration }}'
          description: 'millrace topics describe {{ $labels.topic }} shows their destinations and the cause of the delay.'
      - alert: MillraceFlowStalled
        expr: max without (instance, pod, node, zone) (millrace_flow_stalled_seconds) > 3600
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: 'Flow {{ $labels.flow }} of {{ $labels.topic }} has made no progress for {{ $value | humanizeDuration }}'
          description: 'millrace flows describe says what it waits for. millrace flows list {{ $labels.topic }} --state waiting shows the others.'
      - alert: MillraceResultsDropped
        expr: sum without (instance, pod, node, zone) (increase(millrace_outbox_dropped_records_total[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: 'Results of jobs were dropped because their destination topic was deleted'
      - alert: MillraceIdsForgotten
        expr: max without (instance, pod, node, zone, part) (increase(millrace_contradictions_total{part="schedules"}[1h])) > 0
        labels: { severity: ticket }
        annotations:
          summary: 'A partition has lost its record ids: retries of appends from the last day may be stored twice'
          description: 'docs/operate/troubleshooting.md says more. The log of each node with a replica names the partition.'
  - name: millrace-groups
    rules:
      # Parked records wait for a person, not for a worker.
      - record: millrace:group_open_records
        expr: sum without (instance, pod, node, zone) (millrace_group_unsettled_records - millrace_group_parked_records)
      # What a worker should get now. The second half is for older nodes, which do not count that.
      - record: millrace:group_ready_records
        expr: >-
          sum without (instance, pod, node, zone)
          (millrace_group_ready_records or (millrace_group_unsettled_records - millrace_group_parked_records))
          unless max without (instance, pod, node, zone) (millrace_group_paused) == 1
      - record: millrace:group_handed_out_records
        expr: sum without (instance, pod, node, zone) (millrace_group_handed_out_records)
      # A worker is connected to every node that leads a partition.
      - record: millrace:group_members
        expr: max without (instance, pod, node, zone) (millrace_group_members)
      - record: millrace:group_done_records:rate10m
        expr: sum without (instance, pod, node, zone) (rate(millrace_group_done_records_total[10m]))
      # Workers that take records over HTTP are members only during a call.
      - alert: MillraceNoWorkers
        expr: >-
          millrace:group_ready_records > 0 and millrace:group_members == 0
          unless millrace:group_handed_out_records > 0
          unless sum without (instance, pod, node, zone) (rate(millrace_group_done_records_total[2m])) > 0
        for: 5m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} records of {{ $labels.topic }} wait for group {{ $labels.group }}, and no worker runs'
      # A Kafka consumer that begins at the end of a partition commits nothing there until a record comes.
      - alert: MillraceWorkersStuck
        expr: >-
          millrace:group_ready_records > 0 and millrace:group_members > 0 and millrace:group_done_records:rate10m == 0
          unless millrace:group_handed_out_records > 0
          unless millrace:group_ready_records <= sum without (instance, pod, node, zone) (millrace_group_unbegun_records)
        for: 15m
        labels: { severity: page }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} is making no progress, and {{ $value }} records wait'
          description: '`millrace groups describe` shows which worker holds them, and since when.'
      # A long job and a handler that hangs look the same. If your jobs take more than an hour, wait longer here and below.
      - alert: MillraceHandlersDoNotEnd
        expr: >-
          millrace:group_ready_records > 0 and millrace:group_handed_out_records > 0
          and millrace:group_done_records:rate10m == 0
        for: 1h
        labels: { severity: page }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} has finished nothing for an hour, and {{ $value }} records wait'
          description: '`millrace groups describe` shows which worker holds which record, and since when.'
      - alert: MillraceRecordHeldLong
        expr: max without (instance, pod, node, zone) (millrace_group_held_seconds) > 6 * 3600
        labels: { severity: ticket }
        annotations:
          summary: 'A worker of group {{ $labels.group }} has held a record of {{ $labels.topic }} for {{ $value | humanizeDuration }}'
          description: '`millrace groups take-back` redelivers the record to another worker.'
      # One record that fails again and again stays below this number.
      - alert: MillraceHandlersFail
        expr: >-
          sum without (instance, pod, node, zone) (increase(millrace_group_failed_attempts_total[10m])) > 20
          and millrace:group_done_records:rate10m == 0
        for: 10m
        labels: { severity: page }
        annotations:
          summary: 'Every attempt of group {{ $labels.group }} of {{ $labels.topic }} fails'
          description: '`millrace groups records` lists the reasons.'
      - alert: MillraceGroupBehind
        expr: millrace:group_ready_records > 1000 and deriv(millrace:group_ready_records[15m]) > 0
        for: 30m
        labels: { severity: ticket }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} is {{ $value }} records behind, and the lag is growing'
      - alert: MillraceGroupLeftPaused
        expr: millrace:group_open_records > 0 and max without (instance, pod, node, zone) (millrace_group_paused) == 1
        for: 1d
        labels: { severity: ticket }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} has been paused for a day, and {{ $value }} records wait'
          description: '`millrace groups resume` hands them out.'
      - alert: MillraceRecordsParked
        expr: sum without (instance, pod, node, zone) (millrace_group_parked_records) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: '{{ $value }} records of {{ $labels.topic }} are parked in group {{ $labels.group }}'
          description: '`millrace groups keys` lists the keys that wait behind them. `millrace groups retry` redelivers them; `millrace groups drop` discards them.'
      - alert: MillraceParkedJobsStopGroup
        expr: sum without (instance, pod, node, zone) (millrace_group_parking_critical_partitions) > 0
        labels: { severity: page }
        annotations:
          summary: 'Parked jobs stop group {{ $labels.group }} of {{ $labels.topic }} in {{ $value }} partitions, or soon will'
          description: '`millrace groups keys` lists the keys that wait. `millrace groups retry` or `drop` frees them.'
      # A letter normally waits for milliseconds, so most scrapes find none.
      - alert: MillraceLettersWait
        expr: sum without (instance, pod, node, zone) (millrace_group_waiting_letters) > 0
        for: 15m
        labels: { severity: page }
        annotations:
          summary: '{{ $value }} dead letters of group {{ $labels.group }} of {{ $labels.topic }} have not reached their topic'
          description: '`millrace groups describe` says why.'
      - alert: MillraceGroupHeldBack
        expr: >-
          sum without (instance, pod, node, zone) (millrace_group_held_back_partitions) > 0
          unless millrace:group_ready_records == 0
          unless max without (instance, pod, node, zone) (millrace_group_paused) == 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: 'Group {{ $labels.group }} of {{ $labels.topic }} gets no new records in {{ $value }} partitions'
          description: >-
            Too many records have failed, are in progress, or wait for a blocked key. `millrace groups describe` names the
            partition and that key: unblock or erase it, or raise `limits.stateBytesMax`.
      # The count of a partition moves with its leader. Meanwhile the sum lacks it, or has it twice for a moment.
      - record: millrace:group_removed_records
        expr: sum without (instance, pod, node, zone) (millrace_group_removed_records)
      - record: millrace:group_removed_records:min3m
        expr: min_over_time(millrace:group_removed_records[3m])
      - alert: MillraceRecordsRemoved
        expr: millrace:group_removed_records:min3m - max_over_time(millrace:group_removed_records:min3m[2h] offset 15m) > 0
        labels: { severity: page }
        annotations:
          summary: 'Retention has removed {{ $value }} records of {{ $labels.topic }} that group {{ $labels.group }} had not processed'
