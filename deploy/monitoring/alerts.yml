# Prometheus alerts for groups whose servers are scraped at /metrics (docs/reference/host.md, Metrics and traces).
# alerts.test.yml tests when they fire: promtool test rules deploy/monitoring/alerts.test.yml
# The labels cluster, namespace and job tell installations apart, so all servers of one must have the same ones.
groups:
  - name: raft
    rules:
      - alert: RaftNoLeader
        expr: max by (cluster, namespace, job, group) (raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Group {{ $labels.group }} has no leader and cannot accept writes.
          description: Check that a majority of its servers is running and that they can reach one another.

      - alert: RaftServerWithoutLeader
        expr: >-
          (raft_has_leader == 0)
          and on (cluster, namespace, job, group) (max by (cluster, namespace, job, group) (raft_has_leader) == 1)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} has no leader, although other servers do.
          description: Check its network, and `notServing` in its /status.

      - alert: RaftQuorumAtRisk
        expr: >-
          (raft_failures_tolerated < 1)
          and (raft_voters_reachable < raft_voters_configured)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: Group {{ $labels.group }} will lose its quorum if one more server fails.
          description: /status on the leader, {{ $labels.server }}, shows which server is unreachable. Restore that server.

      - alert: RaftLeaderChangesOften
        expr: max by (cluster, namespace, job, group) (increase(raft_leader_changes_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} changed leader more than three times in 15 minutes.
          description: Disks, CPUs or the network are too slow for the configured timeouts, or servers are restarting.

      - alert: RaftOutcomeUnknown
        expr: sum by (cluster, namespace, job, group) (increase(raft_proposals_lost_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: Some writes to group {{ $labels.group }} ended with an unknown outcome.
          description: A leader failed with writes in flight. Find the cause, and check how your clients handle unknown outcomes.

      - alert: RaftOverloaded
        expr: sum by (cluster, namespace, job, group) (rate(raft_proposals_refused_total{reason=~"overloaded.*|timeout"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} is overloaded and is rejecting writes.
          description: Compare the commit, journal write and apply latencies to find the bottleneck.

      - alert: RaftSlowJournal
        expr: >-
          histogram_quantile(0.99,
          sum by (cluster, namespace, job, group, server, le) (rate(raft_journal_write_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The p99 journal write latency on {{ $labels.server }} exceeds 0.5 s.
          description: Check its disk. A leader whose journal stalls steps down.

      - alert: RaftSlowNetwork
        expr: >-
          histogram_quantile(0.99,
          sum by (cluster, namespace, job, group, server, peer, le) (rate(raft_replication_rtt_seconds_bucket[5m]))) > 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The p99 heartbeat round-trip time from {{ $labels.server }} to {{ $labels.peer }} exceeds 150 ms.
          description: Check the network between them, and the CPU load on both.

      - alert: RaftFollowerBehind
        expr: min_over_time(raft_follower_lag[10m]) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.peer }} of group {{ $labels.group }} has lagged by over 1000 entries for 15 minutes.
          description: Check that it is running and that its disk is as fast as those of the other servers.

      - alert: RaftStateMachineStalled
        expr: (raft_commit_index > raft_apply_index) and (changes(raft_apply_index[2m]) == 0)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} does not apply its committed entries.
          description: See `notServing` in its /status.

      - alert: RaftNodeRestarts
        expr: increase(raft_node_restarts_total[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: The node of {{ $labels.server }} in group {{ $labels.group }} is restarting repeatedly.
          description: The server logs the cause in the message "is down (…) and will restart in …".

      - alert: RaftSnapshotsFail
        expr: increase(raft_snapshot_failures_total[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} is failing to take, send or receive snapshots.
          description: The server logs the cause. Until it is fixed, the Raft log keeps growing on disk.

      - alert: RaftDiskLow
        expr: >-
          max by (cluster, namespace, job, server)
          (raft_disk_free_bytes < clamp_min(2 * raft_disk_reserve_bytes, 1024 * 1024 * 1024))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.server }} has less than 1 GiB, or less than twice its reserve, left.
          description: Delete data or enlarge the disk (docs/operations/troubleshooting.md, Disk full).

      - alert: RaftDiskFull
        expr: sum by (cluster, namespace, job, group) (rate(raft_proposals_refused_total{reason="disk_full"}[5m])) > 0
        labels: { severity: critical }
        annotations:
          summary: Group {{ $labels.group }} is rejecting writes, because its disks are down to their reserve.
          description: Delete data or enlarge the disks; writing resumes by itself.

      - alert: RaftQuotaNearlyUsed
        expr: max by (cluster, namespace, job, group) (raft_quota_utilization) >= 0.75
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} uses 75% or more of a quota, and will reject writes at 100%.
          description: Remove data, or raise the quota (docs/guide/collections.md, Quota).

      - alert: RaftOutboxStuck
        expr: max by (cluster, namespace, job, group) (raft_outbox_age_seconds) > 300
        labels: { severity: warning }
        annotations:
          summary: An outbox message of group {{ $labels.group }} has waited for more than five minutes.
          description: Fix its handler, or drop it (docs/operations/troubleshooting.md, Stuck outbox).

      - alert: RaftEffectsWaitForOperator
        expr: max by (cluster, namespace, job, group) (raft_timers_parked + raft_outbox_parked + raft_effects_paused) > 0
        labels: { severity: warning }
        annotations:
          summary: Timers or outbox messages of group {{ $labels.group }} are parked or paused.
          description: Retry, drop or resume them (docs/operations/troubleshooting.md, Stuck outbox).

      - alert: RaftIntegrityProblem
        expr: raft_integrity_problem > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} reports unrepaired corruption or divergence.
          description: See integrity.problem in its status (docs/operations/state-faults.md, Damaged or diverged state).

      - alert: RaftReplicaRepaired
        # A repair at startup precedes the first scrape, so a new pod's counter never increases.
        expr: >-
          increase(raft_integrity_repairs_total[1h]) > 0
          or (raft_integrity_repairs_total > 0 unless last_over_time(raft_integrity_repairs_total[1d] offset 1h))
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} repaired corrupt or diverged data.
          description: The server logs the cause. Check its disk and memory, and that it runs the same build as the others.

      - alert: RaftCertificateEnds
        expr: remoting_certificate_remaining_days < 14
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in less than 14 days, after which peers will reject it.
          description: Renew it and replace the certificate file (docs/operations/security.md, Certificates).

      # A server that is cut off from the leader cannot know that the archive has advanced, so the lowest lag counts.
      - alert: RaftArchiveBehind
        expr: min by (cluster, namespace, job, group) (raft_archive_lag_seconds) > 60
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The loss of all servers would cost group {{ $labels.group }} {{ $value | humanizeDuration }} of writes.
          description: The log archive is behind. 'raftctl status' gives the store's error (docs/operations/archive.md).

      - alert: RaftArchiveLoss
        expr: max by (cluster, namespace, job, group) (raft_archive_lost) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The log archive of group {{ $labels.group }} has lost restore points.
          description: Objects in the store were deleted or changed (docs/operations/archive.md, Lost restore points).

      # An open timeline of another history, a follower's wrong key and an overdue base do not raise the lag.
      - alert: RaftArchiveUnhealthy
        expr: raft_archive_healthy == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} may be unable to restore the latest writes of group {{ $labels.group }}.
          description: Its health check 'archive' gives the reason (docs/operations/archive.md, Health).
