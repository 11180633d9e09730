#!/usr/bin/env bash
# Akka.Persistence 1.5.74 with Akka.Persistence.Sql 1.5.73, in an actor system without Akka.Cluster: reliable delivery's
# EventSourcedProducerQueue confirms a message as stored, and after a restart the message is gone. The serializer of its events is
# in Akka.Cluster. Without it they go through the default serializer, JSON, which does not read them back.
#
# Expected: the queue has the message after a restart, or refuses to store it.
#
# Seen: "stored: 1", "after a restart: 1 message, (null)".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > finding.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Akka.Persistence" Version="[1.5.74]" />
    <PackageReference Include="Akka.Persistence.Sql" Version="[1.5.73]" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="[11.0.0]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Configuration;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Delivery;
using Akka.Persistence.Sql;

var system = ActorSystem.Create("shop", ConfigurationFactory.ParseString($$"""
    akka { loglevel = OFF, stdout-loglevel = OFF, actor.ask-timeout = 60s }
    akka.persistence.journal {
      plugin = "akka.persistence.journal.{{args[0]}}"
      sql { connection-string = "Data Source=journal.db", provider-name = SQLite.MS, auto-initialize = true }
    }
    """).WithFallback(SqlPersistence.DefaultConfiguration));

Persistence.Instance.Apply(system);
var first = system.ActorOf(EventSourcedProducerQueue.Create<string>("queue", system));
var sent = new DurableProducerQueue.MessageSent<string>(1, "parcel", true, "", DateTime.UtcNow.Ticks);
var stored = await first.Ask<DurableProducerQueue.StoreMessageSentAck>(
    asker => new DurableProducerQueue.StoreMessageSent<string>(sent, asker), null, default);
Console.WriteLine($"stored: {stored.StoredSeqNo}");
await first.GracefulStop(TimeSpan.FromSeconds(60));

var state = await system.ActorOf(EventSourcedProducerQueue.Create<string>("queue", system))
    .Ask<DurableProducerQueue.State<string>>(asker => new DurableProducerQueue.LoadState(asker), null, default);
Console.WriteLine($"after a restart: {state.Unconfirmed.Count} message, {state.Unconfirmed[0].Message.Message ?? "(null)"}");
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet bin/Debug/net10.0/finding.dll sql)
printf '%s\n' "$seen"
[ "$seen" = "stored: 1
after a restart: 1 message, (null)" ] || { echo "This has changed."; exit 1; }
