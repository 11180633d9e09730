#!/usr/bin/env bash
# Microsoft.AspNetCore.DataProtection 10.0.15: two processes that share a store of keys and start at the same moment do not read
# each other's cookies, although both keys are in the store. Servers that wait for their first election start at the same moment.
#
# Expected: a process that meets an unknown key looks into the store. It does so only in its first two minutes, and after that
# once a day. So a test right after the start passes, and the first users fail. This script waits those two minutes.
#
# Seen: "at once: ann", "later: not found in the key ring", "keys in the store: 2".
set -euo pipefail
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

cat > keys.csproj <<'XML'
<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup>
    <OutputType>Exe</OutputType>
    <TargetFramework>net10.0</TargetFramework>
    <ImplicitUsings>enable</ImplicitUsings>
  </PropertyGroup>
  <ItemGroup>
    <PackageReference Include="Microsoft.AspNetCore.DataProtection.Extensions" Version="[10.0.15]" />
  </ItemGroup>
</Project>
XML

cat > Program.cs <<'CS'
using System.Security.Cryptography;
using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;

var (early, late) = (StartTwo(), StartTwo());
Console.WriteLine($"at once: {early.First.Unprotect(early.Cookie)}");
Thread.Sleep(TimeSpan.FromSeconds(122));
try
{
    Console.WriteLine($"later: {late.First.Unprotect(late.Cookie)}");
}
catch (CryptographicException refused) when (refused.Message.Contains("not found in the key ring"))
{
    Console.WriteLine("later: not found in the key ring");
}

Console.WriteLine($"keys in the store: {late.Keys}");

// Both find the store empty. The first is a little ahead.
static (IDataProtector First, string Cookie, int Keys) StartTwo()
{
    var elements = new List<XElement>();
    ManualResetEventSlim firstHasRead = new(), secondHasRead = new();
    var first = Protector(new Store(elements, () => { firstHasRead.Set(); secondHasRead.Wait(); }));
    var started = Task.Run(() => first.Protect("start"));
    firstHasRead.Wait();
    var second = Protector(new Store(elements, () => { secondHasRead.Set(); started.Wait(); }));
    return (first, second.Protect("ann"), elements.Count);
}

static IDataProtector Protector(Store store) => new ServiceCollection().AddDataProtection().SetApplicationName("shop")
    .AddKeyManagementOptions(options => options.XmlRepository = store)
    .Services.BuildServiceProvider().GetDataProtector("cookies");

class Store(List<XElement> elements, Action meanwhile) : IXmlRepository
{
    public IReadOnlyCollection<XElement> GetAllElements()
    {
        var answer = elements.ToArray();
        meanwhile();
        return answer;
    }

    public void StoreElement(XElement element, string friendlyName) => elements.Add(element);
}
CS

dotnet build -c Release -o out > build.log || { cat build.log; exit 1; }
dotnet out/keys.dll | tee seen
printf 'at once: ann\nlater: not found in the key ring\nkeys in the store: 2\n' | diff - seen
