# Sends the log archive of docker-compose.yml to a bucket of MinIO, encrypted, instead of a shared volume.
# Create a key once, and keep it: without it, nothing can be restored.
#   export RAFT_BACKUP_KEY=$(openssl rand -hex 32)
#   docker-compose -f docker-compose.yml -f deploy/compose/minio.yml up --build
#   docker-compose exec n1 dotnet Raft.Host.dll archive list
# This shows the settings. A real bucket belongs on other machines, with credentials of its own.
version: "3.8"

x-node: &node
  environment:
    Raft__Backup__Url: s3://backups/kv?endpoint=http://minio:9000
    Raft__Backup__EncryptionKey: ${RAFT_BACKUP_KEY:?create one with openssl rand -hex 32}
    AWS_ACCESS_KEY_ID: raft
    AWS_SECRET_ACCESS_KEY: only-an-example

services:
  # The servers never create a bucket. MinIO takes each directory in its data directory for one.
  minio:
    image: quay.io/minio/minio:RELEASE.2025-01-20T14-49-07Z
    entrypoint: ["sh", "-c", "mkdir -p /data/backups && exec minio server /data"]
    environment:
      MINIO_ROOT_USER: raft
      MINIO_ROOT_PASSWORD: only-an-example
    restart: unless-stopped
    volumes: ["minio-data:/data"]

  n1: *node
  n2: *node
  n3: *node
  n4: *node
  n5: *node

volumes:
  minio-data:
