#!/usr/bin/env bash
# Akka 1.5.75: ActorSystemSetup.Get<T>() does not find a subclass of T, even one that was added with And<T>().
#
# Expected: what And<T>() stores, Get<T>() returns. The setup is stored under its runtime type instead, so code that replaces a
# setup with a test double silently gets its default.
#
# Seen: "base False, derived True".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > setup.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="Akka" Version="[1.5.75]" /></ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor.Setup;

var setup = ActorSystemSetup.Empty.And<Clock>(new FakeClock());
System.Console.WriteLine($"base {setup.Get<Clock>().HasValue}, derived {setup.Get<FakeClock>().HasValue}");

class Clock : Setup;

class FakeClock : Clock;
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "base False, derived True" ] || { echo "This has changed."; exit 1; }
