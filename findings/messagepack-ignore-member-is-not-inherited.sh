#!/usr/bin/env bash
# MessagePack 2.5.307 declares [IgnoreMember] as inherited, but on an abstract property it does not apply to the overrides: each
# derived message must repeat it, or serializing that message throws. The build gives no warning.
# Output seen: "declared as inherited: True", then "override: refused".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
cat > probe.csproj << 'END'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <Nullable>enable</Nullable>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup><PackageReference Include="MessagePack" Version="[2.5.307]" /></ItemGroup>
</Project>
END
cat > Program.cs << 'END'
using System.Reflection;
using MessagePack;

var usage = typeof(IgnoreMemberAttribute).GetCustomAttribute<AttributeUsageAttribute>()!;
Console.WriteLine($"declared as inherited: {usage.Inherited}");
try
{
    MessagePackSerializer.Serialize(new Late(1));
    Console.WriteLine("override: ignored");
}
catch (MessagePackSerializationException)
{
    Console.WriteLine("override: refused");
}

public abstract record Failure
{
    [IgnoreMember] public abstract string Message { get; }
}

[MessagePackObject]
public sealed record Late([property: Key(0)] long Days) : Failure
{
    public override string Message => "late";
}
END
dotnet build -o out > log || { cat log; exit 1; }
cat > expected << 'END'
declared as inherited: True
override: refused
END
dotnet out/probe.dll | tee seen
diff expected seen
