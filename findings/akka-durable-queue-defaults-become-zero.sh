#!/usr/bin/env bash
# Akka.Persistence 1.5.75: if the application sets one key of the section event-sourced-durable-queue, the queue's other settings
# read as zero until something has started Akka.Persistence. The defaults are used only if the whole section is missing.
#
# Expected: the other settings keep their defaults.
#
# Seen: "before Akka.Persistence has started: snapshot-every 0, restart-max-backoff 00:00:00",
# "after: snapshot-every 1000, restart-max-backoff 00:00:10".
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
    <PackageReference Include="Akka.Persistence" Version="[1.5.75]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Delivery;

var system = ActorSystem.Create("shop", """
    akka { loglevel = OFF, stdout-loglevel = OFF }
    akka.reliable-delivery.producer-controller.event-sourced-durable-queue.keep-n-snapshots = 5
    """);
Show("before Akka.Persistence has started");
Persistence.Instance.Apply(system);
Show("after");

void Show(string when)
{
    var settings = EventSourcedProducerQueue.Settings.Create(system);
    Console.WriteLine($"{when}: snapshot-every {settings.SnapshotEvery}, restart-max-backoff {settings.RestartMaxBackoff}");
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet bin/Debug/net10.0/finding.dll)
printf '%s\n' "$seen"
[ "$seen" = "before Akka.Persistence has started: snapshot-every 0, restart-max-backoff 00:00:00
after: snapshot-every 1000, restart-max-backoff 00:00:10" ] || { echo "This has changed."; exit 1; }
