#!/usr/bin/env bash
# Akka.Persistence 1.5.75: a type is bound to two event adapters, one that writes and reads, and one that only writes, as a
# tagger does. The event is stored, but a recovery silently gets no event. The journal is Akka's own, in memory.
#
# Expected: the reading adapter's event is recovered, as it is when that adapter is bound alone.
#
# Seen: "the adapter alone: 1 recovered" and "with a tagger: 0 recovered".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

Console.WriteLine($"the adapter alone: {await RunAsync("both")} recovered");
Console.WriteLine($"with a tagger: {await RunAsync("[both, tagger]")} recovered");

static async Task<int> RunAsync(string binding)
{
    using var system = ActorSystem.Create("shop", $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.persistence.journal.inmem {
          event-adapters { both = "Both, trap", tagger = "Tagger, trap" }
          event-adapter-bindings { "Booked, trap" = {{binding}} }
        }
        """);
    await system.ActorOf(Props.Create<Account>()).Ask<int>(new Booked(1), TimeSpan.FromSeconds(30));
    return await system.ActorOf(Props.Create<Account>()).Ask<int>("count", TimeSpan.FromSeconds(30));
}

public sealed record Booked(int Amount);

public sealed class Both : IEventAdapter
{
    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => evt;

    public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(evt);
}

public sealed class Tagger : IWriteEventAdapter
{
    public string Manifest(object evt) => "";

    public object ToJournal(object evt) => new Tagged(evt, ["booked"]);
}

public sealed class Account : ReceivePersistentActor
{
    private int _events;

    public Account()
    {
        Recover<Booked>(_ => _events++);
        Command<Booked>(booked => Persist(booked, _ => Sender.Tell(++_events)));
        Command<string>(_ => Sender.Tell(_events));
    }

    public override string PersistenceId => "account";
}
CS

cat > trap.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <Nullable>enable</Nullable>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Akka.Persistence" Version="[1.5.75]" />
  </ItemGroup>
</Project>
XML
dotnet build -v quiet -nologo trap.csproj > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet bin/Debug/net10.0/trap.dll)
printf '%s\n' "$seen"
[ "$seen" = "the adapter alone: 1 recovered
with a tagger: 0 recovered" ] || { echo "This has changed."; exit 1; }
