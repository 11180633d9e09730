version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule:
      interval: weekly
    groups:
      packages:
        patterns: ["*"]
    # The packages declare the lowest Akka.NET that works. .ci/newest-akka tries the newest.
    ignore:
      - dependency-name: "Akka*"
  - package-ecosystem: docker
    directory: /Raft.Host
    schedule:
      interval: weekly
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
