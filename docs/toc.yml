- name: Raft in ten minutes
  href: concepts.md
- name: Tutorial
  href: tutorial.md
- name: In your application
  items:
  - name: Hosting
    href: hosting.md
  - name: Settings
    href: settings.md
  - name: Dashboard and raftctl
    href: aspnetcore.md
  - name: Aspire
    href: aspire.md
- name: State machines
  href: state-machines.md
- name: A state on disk
  href: durable-state.md
- name: Dictionaries
  items:
  - name: A dictionary that processes share
    href: collections.md
  - name: Settings that change at run time
    href: shared-settings.md
  - name: Data protection keys
    href: data-protection.md
- name: Locks and elections
  href: coordination.md
- name: Entities
  items:
  - name: Entities without a database
    href: entities.md
  - name: Disk, backup and migration
    href: entities-operations.md
  - name: Checksums and file format
    href: entities-integrity.md
  - name: In partitions
    href: entities-partitions.md
  - name: How it is tested
    href: entities-testing.md
- name: Partitions
  items:
  - name: A state in many groups
    href: partitions.md
  - name: How it works
    href: partitions-design.md
- name: Testing
  href: testing-applications.md
- name: Production
  href: production.md
- name: Operations
  items:
  - name: Set up
    href: set-up.md
  - name: Protect
    href: protect.md
  - name: Run
    href: run.md
  - name: Repair
    href: repair.md
  - name: Replica integrity
    href: integrity.md
  - name: Kubernetes
    href: kubernetes.md
- name: Metrics and traces
  href: metrics.md
- name: Protocol
  href: protocol.md
- name: Migrating
  href: migrating.md
- name: Glossary
  href: glossary.md
- name: Questions
  href: faq.md
- name: API
  href: ../artifacts/api/toc.yml
