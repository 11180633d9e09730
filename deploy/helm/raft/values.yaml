# docs/operations/kubernetes.md explains these values, and creates the secret that has the release's name.

# The number of servers: at least 3, and preferably odd. 0 stops all, and keeps their volumes.
replicas: 3

# The image of Raft.Host. It also provides raftctl to the pods of an application.
hostImage: raftakka-host:0.3.0

application:
  # Your own image, based on the ASP.NET Core runtime image. Empty: run Raft.Host.
  image: ""
  # The prefix that it passes to MapRaft. It serves HTTP on port 8080.
  path: /raft

# Further environment variables, such as Raft__HeartbeatTimeout: 2s. They override those that the chart sets.
env: {}

# Use block storage, not a shared file system. An empty class is the cluster's default.
storage: { size: 10Gi, class: "" }

# The name of a ReadWriteMany claim for scheduled backups. Empty: none.
backup: { claim: "", interval: 6h, keep: 28 }

# No CPU limit, because a throttled leader misses heartbeats. Memory must hold the state twice.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }

# How long a stopping pod may wait until no quorum needs it, or until its replicas have moved.
terminationGracePeriodSeconds: 3600

# Whether to create a PodMonitor of the Prometheus Operator for /metrics.
podMonitor: false

clusterDomain: cluster.local
