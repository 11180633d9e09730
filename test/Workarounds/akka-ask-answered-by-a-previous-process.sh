#!/usr/bin/env bash
# Akka.Remote 1.5.74: after a process restarts at the same address, an Ask can complete with the response to a different Ask
# of the process before it.
#
# Expected: the late response becomes a dead letter, as it does for an ordinary actor, whose path contains a random UID. The
# temporary actor of an Ask has no UID, and its name comes from a counter that starts at the same value in every process. A
# client that restarts while a server is slow can therefore be told that an order succeeded which the server never accepted.
#
# Seen: "order 2 received: order 1 accepted".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > late.csproj <<'XML'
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
using System.Diagnostics;
using Akka.Actor;

var system = ActorSystem.Create("shop", $$"""
    akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote, remote.retry-gate-closed-for = 100ms }
    akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = {{args.ElementAtOrDefault(0) ?? "0"}} }
    """);
var self = ((ExtendedActorSystem)system).Provider.DefaultAddress;
if (args is [_, var server, var order])
{
    // A client. The first one gives up and exits.
    Console.WriteLine(self.Port);
    var response = system.ActorSelection(server).Ask<string>(order, TimeSpan.FromSeconds(order == "order 1" ? 5 : 30));
    await Task.WhenAny(response);
    Console.WriteLine($"{order} received: {(response.IsCompletedSuccessfully ? response.Result : "nothing")}");
}
else
{
    system.ActorOf(Props.Create(() => new SlowServer()), "orders");
    Console.WriteLine(RunClient(RunClient("0", "order 1")[0], "order 2")[1]);
}

await system.Terminate();

string[] RunClient(string port, string order) =>
    Process.Start(new ProcessStartInfo(Environment.ProcessPath!, [port, $"{self}/user/orders", order])
        { RedirectStandardOutput = true })!.StandardOutput.ReadToEnd().Split('\n');

// Responds to each order when the next one arrives.
public sealed class SlowServer : UntypedActor
{
    private (IActorRef Client, object Order)? _previous;

    protected override void OnReceive(object order)
    {
        _previous?.Client.Tell($"{_previous?.Order} accepted");
        _previous = (Sender, order);
    }
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "order 2 received: order 1 accepted" ] || { echo "This has changed."; exit 1; }
