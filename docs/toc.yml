- name: Overview
  href: ../README.md
- name: Start
  items:
  - name: Tutorial
    href: guide/tutorial.md
  - name: Concepts and guarantees
    href: guide/concepts.md
  - name: What to choose
    href: guide/choosing.md
  - name: Hosting
    href: guide/hosting.md
  - name: With actors
    href: guide/actors.md
  - name: Raft in your Akka.Cluster
    href: guide/akka-cluster.md
  - name: Coming from Redis or etcd
    href: guide/migrating.md
- name: Your own state
  items:
  - name: State machines
    href: guide/state-machines.md
  - name: Tables
    href: guide/tables.md
  - name: Timers and the outbox
    href: guide/timers-and-outbox.md
  - name: Serialization
    href: guide/serialization.md
  - name: Releases
    href: guide/releases.md
  - name: Testing
    href: guide/testing.md
  - name: Low-level state machines
    href: guide/low-level-state-machines.md
  - name: State on disk
    href: guide/state-on-disk.md
  - name: Beyond one group
    href: guide/several-groups.md
- name: Built-in features
  items:
  - name: Dictionaries
    href: guide/collections.md
  - name: Locks
    href: guide/locks.md
  - name: Features for ASP.NET Core
    href: guide/aspnet-core.md
  - name: Entities
    href: guide/entities.md
  - name: SQL journals
    href: guide/sql-journals.md
  - name: Akka leases
    href: guide/akka-leases.md
  - name: Your actor system
    href: guide/actor-systems.md
- name: Set up
  items:
  - name: Deployment
    href: operations/deployment.md
  - name: Security
    href: operations/security.md
  - name: Kubernetes
    href: operations/kubernetes.md
  - name: Backups
    href: operations/backup.md
  - name: Monitoring
    href: operations/monitoring.md
  - name: Discovery
    href: operations/discovery.md
  - name: Zones and sites
    href: operations/sites.md
  - name: Tuning
    href: operations/tuning.md
  - name: Capacity planning
    href: operations/capacity.md
- name: Operate
  items:
  - name: Restarts, upgrades and members
    href: operations/maintenance.md
  - name: Dashboard
    href: operations/dashboard.md
  - name: Tables, timers and messages
    href: operations/data.md
  - name: Keys and dictionaries
    href: operations/keys.md
  - name: The log archive
    href: operations/archive.md
  - name: Protect and erase data
    href: operations/stored-data.md
- name: Repair
  items:
  - name: Troubleshooting
    href: operations/troubleshooting.md
  - name: Restore, or undo a mistake
    href: operations/restore.md
  - name: Lost disks and lost quorum
    href: operations/lost-servers.md
  - name: Faults of a state machine
    href: operations/state-faults.md
- name: Look up
  items:
  - name: Settings
    href: reference/settings.md
  - name: All settings
    href: reference/all-settings.md
  - name: Raft.Host and raftctl
    href: reference/host.md
  - name: Commands
    href: reference/commands.md
  - name: HTTP routes
    href: reference/routes.md
  - name: Keys over HTTP
    href: reference/keys.md
  - name: Messages
    href: reference/messages.md
  - name: Failures
    href: reference/failures.md
  - name: Retries and overload
    href: reference/clients.md
  - name: Watches
    href: reference/watches.md
  - name: Restores in detail
    href: reference/restores.md
  - name: Metrics
    href: reference/metrics.md
  - name: Performance
    href: reference/performance.md
  - name: Glossary
    href: reference/glossary.md
- name: Internals
  items:
  - name: Architecture
    href: internals/architecture.md
  - name: Source layout
    href: internals/source-layout.md
  - name: hashicorp/raft
    href: internals/hashicorp-raft.md
  - name: Leadership
    href: internals/leadership.md
  - name: Storage
    href: internals/storage.md
  - name: Membership
    href: internals/membership.md
  - name: Order and time
    href: internals/applying.md
  - name: Transport
    href: internals/transport.md
  - name: Threading
    href: internals/threading.md
  - name: The typed layer
    href: internals/typed-layer.md
  - name: Rows
    href: internals/rows.md
  - name: Schemas
    href: internals/typed-releases.md
  - name: Recovery
    href: internals/recovery.md
  - name: Integrity
    href: internals/integrity.md
  - name: Writing the archive
    href: internals/archive.md
  - name: Replaying it
    href: internals/timelines.md
  - name: Threat model
    href: internals/threat-model.md
- name: Our tests
  items:
  - name: Running them
    href: internals/testing.md
  - name: Simulation
    href: internals/simulation.md
  - name: Product simulation
    href: internals/product-simulation.md
  - name: Scenarios
    href: internals/scenarios.md
  - name: Fuzzing
    href: internals/fuzzing.md
  - name: Recorded releases
    href: internals/recorded-releases.md
- name: Contributing
  items:
  - name: Changing the protocol
    href: internals/protocol-changes.md
  - name: Adding a setting
    href: internals/settings.md
  - name: Changing the dashboard
    href: internals/dashboard.md
  - name: Extending the simulation
    href: internals/simulation-changes.md
  - name: Writing the docs
    href: internals/writing-docs.md
  - name: The public API and releases
    href: internals/releasing.md
- name: API
  href: ../artifacts/api/toc.yml
