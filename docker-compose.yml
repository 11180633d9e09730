# Three servers that discover one another and form a group, each with its own container and volume.
# HTTP is published on ports 8080, 8081 and 8082, on loopback only, because it has no authentication.
#   docker-compose up --build         # in a script, with Compose v2: docker compose up --build --wait
#   curl -X PUT --data-binary hello http://127.0.0.1:8080/kv/greeting
#   docker-compose exec n1 dotnet Raft.Host.dll archive list
# Start two more servers, which join the group:
#   docker-compose --profile more up
# The servers authenticate one another with certificates, which the `certificates` service creates on first start.
# Here all certificates share one volume. On separate machines, give each server only its own directory
# (docs/operations/security.md, Certificates).
# Requires docker-compose 1.29 or later.
version: "3.8"

# Only the service `certificates` builds the image, because several builds of one tag can fail.
x-node: &node
  image: raftakka-host
  pull_policy: never
  command: ["node", "--config", "/app/hocon/discovery.conf"]
  restart: unless-stopped
  stop_grace_period: 15s
  depends_on:
    certificates:
      condition: service_completed_successfully
  healthcheck:
    test: ["CMD", "dotnet", "Raft.Host.dll", "healthcheck", "http://127.0.0.1:8080"]
    interval: 5s
    timeout: 5s
    retries: 3
    # A new server is healthy only after init.
    start_period: 120s

x-environment: &environment
  Raft__Group: kv
  Host__Seeds: n1:4053,n2:4053,n3:4053
  Raft__Discovery__BootstrapExpect: 3
  # Listen on all of the container's interfaces. The container's host name is the server's advertised name and its id.
  Raft__Listen: 0.0.0.0:4053
  Host__HttpUrl: http://*:8080
  Raft__Storage__Directory: /data
  # The log archive goes to a volume that all servers share. deploy/compose/minio.yml uses a bucket instead.
  Raft__Backup__Url: /backups
  Raft__Tls__Authority: /certificates/authority.pem
  # HTTP also listens on all of the container's interfaces, without TLS or authentication. It is published on loopback only.
  Host__Insecure: http

services:
  # Creates any missing certificates and exits. The CA's private key is in a volume that no server mounts.
  certificates:
    image: raftakka-host
    build:
      context: .
      dockerfile: Raft.Host/Dockerfile
    # The certificates are also valid for the group `locks` (hocon/locks.conf).
    command: ["certificates", "--out", "/certificates", "--authority", "/authority", "--servers", "n1,n2,n3,n4,n5",
      "--group", "kv,locks"]
    restart: "no"
    healthcheck:
      disable: true
    volumes: ["certificates:/certificates", "authority:/authority"]

  # Lets the new cluster serve, and remembers that. Servers that later lose their volumes wait for a restore.
  # It then stays idle, because `up --wait` takes a service that exits for a failure.
  init:
    image: raftakka-host
    pull_policy: never
    entrypoint: ["sh", "-ec"]
    command:
      - |
        trap 'exit 0' TERM INT
        if [ ! -e /data/done ]; then
          # A trap does not run while a command is in the foreground.
          dotnet Raft.Host.dll init --wait 300 & wait $$!
          touch /data/done
        fi
        sleep infinity & wait
    network_mode: service:n1
    depends_on: [n1, n2, n3]
    restart: "no"
    healthcheck:
      test: ["CMD", "test", "-e", "/data/done"]
      interval: 5s
      start_period: 300s
    volumes: ["init:/data"]

  n1:
    <<: *node
    hostname: n1
    environment:
      <<: *environment
      Raft__Tls__Certificate: /certificates/n1/n1.pfx
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["n1-data:/data", "backups:/backups", "certificates:/certificates:ro"]

  n2:
    <<: *node
    hostname: n2
    environment:
      <<: *environment
      Raft__Tls__Certificate: /certificates/n2/n2.pfx
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["n2-data:/data", "backups:/backups", "certificates:/certificates:ro"]

  n3:
    <<: *node
    hostname: n3
    environment:
      <<: *environment
      Raft__Tls__Certificate: /certificates/n3/n3.pfx
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["n3-data:/data", "backups:/backups", "certificates:/certificates:ro"]

  n4:
    <<: *node
    hostname: n4
    profiles: ["more"]
    environment:
      <<: *environment
      Raft__Discovery__BootstrapExpect: 0
      Raft__Tls__Certificate: /certificates/n4/n4.pfx
    volumes: ["n4-data:/data", "backups:/backups", "certificates:/certificates:ro"]

  n5:
    <<: *node
    hostname: n5
    profiles: ["more"]
    environment:
      <<: *environment
      Raft__Discovery__BootstrapExpect: 0
      Raft__Tls__Certificate: /certificates/n5/n5.pfx
    volumes: ["n5-data:/data", "backups:/backups", "certificates:/certificates:ro"]

volumes:
  n1-data:
  n2-data:
  n3-data:
  n4-data:
  n5-data:
  backups:
  certificates:
  authority:
  init:
