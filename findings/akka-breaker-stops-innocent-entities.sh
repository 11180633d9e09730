#!/usr/bin/env bash
# Akka.Persistence 1.5.74 with Akka.Persistence.Sql 1.5.73, default settings: after ten writes in a row that the database refuses
# as duplicate keys, the journal's circuit breaker fails the writes of all other entities of the process, and Akka stops them.
# The database is healthy all the time. Ten old incarnations suffice, as after a shard has moved.
#
# Expected: a duplicate key stops the incarnation that is behind, and no other entity.
#
# Seen: "innocent, before: stored", "ten old incarnations: SqliteException", "innocent, after: OpenCircuitException".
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

var innocent = await Start("innocent");
var olds = new List<IActorRef>();
for (var id = 0; id < 10; id++)
{
    olds.Add(await Start($"moved-{id}"));
    await (await Start($"moved-{id}")).Ask("new");
}

Console.WriteLine($"innocent, before: {await innocent.Ask("a")}");
var answers = new HashSet<object>();
foreach (var old in olds) answers.Add(await old.Ask("old"));
Console.WriteLine($"ten old incarnations: {string.Join(", ", answers)}");
Console.WriteLine($"innocent, after: {await innocent.Ask("b")}");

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
seen=$(dotnet bin/Debug/net10.0/finding.dll sql)
printf '%s\n' "$seen"
[ "$seen" = "innocent, before: stored
ten old incarnations: SqliteException
innocent, after: OpenCircuitException" ] || { echo "This has changed."; exit 1; }
