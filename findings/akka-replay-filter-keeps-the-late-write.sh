#!/usr/bin/env bash
# Akka.Persistence 1.5.74, replay-filter.mode = repair-by-discard-old (the default): after one late write of an old incarnation,
# a recovery keeps that write and drops the acknowledged events of the new incarnation, also those written afterwards. The filter
# takes the writer that it meets last for the new one. It needs a journal that takes a number twice, such as Akka's in memory.
# Akka.Persistence.Sql 1.5.73 refuses this late write by its unique key.
#
# Expected: the events of the old incarnation are discarded, so the entity recovers "a b c".
#
# Seen: "inmem: stored stored stored stored, recovers: late", "sql: stored stored SqliteException stored, recovers: a b c".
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
using Akka.Persistence;
using Akka.Persistence.Sql;

var system = ActorSystem.Create("shop", ConfigurationFactory.ParseString($$"""
    akka { loglevel = OFF, stdout-loglevel = OFF, actor.ask-timeout = 60s }
    akka.persistence.journal {
      plugin = "akka.persistence.journal.{{args[0]}}"
      sql { connection-string = "Data Source=journal.db", provider-name = SQLite.MS, auto-initialize = true }
    }
    """).WithFallback(SqlPersistence.DefaultConfiguration));

var (old, next) = (await Start("ann"), await Start("ann"));
Console.Write($"{args[0]}: {await next.Ask("a")} {await next.Ask("b")} {await old.Ask("late")} {await next.Ask("c")}");
Console.WriteLine($", recovers: {await (await Start("ann")).Ask("state")}");

async Task<IActorRef> Start(string id)
{
    var entity = system.ActorOf(Props.Create<Entity>(id));
    await entity.Ask("state");
    return entity;
}

internal sealed class Entity(string id) : UntypedPersistentActor
{
    private readonly List<string> _events = [];

    public override string PersistenceId => id;

    protected override void OnRecover(object message) => _events.AddRange(message is string text ? [text] : []);

    protected override void OnCommand(object message)
    {
        if (message is "state") Sender.Tell(string.Join(' ', _events));
        else Persist(message, _ => Sender.Tell("stored"));
    }

    protected override void OnPersistFailure(Exception cause, object written, long number) => Sender.Tell(cause.GetType().Name);
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(for journal in inmem sql; do dotnet bin/Debug/net10.0/finding.dll "$journal"; done)
printf '%s\n' "$seen"
[ "$seen" = "inmem: stored stored stored stored, recovers: late
sql: stored stored SqliteException stored, recovers: a b c" ] || { echo "This has changed."; exit 1; }
