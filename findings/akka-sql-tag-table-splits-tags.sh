#!/usr/bin/env bash
# Akka.Persistence.Sql 1.5.73: with the tag table, a tag that contains ";" is stored and found as one tag, but the envelope of a
# query reports it as two. A tool that copies events through the read journal therefore changes their tags.
#
# Expected: the envelope has the one tag "eu;west", because the tag table has one row per tag and needs no separator.
#
# Seen: "by eu;west: 1, by eu: 0, tags: [eu] [west]".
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
    <PackageReference Include="Akka.Persistence.Sql" Version="[1.5.73]" />
    <PackageReference Include="Microsoft.Data.Sqlite" Version="[11.0.0]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

const string Database = """connection-string = "Data Source=journal.db", provider-name = SQLite.MS""";
var system = ActorSystem.Create("shop", ConfigurationFactory.ParseString($$"""
    akka { loglevel = OFF, stdout-loglevel = OFF }
    akka.persistence.journal.plugin = akka.persistence.journal.sql
    akka.persistence.journal.sql { {{Database}}, tag-write-mode = TagTable }
    akka.persistence.query.journal.sql { {{Database}}, tag-read-mode = TagTable }
    """).WithFallback(SqlPersistence.DefaultConfiguration));
await system.ActorOf<Order>().Ask("eu;west", TimeSpan.FromMinutes(2));

var queries = PersistenceQuery.Get(system).ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier);
var whole = await queries.CurrentEventsByTag("eu;west", Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system);
var part = await queries.CurrentEventsByTag("eu", Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system);
var all = await queries.CurrentAllEvents(Offset.NoOffset()).RunWith(Sink.Seq<EventEnvelope>(), system);
var tags = string.Join(' ', all.Single().Tags.Order().Select(tag => $"[{tag}]"));
Console.WriteLine($"by eu;west: {whole.Count}, by eu: {part.Count}, tags: {tags}");
await system.Terminate();

public sealed class Order : ReceivePersistentActor
{
    public Order() => Command<string>(tag => Persist(new Tagged("placed", new[] { tag }), _ => Sender.Tell("stored")));

    public override string PersistenceId => "order";
}
CS

dotnet build -v q -o out > build.log || { cat build.log; exit 1; }
seen=$(dotnet out/finding.dll)
echo "$seen"
[ "$seen" = "by eu;west: 1, by eu: 0, tags: [eu] [west]" ]
