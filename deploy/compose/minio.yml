# Sends the log archive of docker-compose.yml to an S3 bucket, encrypted, instead of a shared volume. The server is SeaweedFS,
# because MinIO's images are no longer published.
# Create a key once, and keep it: without it, nothing can be restored.
#   export RAFT_BACKUP_KEY=$(openssl rand -hex 32)
#   docker-compose -f docker-compose.yml -f deploy/compose/minio.yml up --build
#   docker-compose exec n1 dotnet Raft.Host.dll archive list
# This shows the settings. A real bucket belongs on other machines, with credentials of its own.
version: "3.8"

x-credentials: &credentials
  AWS_ACCESS_KEY_ID: raft
  AWS_SECRET_ACCESS_KEY: only-an-example

x-node: &node
  environment:
    <<: *credentials
    Raft__Backup__Url: s3://backups/kv?endpoint=http://s3:8333
    Raft__Backup__EncryptionKey: ${RAFT_BACKUP_KEY:?create one with openssl rand -hex 32}
  # init refuses a store that it cannot list.
  depends_on:
    s3:
      condition: service_healthy

services:
  s3:
    image: chrislusf/seaweedfs:4.18
    # Only the S3 gateway checks credentials, so the other parts listen on loopback.
    entrypoint: ["weed", "server", "-dir=/data", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.volumeSizeLimitMB=256",
      "-volume.max=0", "-volume.preStopSeconds=0", "-s3", "-s3.ip.bind=0.0.0.0", "-s3.port.iceberg=0"]
    command: []
    environment: *credentials
    restart: unless-stopped
    # A graceful stop can take 30 s.
    stop_grace_period: 60s
    # The servers never create a bucket, so this check does.
    healthcheck:
      test:
        - CMD-SHELL
        - echo s3.bucket.list | weed shell | grep -q backups || { echo s3.bucket.create -name backups | weed shell; exit 1; }
      interval: 5s
      timeout: 20s
      start_period: 120s
    volumes: ["s3-data:/data"]

  n1: *node
  n2: *node
  n3: *node
  n4: *node
  n5: *node

volumes:
  s3-data:
