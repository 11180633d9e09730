using Microsoft.Extensions.Time.Testing;
using Raft.Host.Commands;
using Raft.Tests.Commands.Offline;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Commands;

/// <summary>Tests the commands that the Helm chart runs in its pods.</summary>
public sealed class PodCommandTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string RequestPath => _directory["data", "recover"];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Prepare_writes_a_raftctl_that_needs_no_shell()
    {
        Assert.Empty(await RunAsync("prepare", _directory.Path));

        Assert.Matches(@"^#!/usr/bin/dotnet .+Raft\.Host\.dll\n$", await File.ReadAllTextAsync(_directory["raftctl"]));
    }

    [Theory]
    [InlineData("--force", true)]
    [InlineData("kv --force", false)]
    public async Task Prepare_recovers_the_requested_groups_once(string request, bool recoversLocks)
    {
        await SeedAsync("kv", "locks");
        await RunAsync(["request-recovery", .. request.Split(' ')]);

        var output = await RunAsync("prepare", _directory.Path);

        Assert.Contains("of group kv", output, StringComparison.Ordinal);
        Assert.Equal(recoversLocks, output.Contains("of group locks", StringComparison.Ordinal));
        Assert.Contains("done; you may start n1 now", output, StringComparison.Ordinal);
        Assert.Empty(await RunAsync("prepare", _directory.Path));
    }

    [Fact]
    public async Task Prepare_discards_an_outdated_request_and_lets_the_server_start()
    {
        await SeedAsync("kv");
        await RunAsync("request-recovery", "--force");
        File.SetLastWriteTimeUtc(RequestPath, DateTime.UtcNow.AddHours(-1));

        Assert.Equal("Starting the server as it is.\n", await RunAsync("prepare", _directory.Path));
        Assert.False(File.Exists(RequestPath));
    }

    [Fact]
    public Task Recovery_request_outside_a_pod_is_a_usage_error() =>
        HostCommands.AssertUsageErrorAsync("pod", "request-recovery");

    [Theory]
    [InlineData(null, 0)]
    [InlineData(-1, 0)]
    [InlineData(900, 1)]
    public async Task Init_runs_once_and_only_before_its_deadline(int? remainingSeconds, int expectedRuns)
    {
        var time = new FakeTimeProvider();
        if (remainingSeconds is { } seconds)
        {
            await File.WriteAllTextAsync(_directory["until"], $"{time.GetUtcNow().ToUnixTimeSeconds() + seconds}");
        }

        var runs = 0;
        using var stopping = new CancellationTokenSource();
        var watch = PodCommands.WatchDeadlineAsync(_directory["until"], _ => Task.FromResult(++runs), time, stopping.Token);

        time.Advance(TimeSpan.FromMinutes(1));
        await stopping.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => watch);
        Assert.Equal(expectedRuns, runs);
    }

    private async Task SeedAsync(params string[] groups)
    {
        foreach (var group in groups)
        {
            await StoppedServerContract.SeedAsync(new RaftStorageSettings { Directory = _directory["data"] }, group);
        }
    }

    private Task<string> RunAsync(params string[] arguments) => HostCommands.AssertSuccessAsync(
        new Dictionary<string, string>
        {
            ["Raft__ServerId"] = "n1",
            ["Raft__Address"] = "127.0.0.1:4053",
            ["Raft__Group"] = "kv",
            ["Raft__Storage__Directory"] = _directory["data"],
        },
        ["pod", .. arguments]);
}
