#!/usr/bin/env bash
# Akka.Persistence 1.5.74: when the handler of Persist is asynchronous, an actor processes the stashed commands of one sender
# out of order. Version 1.5.75 keeps the order.
#
# Expected: 1 2 3 4 5 6 7 8 with both versions.
#
# Seen: "1.5.74: reordered" (such as 1 3 5 7 2 6 4 8), "1.5.75: in order".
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
    <PackageReference Include="Akka.Persistence" Version="[$(AkkaVersion)]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using System.Threading.Channels;
using Akka.Actor;
using Akka.Persistence;

var system = ActorSystem.Create("shop", "akka { loglevel = OFF, stdout-loglevel = OFF }");
var handled = Channel.CreateUnbounded<string>();
var entity = system.ActorOf(Props.Create<Entity>(handled.Writer));
string[] commands = [.. Enumerable.Range(1, 8).Select(number => $"{number}")];
Array.ForEach(commands, command => entity.Tell(command));

var order = await handled.Reader.ReadAllAsync().Take(commands.Length).ToArrayAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1));
Console.Error.WriteLine(string.Join(' ', order));
Console.WriteLine(order.SequenceEqual(commands) ? "in order" : "reordered");

class Entity : ReceivePersistentActor
{
    public Entity(ChannelWriter<string> handled) => Command<string>(command => Persist(command, async stored =>
    {
        await Task.Delay(10);
        handled.TryWrite(stored);
    }));

    public override string PersistenceId => "entity";
}
CS

seen=$(for version in 1.5.74 1.5.75; do
    dotnet build -v quiet -nologo -p:AkkaVersion=$version -o $version > log 2>&1 || { cat log; exit 1; }
    echo "$version: $(dotnet $version/finding.dll)"
done)
printf '%s\n' "$seen"
[ "$seen" = "1.5.74: reordered
1.5.75: in order" ] || { echo "This has changed."; exit 1; }
