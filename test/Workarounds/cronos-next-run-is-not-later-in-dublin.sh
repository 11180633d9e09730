#!/usr/bin/env bash
# Cronos 0.13.0 on .NET 10: in Europe/Dublin, the next run of "30 1 * * *" can lie before the time that it should follow.
#
# Expected: on 2027-03-28 Ireland's clocks skip from 01:00 to 02:00, as London's do, so the run after 00:45 UTC is at 01:00 UTC.
# The main format of tzdata, which Debian ships, describes Irish winter time as a negative saving. TimeZoneInfo.IsInvalidTime
# then misses the skipped hour, and Cronos converts 01:30 with the summer's offset. The script compiles both rules with zic,
# because other builds of tzdata give Ireland a positive saving.
#
# Seen, as IsInvalidTime(01:30) and the next run in UTC, for London and Dublin: "True 01:00 | False 00:30".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > dublin.csproj <<'XML'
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

cat > zones.txt <<'ZONES'
Rule EU   1996 max - Mar lastSun 1:00u  1:00 -
Rule EU   1996 max - Oct lastSun 1:00u  0    -
Rule Eire 1996 max - Mar lastSun 1:00u  0    -
Rule Eire 1996 max - Oct lastSun 1:00u -1:00 -
Zone Europe/London 0:00 EU   GMT/BST
Zone Europe/Dublin 1:00 Eire IST/GMT
ZONES
PATH=$PATH:/usr/sbin zic -b fat -d zoneinfo zones.txt

cat > Program.cs <<'CS'
Console.WriteLine($"{Describe("Europe/London")} | {Describe("Europe/Dublin")}");

static string Describe(string name)
{
    var zone = TimeZoneInfo.FindSystemTimeZoneById(name);
    var after = new DateTime(2027, 3, 28, 0, 45, 0, DateTimeKind.Utc);
    var next = Cronos.CronExpression.Parse("30 1 * * *").GetNextOccurrence(after, zone);
    return $"{zone.IsInvalidTime(new DateTime(2027, 3, 28, 1, 30, 0))} {(next - after.Date)?.ToString()[..^3]}";
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(TZDIR=$work/zoneinfo dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "True 01:00 | False 00:30" ] || { echo "This has changed."; exit 1; }
