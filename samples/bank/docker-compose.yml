# The bank's three branches, each with its own container and volume. There is no database.
#   export RAFT_HTTP_TOKEN=$(openssl rand -hex 32)
#   dotnet build -c Release && docker-compose up -d
#   curl --retry 30 --retry-all-errors -X POST -H "Authorization: Bearer $RAFT_HTTP_TOKEN" http://127.0.0.1:5111/raft/init  # once
#   docker-compose run customers        # meanwhile: docker-compose kill b2 && docker-compose start b2
#   curl http://127.0.0.1:5111/accounts/ann
# The dashboard is at http://127.0.0.1:5111/raft. To operate it, sign in with that token.
# The branches communicate without TLS inside the Compose network. HTTP is published on loopback only.
version: "3.8"

x-bank: &bank
  image: mcr.microsoft.com/dotnet/aspnet:10.0
  entrypoint: ["dotnet", "/app/bank.dll"]
  working_dir: /bank
  environment:
    BANK_HOSTS: b1,b2,b3
    Raft__Tls__Insecure: "true"
    RAFT_HTTP_TOKEN: ${RAFT_HTTP_TOKEN:-}
  # Akka.Cluster terminates the process of a downed member. Restart it, because the Raft group needs that server.
  restart: unless-stopped
  stop_grace_period: 30s

services:
  b1:
    <<: *bank
    hostname: b1
    command: ["1"]
    ports: ["127.0.0.1:5111:5111"]
    volumes: ["./bin/Release/net10.0:/app:ro", "b1-data:/bank/data"]

  b2:
    <<: *bank
    hostname: b2
    command: ["2"]
    ports: ["127.0.0.1:5112:5112"]
    volumes: ["./bin/Release/net10.0:/app:ro", "b2-data:/bank/data"]

  b3:
    <<: *bank
    hostname: b3
    command: ["3"]
    ports: ["127.0.0.1:5113:5113"]
    volumes: ["./bin/Release/net10.0:/app:ro", "b3-data:/bank/data"]

  customers:
    <<: *bank
    profiles: ["customers"]
    command: ["customers", "30"]
    restart: "no"
    volumes: ["./bin/Release/net10.0:/app:ro"]

volumes:
  b1-data:
  b2-data:
  b3-data:
