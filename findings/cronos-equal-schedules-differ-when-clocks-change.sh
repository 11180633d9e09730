#!/usr/bin/env bash
# Cronos 0.13.0: two expressions for the same two hours of the day run a different number of times when summer time ends.
#
# Expected: "0 2,14 * * *" and "0 2/12 * * *" both mean 02:00 and 14:00, and so behave alike. Cronos decides by the spelling:
# a step or a range makes an expression an interval, which runs in both occurrences of the repeated hour. A job that is meant
# to run twice a day then runs three times, and twice within an hour.
#
# Seen, for Berlin on 2026-10-25, in UTC: "00:00 13:00 | 00:00 01:00 13:00".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > twice.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
    <InvariantGlobalization>true</InvariantGlobalization>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="Cronos" Version="[0.13.0]" /></ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
var berlin = TimeZoneInfo.FindSystemTimeZoneById("Europe/Berlin");
var midnight = new DateTime(2026, 10, 24, 22, 0, 0, DateTimeKind.Utc);
Console.WriteLine($"{Runs("0 2,14 * * *")} | {Runs("0 2/12 * * *")}");

string Runs(string cron) => string.Join(
    ' ', Cronos.CronExpression.Parse(cron).GetOccurrences(midnight, midnight.AddHours(25), berlin).Select(run => $"{run:HH:mm}"));
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "00:00 13:00 | 00:00 01:00 13:00" ] || { echo "This has changed."; exit 1; }
