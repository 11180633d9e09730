# Tests when the alerts fire: promtool test rules deploy/monitoring/alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 30s
tests:
  - name: One of three servers fails, and then the leader fails.
    interval: 30s
    input_series:
      - { series: 'raft_has_leader{group="kv", server="n1"}', values: '1x19 0x30' }
      - { series: 'raft_voters_configured{group="kv", server="n2"}', values: '3x19' }
      - { series: 'raft_voters_reachable{group="kv", server="n2"}', values: '3x9 2x9' }
      - { series: 'raft_failures_tolerated{group="kv", server="n2"}', values: '1x9 0x9' }
    promql_expr_test:
      - { eval_time: 5m, expr: 'ALERTS{alertstate="firing"}' }
      - eval_time: 9m
        expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="RaftQuorumAtRisk", group="kv"}', value: 1 }]
      - eval_time: 16m
        expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="RaftNoLeader", group="kv"}', value: 1 }]

  - name: One of two installations with equal names has no leader, and a new pod of it has repaired its journal.
    interval: 1m
    input_series:
      - { series: 'raft_has_leader{namespace="shop", job="kv", group="kv", server="kv-0"}', values: '1 0x12' }
      - { series: 'raft_has_leader{namespace="billing", job="kv", group="kv", server="kv-0"}', values: '1x13' }
      - { series: 'raft_has_leader{namespace="shop", job="cache", group="kv", server="kv-0"}', values: '1x13' }
      - { series: 'raft_integrity_repairs_total{namespace="shop", job="kv", group="kv", server="kv-0"}', values: '_x5 1x8' }
    promql_expr_test:
      - eval_time: 11m
        expr: count by (alertname, namespace, job) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="RaftNoLeader", namespace="shop", job="kv"}', value: 1 }
          - { labels: '{alertname="RaftReplicaRepaired", namespace="shop", job="kv"}', value: 1 }

  - name: A group that stays available while every other alert fires.
    interval: 30s
    input_series:
      - { series: 'raft_has_leader{group="kv", server="n1"}', values: '1x60' }
      - { series: 'raft_has_leader{group="kv", server="n2"}', values: '0x60' }
      - { series: 'raft_leader_changes_total{group="kv", server="n1"}', values: '0+1x60' }
      - { series: 'raft_proposals_lost_total{group="kv", server="n1"}', values: '0+1x60' }
      - { series: 'raft_proposals_refused_total{group="kv", server="n1", reason="overloaded"}', values: '0+1x60' }
      - { series: 'raft_journal_write_duration_seconds_bucket{group="kv", server="n1", le="0.5"}', values: '0+9x60' }
      - { series: 'raft_journal_write_duration_seconds_bucket{group="kv", server="n1", le="1"}', values: '0+10x60' }
      - { series: 'raft_journal_write_duration_seconds_bucket{group="kv", server="n1", le="+Inf"}', values: '0+10x60' }
      - { series: 'raft_replication_rtt_seconds_bucket{group="kv", server="n1", peer="n2", le="0.15"}', values: '0+9x60' }
      - { series: 'raft_replication_rtt_seconds_bucket{group="kv", server="n1", peer="n2", le="0.25"}', values: '0+10x60' }
      - { series: 'raft_replication_rtt_seconds_bucket{group="kv", server="n1", peer="n2", le="+Inf"}', values: '0+10x60' }
      - { series: 'raft_follower_lag{group="kv", server="n1", peer="n2"}', values: '5000x60' }
      - { series: 'raft_node_restarts_total{group="kv", server="n2"}', values: '0+1x60' }
      - { series: 'raft_snapshot_failures_total{group="kv", server="n2"}', values: '0+1x60' }
      - { series: 'raft_integrity_problem{group="kv", server="n1"}', values: '0x60' }
      - { series: 'raft_integrity_problem{group="kv", server="n2"}', values: '1x60' }
      - { series: 'raft_disk_free_bytes{group="kv", server="n1"}', values: '3000000000x60' }
      - { series: 'raft_disk_reserve_bytes{group="kv", server="n1"}', values: '268435456x60' }
      - { series: 'raft_disk_free_bytes{group="kv", server="n2"}', values: '3000000000x60' }
      - { series: 'raft_disk_reserve_bytes{group="kv", server="n2"}', values: '2000000000x60' }
      - { series: 'raft_proposals_refused_total{group="kv", server="n1", reason="disk_full"}', values: '0+1x60' }
      - { series: 'raft_quota_utilization{group="kv", server="n1"}', values: '0.8x60' }
      - { series: 'raft_quota_utilization{group="locks", server="n1"}', values: '0.7x60' }
      - { series: 'raft_outbox_age_seconds{group="seats", server="n1"}', values: '0+60x60' }
      - { series: 'raft_outbox_age_seconds{group="seats", server="n2"}', values: '0+60x60' }
      - { series: 'raft_outbox_age_seconds{group="stock", server="n1"}', values: '20x60' }
      - { series: 'raft_timers_parked{group="stock", server="n1"}', values: '1x60' }
      - { series: 'raft_outbox_parked{group="stock", server="n1"}', values: '0x60' }
      - { series: 'raft_effects_paused{group="stock", server="n1"}', values: '0x60' }
      - { series: 'raft_integrity_repairs_total{group="kv", server="n2"}', values: '0 1x59' }
      - { series: 'remoting_certificate_remaining_days{instance="n1:8080"}', values: '13x60' }
      - { series: 'remoting_certificate_remaining_days{instance="n2:8080"}', values: '80x60' }
    promql_expr_test:
      - eval_time: 30m
        expr: count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="RaftServerWithoutLeader"}', value: 1 }
          - { labels: '{alertname="RaftLeaderChangesOften"}', value: 1 }
          - { labels: '{alertname="RaftOutcomeUnknown"}', value: 1 }
          - { labels: '{alertname="RaftOverloaded"}', value: 1 }
          - { labels: '{alertname="RaftSlowJournal"}', value: 1 }
          - { labels: '{alertname="RaftSlowNetwork"}', value: 1 }
          - { labels: '{alertname="RaftFollowerBehind"}', value: 1 }
          - { labels: '{alertname="RaftNodeRestarts"}', value: 1 }
          - { labels: '{alertname="RaftSnapshotsFail"}', value: 1 }
          - { labels: '{alertname="RaftDiskLow"}', value: 1 }
          - { labels: '{alertname="RaftDiskFull"}', value: 1 }
          - { labels: '{alertname="RaftQuotaNearlyUsed"}', value: 1 }
          - { labels: '{alertname="RaftEffectsWaitForOperator"}', value: 1 }
          - { labels: '{alertname="RaftOutboxStuck"}', value: 1 }
          - { labels: '{alertname="RaftIntegrityProblem"}', value: 1 }
          - { labels: '{alertname="RaftReplicaRepaired"}', value: 1 }
          - { labels: '{alertname="RaftCertificateEnds"}', value: 1 }

  - name: One group's archive is behind, and another's only as a disconnected server sees it.
    interval: 1m
    input_series:
      - { series: 'raft_archive_lag_seconds{group="behind", server="n1"}', values: '0+60x20' }
      - { series: 'raft_archive_lag_seconds{group="current", server="n1"}', values: '0+60x20' }
      - { series: 'raft_archive_lag_seconds{group="current", server="n2"}', values: '1x20' }
    promql_expr_test:
      - eval_time: 10m
        expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="RaftArchiveBehind", group="behind"}', value: 1 }

  - name: One group's archive has lost restore points.
    interval: 1m
    input_series:
      - { series: 'raft_archive_lost{group="emptied", server="n1"}', values: '0 1x9' }
      - { series: 'raft_archive_lost{group="whole", server="n1"}', values: '0x10' }
    promql_expr_test:
      - eval_time: 5m
        expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="RaftArchiveLoss", group="emptied"}', value: 1 }

  - name: One server's archive stays unhealthy, and another's only after its start.
    interval: 1m
    input_series:
      - { series: 'raft_archive_healthy{server="n1"}', values: '0x20' }
      - { series: 'raft_archive_healthy{server="n2"}', values: '0 1x19' }
    promql_expr_test:
      - eval_time: 20m
        expr: count by (alertname, server) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="RaftArchiveUnhealthy", server="n1"}', value: 1 }

  - name: One state machine is blocked, one is busy, and one is idle.
    interval: 30s
    input_series:
      - { series: 'raft_commit_index{server="blocked"}', values: '9x20' }
      - { series: 'raft_apply_index{server="blocked"}', values: '8x20' }
      - { series: 'raft_commit_index{server="busy"}', values: '9+5x20' }
      - { series: 'raft_apply_index{server="busy"}', values: '8+5x20' }
      - { series: 'raft_commit_index{server="idle"}', values: '9x20' }
      - { series: 'raft_apply_index{server="idle"}', values: '9x20' }
    promql_expr_test:
      - eval_time: 9m
        expr: count by (alertname, server) (ALERTS{alertstate="firing"})
        exp_samples: [{ labels: '{alertname="RaftStateMachineStalled", server="blocked"}', value: 1 }]
