#!/usr/bin/env bash
# Akka.NET 1.5.75: ActorSystem.WhenTerminated completes before the termination callbacks have run, except the last one that
# was registered. A process that exits after "await system.Terminate()" cuts off the others, such as one that closes a journal.
#
# Expected: the task completes when all callbacks of RegisterOnTermination have run. They run in the reverse order of their
# registration, and the task waits only for the first of these. So a second callback, which any extension may register, takes
# the guarantee away from the first.
#
# Seen: "1 callback: finished", "2 callbacks: still running".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > callbacks.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Akka" Version="[1.5.75]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;

foreach (var (label, hasSecond) in new[] { ("1 callback", false), ("2 callbacks", true) })
{
    var system = ActorSystem.Create("shop", "akka { loglevel = OFF, stdout-loglevel = OFF }");
    var closed = new TaskCompletionSource();
    system.RegisterOnTermination(() =>
    {
        Thread.Sleep(TimeSpan.FromSeconds(2));
        closed.SetResult();
    });
    if (hasSecond)
    {
        system.RegisterOnTermination(() => { });
    }

    await system.Terminate();
    await system.WhenTerminated;
    Console.WriteLine($"{label}: {(closed.Task.IsCompleted ? "finished" : "still running")}");
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet bin/Debug/net10.0/callbacks.dll)
printf '%s\n' "$seen"
[ "$seen" = "1 callback: finished
2 callbacks: still running" ] || { echo "This has changed."; exit 1; }
