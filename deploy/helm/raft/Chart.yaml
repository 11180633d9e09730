apiVersion: v2
name: raft
description: Raft.Host, or your own RaftAkka application, as a cluster whose members follow its pods.
version: 0.5.0
appVersion: 0.5.0
kubeVersion: ">=1.34.0-0"
