- name: Overview
  href: README.md
- name: Guide
  items:
  - name: Tutorial
    href: guide/tutorial.md
  - name: Concepts and guarantees
    href: guide/concepts.md
  - name: What to choose
    href: guide/choosing.md
  - name: Raft in your Akka.Cluster
    href: guide/akka-cluster.md
  - name: State machines
    href: guide/state-machines.md
  - name: Tables
    href: guide/tables.md
  - name: Timers and the outbox
    href: guide/timers-and-outbox.md
  - name: Releases
    href: guide/releases.md
  - name: Low-level state machines
    href: guide/low-level-state-machines.md
  - name: Serialization
    href: guide/serialization.md
  - name: Hosting
    href: guide/hosting.md
  - name: Dictionaries
    href: guide/collections.md
  - name: Locks
    href: guide/locks.md
  - name: Entities
    href: guide/entities.md
  - name: Beyond one group
    href: guide/several-groups.md
  - name: Testing your application
    href: guide/testing.md
  - name: Migrating
    href: guide/migrating.md
- name: Operations
  items:
  - name: Deployment
    href: operations/deployment.md
  - name: Capacity planning
    href: operations/capacity.md
  - name: Kubernetes
    href: operations/kubernetes.md
  - name: Security
    href: operations/security.md
  - name: Monitoring
    href: operations/monitoring.md
  - name: Dashboard
    href: operations/dashboard.md
  - name: Maintenance
    href: operations/maintenance.md
  - name: Backup and restore
    href: operations/backup.md
  - name: Tables, timers and messages
    href: operations/data.md
  - name: Keys and dictionaries
    href: operations/keys.md
  - name: Troubleshooting
    href: operations/troubleshooting.md
- name: Reference
  items:
  - name: Settings
    href: reference/settings.md
  - name: Messages
    href: reference/messages.md
  - name: Host
    href: reference/host.md
  - name: Keys over HTTP
    href: reference/keys.md
  - name: Performance
    href: reference/performance.md
  - name: Glossary
    href: reference/glossary.md
- name: Internals
  items:
  - name: Architecture
    href: internals/architecture.md
  - name: The typed layer
    href: internals/typed-layer.md
  - name: Recovery and integrity
    href: internals/recovery.md
  - name: The log archive
    href: internals/archive.md
  - name: Threading
    href: internals/threading.md
  - name: hashicorp/raft
    href: internals/hashicorp-raft.md
  - name: Testing RaftAkka
    href: internals/testing.md
  - name: Threat model
    href: internals/threat-model.md
- name: API
  href: ../artifacts/api/toc.yml
