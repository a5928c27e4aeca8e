groups:
  - name: odradek
    rules:
      - alert: OdradekCannotStoreWrites
        expr: odradek_ready == 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'see /readyz?verbose' }
      - alert: OdradekNoController
        expr: sum by (job) (kafka_controller_active) != 1 and sum by (job) (kafka_metadata_log_end_offset) > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'the cluster has no controller' }
      - alert: OdradekPartitionOffline
        expr: kafka_partitions_offline > 0
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'a log has failed, for example on a full disk' }
      - alert: OdradekWritesWait
        expr: odradek_rooms_longest_wait_seconds > 30
        for: 1m
        labels: { severity: critical }
        annotations: { summary: 'writes wait for a rule, a rate or the cluster' }
      - alert: OdradekPeerUnreachable
        expr: odradek_rooms_servers_unreachable > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          { summary: 'pages get nothing from the rooms of another server; the log has its address' }
      - alert: OdradekUnderReplicated
        expr: kafka_partitions_under_replicated > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a broker is down or behind' }
      - alert: OdradekCopyStalled
        expr: kafka_partitions_stalled > 0 or kafka_link_stalled > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a replica or a link makes no progress; the log has the reason' }
      - alert: OdradekRequestsFail
        expr: rate(kafka_request_failures_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'internal errors, see the log' }
      - alert: OdradekConnectionsRefused
        expr: rate(kafka_connections_refused_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a limit of connections is reached' }
      - alert: OdradekOverloaded
        expr: kafka_connections_waiting > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'more requests arrive than the broker can hold' }
      - alert: OdradekQueueGivesUp
        expr: increase(kafka_share_group_given_up_records_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: 'a queue gives up records' }
      - alert: OdradekRulesFail
        expr: rate(odradek_rooms_rule_failures_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a rule throws or hangs' }
      - alert: OdradekWritesRefused
        expr: sum by (job, topic) (rate(odradek_rooms_writes_total{outcome!~"Written|Abandoned|Cancelled"}[5m])) / sum by (job, topic) (rate(odradek_rooms_writes_total[5m])) > 0.05
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'over 5% of writes are refused' }
      - alert: OdradekDeliverySlow
        expr: histogram_quantile(0.99, rate(odradek_rooms_delivery_duration_seconds_bucket[5m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations: { summary: 'records reach pages late' }
      - alert: OdradekPeersApart
        expr: max by (job) (odradek_rooms_servers_apart) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          { summary: 'room servers form several groups, probably with different secrets' }
      - alert: OdradekHandlerBehind
        expr: max by (job, handler) (odradek_rooms_handler_lag_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a handler fails, is slow, or waits for a newer version' }
      - alert: OdradekWritesUnhandled
        expr: max by (job, handler) (odradek_rooms_handler_failures) > 0 or max by (job) (odradek_rooms_handler_abandoned_records) > 0
        labels: { severity: warning }
        annotations: { summary: 'a handler has given up writes, or left a backlog' }
      - alert: OdradekPostgresBehind
        expr: odradek_postgres_lag_seconds > 60 or odradek_postgres_table_problems > 0
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'rooms are behind their tables' }
      - alert: OdradekPostgresReconciling
        expr: odradek_postgres_reconciliations > 0
        for: 1h
        labels: { severity: warning }
        annotations: { summary: 'a reconciliation does not end, or begins again and again' }
      - alert: OdradekPostgresRejects
        expr: increase(odradek_postgres_rejected_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: 'changes from Postgres do not fit their topic' }
      - alert: OdradekGroupStalled
        expr: max by (job, topic, partition) (kafka_log_high_watermark) - on (job, topic, partition) group_right max by (job, group, topic, partition) (kafka_group_committed_offset and changes(kafka_group_committed_offset[10m]) == 0) > 100
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'a group is behind and commits nothing' }
      - alert: OdradekActorsWait
        expr: odradek_actors_partitions_waiting > 0 or odradek_actors_timer_delay_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations: { summary: 'actors take no steps' }
      - alert: OdradekActorStepsFail
        expr: increase(odradek_actors_set_aside_total[15m]) > 0
        labels: { severity: warning }
        annotations: { summary: 'events were set aside' }
