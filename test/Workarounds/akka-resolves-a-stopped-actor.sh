#!/usr/bin/env bash
# Akka.Remote 1.5.74: ResolveActorRef(string) keeps returning a stopped actor after a new one has taken its name, but only on
# the threads that resolved the path before.
#
# Expected: a path without a UID resolves to the actor that has it now, as it does with the local provider and with the
# ActorPath overload. The remote provider caches each string per thread, and does not notice that the actor has stopped. Whether
# a message is delivered or becomes a dead letter then depends on the sender's thread.
#
# Seen: "local: string new, other thread new, ActorPath new" and "remote: string stopped, other thread new, ActorPath new".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > resolve.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="Akka.Remote" Version="[1.5.74]" /></ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;

foreach (var kind in new[] { "local", "remote" })
{
    var system = (ExtendedActorSystem)ActorSystem.Create("shop", $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = {{kind}} }
        akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
        """);
    var provider = system.Provider;
    var path = $"{provider.DefaultAddress}/user/orders";
    var first = system.ActorOf(Props.Empty, "orders");
    provider.ResolveActorRef(path);
    system.Stop(first);
    SpinWait.SpinUntil(() => system.Guardian.GetChild(["orders"]).IsNobody(), 30_000);
    var second = system.ActorOf(Props.Empty, "orders");

    var elsewhere = Task.Factory.StartNew(() => provider.ResolveActorRef(path), TaskCreationOptions.LongRunning).Result;
    Console.WriteLine($"{kind}: string {Name(provider.ResolveActorRef(path))}, other thread {Name(elsewhere)}, "
        + $"ActorPath {Name(provider.ResolveActorRef(ActorPath.Parse(path)))}");
    system.Terminate().Wait();

    string Name(IActorRef actor) => actor.Equals(second) ? "new" : actor.Equals(first) ? "stopped" : "nobody";
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "local: string new, other thread new, ActorPath new
remote: string stopped, other thread new, ActorPath new" ] || { echo "This has changed."; exit 1; }
