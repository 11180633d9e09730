#!/usr/bin/env bash
# Akka.Cluster.Sharding 1.5.75: ShardedDaemonProcess ignores akka.cluster.sharding.use-lease. Its reference configuration says
# "sharding = ${akka.cluster.sharding}", but that is resolved within the reference file, before the application's values apply.
#
# Expected: with a lease that is never granted, the daemon does not start, whichever of the two keys names the lease.
#
# Seen: "akka.cluster.sharding: started without the lease", "akka.cluster.sharded-daemon-process.sharding: requested the lease".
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
    <PackageReference Include="Akka.Cluster.Sharding" Version="[1.5.75]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Configuration;
using Akka.Coordination;

var system = ActorSystem.Create("shop", ConfigurationFactory.ParseString($$"""
    akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = cluster }
    akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
    denied-lease.lease-class = "DeniedLease, finding"
    {{args[0]}}.use-lease = denied-lease
    """).WithFallback(ClusterSharding.DefaultConfig()).WithFallback(ClusterSingleton.DefaultConfig()));
await Cluster.Get(system).JoinAsync(Cluster.Get(system).SelfAddress);
ShardedDaemonProcess.Get(system).Init("projection", 1, _ => Props.Create<Daemon>());
Console.WriteLine($"{args[0]}: {await Daemon.First.Task.WaitAsync(TimeSpan.FromMinutes(2))}");

class Daemon : ReceiveActor
{
    public static readonly TaskCompletionSource<string> First = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Daemon() => First.TrySetResult("started without the lease");
}

class DeniedLease(LeaseSettings settings) : Lease(settings)
{
    public override Task<bool> Acquire() => Acquire(null);

    public override Task<bool> Acquire(Action<Exception> lost)
    {
        Daemon.First.TrySetResult("requested the lease");
        return Task.FromResult(false);
    }

    public override Task<bool> Release() => Task.FromResult(true);

    public override bool CheckLease() => false;
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(for section in akka.cluster.sharding akka.cluster.sharded-daemon-process.sharding; do
    dotnet bin/Debug/net10.0/finding.dll $section
done)
printf '%s\n' "$seen"
[ "$seen" = "akka.cluster.sharding: started without the lease
akka.cluster.sharded-daemon-process.sharding: requested the lease" ] || { echo "This has changed."; exit 1; }
