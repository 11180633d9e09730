#!/usr/bin/env bash
# Akka.Persistence 1.5.75: PersistentFSM ignores an event that brings its data to the default value of its type, such as a
# balance to 0. The actor keeps its earlier data. The journal is Akka's own, in memory.
#
# Expected: the data is what ApplyEvent returned.
#
# Seen: "10 - 3 = 7" and "7 - 7 = 7".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Persistence.Fsm;

using var system = ActorSystem.Create("shop", "akka { loglevel = OFF, stdout-loglevel = OFF }");
var account = system.ActorOf(Props.Create<Account>());
foreach (var amount in new[] { 3, 7 })
{
    var before = await account.Ask<int>("balance", TimeSpan.FromSeconds(30));
    account.Tell(new Withdrawn(amount));
    Console.WriteLine($"{before} - {amount} = {await account.Ask<int>("balance", TimeSpan.FromSeconds(30))}");
}

public sealed record Withdrawn(int Amount);

public sealed record Open(string Identifier = "open") : PersistentFSM.IFsmState;

public sealed class Account : PersistentFSM<Open, int, Withdrawn>
{
    public Account()
    {
        StartWith(new Open(), 10);
        When(new Open(), (received, _) =>
            received.FsmEvent is Withdrawn withdrawn ? Stay().Applying(withdrawn) : Stay().Replying(StateData));
    }

    public override string PersistenceId => "account";

    protected override int ApplyEvent(Withdrawn withdrawn, int balance) => balance - withdrawn.Amount;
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
[ "$seen" = "10 - 3 = 7
7 - 7 = 7" ] || { echo "This has changed."; exit 1; }
