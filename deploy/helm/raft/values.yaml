# docs/operations/kubernetes.md explains these values, and creates the secret that has the release's name.

# The number of servers: at least 3, and preferably odd. 0 stops all, and keeps their volumes.
replicas: 3

# The image of Raft.Host, 0.5.0 or later. It needs no shell. It also provides raftctl to the pods of an application.
hostImage: raftakka-host:0.5.0

application:
  # Your own image, based on the ASP.NET Core runtime image. It needs no shell. Empty: run Raft.Host.
  image: ""
  # The prefix that it passes to MapRaft. It serves HTTP on port 8080.
  path: /raft

# Whether an installation runs `raftctl init`. Turn it off if you will restore a backup. An upgrade runs it only after a
# failed installation.
init: true

# Further environment variables, such as Raft__HeartbeatTimeout: 2s. They override those that the chart sets.
env: {}

# Use block storage, not a shared file system. An empty class is the cluster's default.
storage: { size: 10Gi, class: "" }

# The store of the log archive. Without a URL or a claim, nothing is backed up.
backup:
  # A bucket, such as s3://my-bucket/kv?region=eu-west-1 or azblob://my-container/kv?account=myaccount.
  url: ""
  # The name of a ReadWriteMany claim, which is mounted at /backups, and is used if there is no URL.
  claim: ""
  # The name of a secret whose keys become environment variables: Raft__Backup__EncryptionKey, and credentials such as
  # AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AZURE_STORAGE_CONNECTION_STRING.
  # A bucket needs that key, or the value none. Your own application also needs the package Raft.S3 or Raft.Azure.
  secret: ""
  # The time between two bases, which are complete copies of a group, and how many such intervals can be restored.
  interval: 6h
  keep: 28

# These give the pods a cloud identity instead of credentials, such as eks.amazonaws.com/role-arn, or
# azure.workload.identity/client-id with the label azure.workload.identity/use: "true".
serviceAccountAnnotations: {}
podLabels: {}

# No CPU limit, because a throttled leader misses heartbeats. Memory must hold the state twice.
resources:
  requests: { cpu: 500m, memory: 2Gi }
  limits: { memory: 2Gi }

# How long a stopping pod may wait until no quorum needs it, or until its replicas have moved. One that has failed its
# liveness probe gets 30 s.
terminationGracePeriodSeconds: 3600

# Whether to create a PodMonitor of the Prometheus Operator for /metrics.
podMonitor: false

clusterDomain: cluster.local
