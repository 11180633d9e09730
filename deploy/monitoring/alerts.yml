# Alerts for Prometheus, for groups whose servers are scraped at /metrics (docs/run.md, Monitoring).
# alerts.test.yml shows when they fire: promtool test rules deploy/monitoring/alerts.test.yml
groups:
  - name: raft
    rules:
      - alert: RaftNoLeader
        expr: max by (group) (raft_has_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Group {{ $labels.group }} has no leader, so nobody can write.
          description: Is a majority of its servers running, and do they reach one another?

      - alert: RaftServerWithoutLeader
        expr: (raft_has_leader == 0) and on (group) (max by (group) (raft_has_leader) == 1)
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} hears no leader, and others do.
          description: Look at its network, and at `notServing` in its /status.

      - alert: RaftQuorumAtRisk
        expr: >-
          (raft_voters_reachable <= floor(raft_voters_configured / 2) + 1)
          and (raft_voters_reachable < raft_voters_configured)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: If one more server of group {{ $labels.group }} fails, nobody can write.
          description: /status of {{ $labels.server }}, the leader, says who does not answer. Bring that server back.

      - alert: RaftLeaderChangesOften
        expr: max by (group) (increase(raft_leader_changes_total[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} has changed its leader more than three times in 15 minutes.
          description: Disks, processors or the network are too slow for its timeouts, or servers restart.

      - alert: RaftOutcomeUnknown
        expr: sum by (group) (increase(raft_proposals_lost_total[15m])) > 5
        labels: { severity: warning }
        annotations:
          summary: Clients of group {{ $labels.group }} do not know whether some writes were done.
          description: A leader failed with writes under way. Look at why, and at what your clients do then.

      - alert: RaftOverloaded
        expr: sum by (group) (rate(raft_proposals_refused_total{reason=~"overloaded|timeout"}[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Group {{ $labels.group }} refuses writes, because more come than it can take.
          description: The durations of commits, journal and state machine show what is slow.

      - alert: RaftSlowJournal
        expr: >-
          histogram_quantile(0.99, sum by (group, server, le) (rate(raft_journal_write_duration_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One in a hundred writes to the journal of {{ $labels.server }} takes more than 0.5 s.
          description: Look at its disk. A leader whose journal hangs makes way for another server.

      - alert: RaftSlowNetwork
        expr: >-
          histogram_quantile(0.99, sum by (group, server, peer, le) (rate(raft_replication_rtt_seconds_bucket[5m]))) > 0.15
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: One in a hundred heartbeats from {{ $labels.server }} to {{ $labels.peer }} takes more than 150 ms.
          description: Look at the network between them, and at the processors of both.

      - alert: RaftFollowerBehind
        expr: min_over_time(raft_follower_lag[10m]) > 1000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.peer }} of group {{ $labels.group }} has been far behind for 15 minutes.
          description: Is it running, and is its disk as fast as the others'?

      - alert: RaftNodeRestarts
        expr: increase(raft_node_restarts_total[15m]) > 2
        labels: { severity: warning }
        annotations:
          summary: The node of {{ $labels.server }} in group {{ $labels.group }} fails again and again.
          description: Its log has the reason, in the line "is down (…) and starts again in …".

      - alert: RaftSnapshotsFail
        expr: increase(raft_snapshot_failures_total[1h]) > 3
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} cannot take, send or receive snapshots.
          description: Its log has the reason. Meanwhile its log of commands grows on the disk.

      - alert: RaftIntegrityProblem
        expr: raft_integrity_problem > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} knows of damage or divergence that is not repaired.
          description: Its status has the reason in integrity.problem (docs/repair.md, Replicas that differ).

      - alert: RaftReplicaRepaired
        expr: increase(raft_integrity_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: Server {{ $labels.server }} of group {{ $labels.group }} has repaired damaged or diverged data.
          description: Its log has the cause. Check its disk, its memory, and whether it runs the same build as the others.

      - alert: RaftCertificateEnds
        expr: remoting_certificate_remaining_days < 14
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.instance }} is valid for less than 14 days, and then the others refuse it.
          description: Renew it, and put the new file in its place (docs/protect.md, Certificates).
