using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Raft.Locks;
using Raft.Settings;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Documentation;

/// <summary>
/// Tests that the code in the README and the documentation compiles and runs, and that the README's commands are those that
/// CI runs.
/// </summary>
public sealed class ReadmeTests
{
    private static readonly string Root = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(ThisFile())!, "..", ".."));

    private static readonly string Readme = File.ReadAllText(Path.Combine(Root, "README.md"));

    [Theory]
    [InlineData("README.md", "CounterExample.cs", "state machine")]
    [InlineData("README.md", "HostedCounterExample.cs", "hosted")]
    [InlineData("docs/guide/state-machines.md", "BankExample.cs", "state machine")]
    [InlineData("docs/guide/state-machines.md", "BankExample.cs", "add")]
    [InlineData("docs/guide/state-machines.md", "BankExample.cs", "call")]
    [InlineData("docs/guide/state-machines.md", "LibraryExample.cs", "library")]
    [InlineData("docs/guide/state-machines.md", "LibraryExample.cs", "handler")]
    [InlineData("docs/guide/state-machines.md", "LibraryExample.cs", "add handler")]
    [InlineData("docs/guide/state-machines.md", "LibraryExample.cs", "timer test")]
    [InlineData("docs/guide/state-machines.md", "BankExample.cs", "group")]
    [InlineData("docs/guide/state-machines.md", "BankExample.cs", "simulation")]
    [InlineData("docs/guide/tables.md", "ShopExample.cs", "state")]
    [InlineData("docs/guide/tables.md", "ShopExample.cs", "commands")]
    [InlineData("docs/guide/tables.md", "ShopExample.cs", "index")]
    [InlineData("docs/guide/tables.md", "ShopExample.cs", "unique")]
    [InlineData("docs/guide/tables.md", "LibraryExample.cs", "watch")]
    [InlineData("docs/guide/releases.md", "MigrationExample.cs", "migration")]
    [InlineData("docs/guide/low-level-state-machines.md", "VisitsExample.cs", "state machine")]
    [InlineData("docs/guide/low-level-state-machines.md", "VisitsExample.cs", "group")]
    [InlineData("docs/guide/testing.md", "PaymentsExample.cs", "service")]
    [InlineData("docs/guide/testing.md", "PaymentsExample.cs", "group")]
    [InlineData("docs/guide/testing.md", "PaymentsExample.cs", "process")]
    [InlineData("docs/guide/collections.md", "CollectionsExample.cs", "move")]
    [InlineData("docs/guide/collections.md", "CollectionsExample.cs", "add")]
    [InlineData("docs/guide/collections.md", "CollectionsExample.cs", "change")]
    [InlineData("docs/guide/collections.md", "CollectionsExample.cs", "keys")]
    [InlineData("docs/guide/locks.md", "InvoicesExample.cs", "start")]
    [InlineData("docs/guide/locks.md", "InvoicesExample.cs", "package")]
    [InlineData("docs/guide/locks.md", "InvoicesExample.cs", "lock")]
    [InlineData("docs/guide/locks.md", "InvoicesExample.cs", "leader")]
    [InlineData("docs/guide/locks.md", "InvoicesExample.cs", "cluster")]
    public void Document_snippet_matches_the_compiled_example(string document, string file, string part)
    {
        var lines = RepositoryFiles.Lines($"Raft.Tests/Documentation/{file}")
            .SkipWhile(line => line.Trim() != $"// {document}: {part}")
            .Skip(1)
            .TakeWhile(line => !line.Trim().StartsWith($"// {document}: ", StringComparison.Ordinal))
            .ToArray();
        Assert.NotEmpty(lines);
        var indentation = lines.Where(static line => line.Length > 0).Min(static line => line.Length - line.TrimStart().Length);
        var code = string.Join('\n', lines.Select(line => line.Length > 0 ? line[indentation..] : line)).TrimEnd();
        Assert.Contains(code, string.Join('\n', RepositoryFiles.Lines(document)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("## ASP.NET Core", "service/Program.cs")]
    [InlineData("## Aspire", "apphost/AppHost.cs")]
    public void First_snippet_of_a_hosting_section_matches_the_stock_sample(string heading, string file)
    {
        var code = string.Join('\n', RepositoryFiles.Lines("docs/guide/hosting.md")
            .SkipWhile(line => line != heading)
            .SkipWhile(static line => line != "```csharp").Skip(1).TakeWhile(static line => line != "```"));
        Assert.NotEmpty(code);
        Assert.Contains(code, string.Join('\n', RepositoryFiles.Lines($"samples/stock/{file}")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Hosted_example_runs()
    {
        using var directory = new TemporaryDirectory();
        await using var app = HostedCounterExample.Build(
            ["--environment=Development", "--urls=http://127.0.0.1:0", $"--Raft:Storage:Directory={directory.Path}"]);
        await app.StartAsync();
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.First()) };
        using var added = await http.PostAsync(new Uri("add/7", UriKind.Relative), null);
        Assert.Equal("7", await added.Content.ReadAsStringAsync());
        var cluster = new Uri("raft/cluster", UriKind.Relative);
        Assert.Contains("verdict", await http.GetStringAsync(cluster), StringComparison.Ordinal);
        http.DefaultRequestHeaders.Host = "elsewhere.example";
        Assert.Equal(System.Net.HttpStatusCode.Forbidden, (await http.GetAsync(cluster)).StatusCode);
        await app.StopAsync();
    }

    [Fact]
    public async Task Lock_example_runs()
    {
        using var directory = new TemporaryDirectory();
        using var host = InvoicesExample.Build(HostedHocon(directory));
        await host.StartAsync();
        var coordination = host.Services.GetRequiredService<CoordinationClient>();
        var written = new Invoices();
        Assert.True(await InvoicesExample.TryWriteInvoicesAsync(coordination, written));
        Assert.True(written.Token > 0);

        await InvoicesExample.LeadAsync(coordination, "http://here", async lost =>
            Assert.Equal("http://here", Assert.Single((await coordination.InspectAsync("leader", lost)).Holders).Value));
        await host.StopAsync();
    }

    [Theory]
    [InlineData("dotnet run -c Release --project Raft.Host")]
    [InlineData("dotnet test -c Release")]
    public void Readme_contains_the_run_and_test_commands(string command) =>
        Assert.Contains($"\n{command}\n", Readme, StringComparison.Ordinal);

    private static string HostedHocon(TemporaryDirectory directory) => HostedHocon(directory, HostGroup.FreePorts(1)[0]);

    private static string HostedHocon(TemporaryDirectory directory, int port) => $$"""
        raft {
          server-id = n1
          servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:{{port}}" } ]
          heartbeat-timeout = 100ms
          election-timeout = 100ms
          leader-lease-timeout = 50ms
          storage.directory = {{HoconText.Quote(directory.Path)}}
        }
        akka.actor.provider = remote
        akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
        akka.loglevel = WARNING
        """;

    private static string ThisFile([CallerFilePath] string path = "") => path;

    private sealed class Invoices : InvoicesExample.IInvoices
    {
        public long Token { get; private set; }

        public Task WriteAsync(long token, CancellationToken lost)
        {
            Token = token;
            return Task.CompletedTask;
        }
    }
}
