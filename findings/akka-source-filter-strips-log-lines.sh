#!/usr/bin/env bash
# Akka 1.5.75: a log filter that only excludes a source changes how all other messages are printed.
#
# Expected: the messages that pass the filter look as before. Instead the default logger prints their bare text, without level,
# time, source or exception, so an error looks like any other line. Adding any filter on the message's content restores them.
#
# Seen: "no filter: level True, exception True", "source: level False, exception False", "both: level True, exception True".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > filter.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="Akka" Version="[1.5.75]" /></ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;

var console = Console.Out;
await Show("no filter", null);
await Show("source", new LogFilterBuilder().ExcludeSourceContaining("noisy"));
await Show("both", new LogFilterBuilder().ExcludeSourceContaining("noisy").ExcludeMessageContaining("noise"));

async Task Show(string name, LogFilterBuilder filters)
{
    var output = new LineCatcher();
    Console.SetOut(output);
    var system = ActorSystem.Create("shop", filters is null ? ActorSystemSetup.Empty : ActorSystemSetup.Create(filters.Build()));
    system.Log.Error(new IOException("disk full"), "order lost");
    var line = await output.Line.Task.WaitAsync(TimeSpan.FromMinutes(1));
    await system.Terminate();
    console.WriteLine($"{name}: level {line.Contains("[ERROR]")}, exception {line.Contains("disk full")}");
}

public sealed class LineCatcher : StringWriter
{
    public TaskCompletionSource<string> Line { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public override void WriteLine(string text)
    {
        if (text.Contains("order lost"))
        {
            Line.TrySetResult(text);
        }
    }
}
CS

dotnet build -v quiet -nologo > log 2>&1 || { cat log; exit 1; }
seen=$(dotnet run --no-build)
printf '%s\n' "$seen"
[ "$seen" = "no filter: level True, exception True
source: level False, exception False
both: level True, exception True" ] || { echo "This has changed."; exit 1; }
