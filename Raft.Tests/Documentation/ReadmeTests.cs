using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Raft.Locks;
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

    /// <summary>The parts of the examples that tests run. A comment such as <c>// README.md: hosted</c> begins each.</summary>
    public static TheoryData<string, string, string> MarkedParts()
    {
        var parts = new TheoryData<string, string, string>();
        foreach (var file in Directory.GetFiles(Path.GetDirectoryName(ThisFile())!, "*Example.cs"))
        {
            foreach (var line in File.ReadLines(file))
            {
                if (line.Trim().Split(' ', 3) is ["//", [.. var document, ':'], var part and not "end"]
                    && document.EndsWith(".md", StringComparison.Ordinal))
                {
                    parts.Add(document, Path.GetFileName(file), part);
                }
            }
        }

        return parts;
    }

    [Theory]
    [MemberData(nameof(MarkedParts))]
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
        using var priced = await http.PutAsync(new Uri("prices/tea/3", UriKind.Relative), null);
        Assert.Equal("3", await http.GetStringAsync(new Uri("prices/tea", UriKind.Relative)));
        using var reported = await http.PostAsync(new Uri("report", UriKind.Relative), null);
        Assert.Equal(System.Net.HttpStatusCode.OK, reported.StatusCode);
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
          auto-init = on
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
