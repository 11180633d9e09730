# The shop's processes, each with its own container and volume. See README.md.
# They communicate without TLS inside the Compose network. HTTP is published on loopback only.
version: "3.8"

x-shop: &shop
  image: mcr.microsoft.com/dotnet/aspnet:10.0
  entrypoint: ["dotnet", "/app/shop.dll", "--contentRoot=/app"]
  # Akka.Cluster terminates the process of a downed member. Restart it, because the Raft group needs its server.
  restart: unless-stopped
  stop_grace_period: 60s

x-settings: &settings
  Cluster__Port: 4054
  Cluster__Seeds: s1:4054,s2:4054,s3:4054
  Raft__Servers: s1@s1:4053,s2@s2:4053,s3@s3:4053
  Raft__Storage__Directory: /data
  Raft__Tls__Insecure: "true"
  RAFT_HTTP_TOKEN: ${RAFT_HTTP_TOKEN:-}

services:
  s1:
    <<: *shop
    hostname: s1
    environment:
      <<: *settings
      Cluster__Host: s1
      Raft__ServerId: s1
    ports: ["127.0.0.1:5131:8080"]
    volumes: ["./service/bin/Release/net10.0:/app:ro", "./bin/tools:/tools:ro", "s1-data:/data"]

  s2:
    <<: *shop
    hostname: s2
    environment:
      <<: *settings
      Cluster__Host: s2
      Raft__ServerId: s2
    ports: ["127.0.0.1:5132:8080"]
    volumes: ["./service/bin/Release/net10.0:/app:ro", "./bin/tools:/tools:ro", "s2-data:/data"]

  s3:
    <<: *shop
    hostname: s3
    environment:
      <<: *settings
      Cluster__Host: s3
      Raft__ServerId: s3
    ports: ["127.0.0.1:5133:8080"]
    volumes: ["./service/bin/Release/net10.0:/app:ro", "./bin/tools:/tools:ro", "s3-data:/data"]

  s4:
    <<: *shop
    hostname: s4
    profiles: ["more"]
    environment:
      <<: *settings
      Cluster__Host: s4
      Raft__ServerId: s4
      Raft__Address: s4:4053
    ports: ["127.0.0.1:5134:8080"]
    volumes: ["./service/bin/Release/net10.0:/app:ro", "./bin/tools:/tools:ro", "s4-data:/data"]

  s5:
    <<: *shop
    hostname: s5
    profiles: ["more"]
    environment:
      <<: *settings
      Cluster__Host: s5
      Raft__ServerId: s5
      Raft__Address: s5:4053
    ports: ["127.0.0.1:5135:8080"]
    volumes: ["./service/bin/Release/net10.0:/app:ro", "./bin/tools:/tools:ro", "s5-data:/data"]

volumes:
  s1-data:
  s2-data:
  s3-data:
  s4-data:
  s5-data:
