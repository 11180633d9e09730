#!/usr/bin/env bash
# Akka 1.5.74: a dispatcher's throughput-deadline-time is measured from the start of the process, not of the mailbox run. Once
# the process is older than the deadline, an actor yields its thread after every message, whatever throughput says.
#
# Expected: with throughput = 100 and a deadline of a second, two actors on one thread each handle their five trivial messages
# in a row, as they do without a deadline. Code that batches by draining its mailbox silently loses its batches.
#
# Seen: "0s aaaaabbbbb", "1s ababababab" and "3600s aaaaabbbbb", in a process that is a few seconds old.
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > deadline.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="Akka" Version="[1.5.74]" /></ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using System.Collections.Concurrent;
using Akka.Actor;

foreach (var deadline in new[] { "0s", "1s", "3600s" })
{
    var system = ActorSystem.Create("shop", $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        one { type = ForkJoinDispatcher, throughput = 100, throughput-deadline-time = {{deadline}} }
        one.dedicated-thread-pool.thread-count = 1
        """);
    var props = Props.Create(() => new Runner()).WithDispatcher("one");
    IActorRef[] actors = [system.ActorOf(props, "a"), system.ActorOf(props, "b")];
    await Task.Delay(2000);

    // Sent from the dispatcher's only thread, so that both mailboxes are full before either runs.
    var order = new BlockingCollection<string>();
    system.ActorOf(props).Tell(new Action(() =>
    {
        foreach (var actor in actors.SelectMany(actor => Enumerable.Repeat(actor, 5)))
        {
            actor.Tell(new Action(() => order.Add(actor.Path.Name)));
        }
    }));
    Console.WriteLine($"{deadline} {string.Concat(order.GetConsumingEnumerable().Take(10))}");
    await system.Terminate();
}

public sealed class Runner : UntypedActor
{
    protected override void OnReceive(object message) => ((Action)message)();
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$(echo $seen)" = "0s aaaaabbbbb 1s ababababab 3600s aaaaabbbbb" ] || { echo "This has changed."; exit 1; }
