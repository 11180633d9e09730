using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>
/// Tests three applications over real sockets, each with too many groups to give every group dedicated threads.
/// </summary>
[Collection(ProcessGroup.OperationsCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ManyGroupsTests(ITestOutputHelper output) : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);
    private static readonly string[] Groups = [.. Enumerable.Range(1, 20).Select(static number => $"g{number}")];

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(6);
    private readonly List<WebApplication> _applications = [];

    [Fact]
    public async Task One_idempotent_command_changes_the_members_of_all_groups()
    {
        await AwaitAllAsync(_applications, static status => !status.LeaderId.IsNone && status.LastApplied > 0);

        var client = _applications[1].Services.GetRequiredKeyedService<RaftClient>(Groups[^1]);
        await client.ApplyAsync(new Note("first"), Timeout);

        // Remove n3 from one group beforehand, as an interrupted command would have.
        await RetryAsync($"{Url}/groups/g7", "remove", "n3");
        var removed = await RetryAsync(Url, "remove", "n3");
        Assert.Contains("g7: unchanged\n", removed, StringComparison.Ordinal);
        Assert.Equal(Groups, removed.Split('\n').Take(Groups.Length).Select(static line => line.Split(':')[0]));
        Assert.Contains("check its id", await RetryAsync(Url, "remove", "nl"), StringComparison.Ordinal);
        await AwaitAllAsync(_applications[..2], static status => status.Configuration.Servers.Length == 2);

        var (code, text, error) = await HostCommands.RunAsync(["member", "promote", "n3", "--url", Url]);
        Assert.Equal((1, "the command is incomplete in 20 of 20 groups; fix the cause, and repeat it"), (code, error.Trim()));
        Assert.Contains("g20: notDone: server n3 is not a member", text, StringComparison.Ordinal);

        string[] add = ["add", "n3", $"127.0.0.1:{_ports[2]}", "--json"];
        await RetryAsync($"{Url}/groups/g3", add);
        Assert.Contains("\"g20\"", await RetryAsync(Url, add), StringComparison.Ordinal);
        await AwaitAllAsync(
            _applications,
            static status => status is { Configuration.Voters.Length: 3, LeaderId.IsNone: false, Lagging: null }
                && status.LastApplied == status.LastLogIndex
                && status.Followers.All(static follower => follower.Problem is null));
        Assert.StartsWith("healthy: 1 more server may fail", (await HostCommands.RunAsync("status", "--url", Url)).Output);
        Assert.Contains(
            "n3 may be stopped", await RetryAsync($"http://127.0.0.1:{_ports[5]}/raft", "prepare-stop", "--for-good"));
        await AwaitAllAsync(_applications[..2], static status => status.Configuration.Servers.Length == 2);
        Assert.Contains("fewer than three voters", (await HostCommands.RunAsync("member", "prepare-stop", "--url", Url)).Error);
    }

    private string Url => $"http://127.0.0.1:{_ports[3]}/raft";

    public async Task InitializeAsync()
    {
        for (var i = 0; i < 3; i++)
        {
            var builder = WebApplication.CreateSlimBuilder();
            builder.Configuration["Raft:AutoInit"] = "true";
            builder.Logging.ClearProviders();
            builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
            {
                ["Raft:ServerId"] = $"n{i + 1}",
                ["Raft:Servers"] = string.Join(',', _ports[..3].Select(static (port, k) => $"n{k + 1}@127.0.0.1:{port}")),
                ["Raft:Storage:Directory"] = _directory.Path,
            });
            builder.Services.AddRaft(
                static raft => Array.ForEach(Groups, group => raft.AddGroup(group, static () => new Notebook(), Notebook.Types)));
            builder.Services.AddAuthorizationBuilder().AddPolicy("all", static all => all.RequireAssertion(static _ => true));
            _applications.Add(builder.Build());
            _applications[i].Urls.Add($"http://127.0.0.1:{_ports[3 + i]}");
            _applications[i].MapRaft(operate: "all");
            await _applications[i].StartAsync();
        }
    }

    public Task DisposeAsync() => Task.WhenAll(_applications.Select(static async application =>
    {
        await application.StopAsync();
        await application.DisposeAsync();
    }));

    public void Dispose() => _directory.Dispose();

    /// <summary>Waits until a condition holds on every server of every group.</summary>
    private static async Task AwaitAllAsync(List<WebApplication> applications, Func<RaftStatus, bool> condition)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        var servers = applications
            .SelectMany(static application => application.Services.GetRequiredService<RaftRuntime>().Servers)
            .ToList();
        for (var holds = false; !holds; await Task.Delay(100))
        {
            var all = await Task.WhenAll(servers.Select(static server => server.Actor.Ask<object>(new GetStatus(), Timeout)));
            var other = Array.Find(all, response => response is not RaftStatus status || !condition(status));
            Assert.False(other is not null && timeout.IsCancellationRequested, other?.ToString());
            holds = other is null;
        }
    }

    /// <summary>
    /// Retries a member command until it succeeds, as an operator would on a busy machine where a group may be electing a
    /// leader.
    /// </summary>
    private async Task<string> RetryAsync(string url, params string[] arguments)
    {
        for (var attempt = 1; ; attempt++)
        {
            var (code, text, error) = await HostCommands.RunAsync(["member", .. arguments, "--url", url]);
            output.WriteLine(text + error);
            if (code == 0)
            {
                return text + error;
            }

            Assert.True(attempt < 10, text + error);
            await AwaitAllAsync(_applications[..2], static status => !status.LeaderId.IsNone);
        }
    }
}
