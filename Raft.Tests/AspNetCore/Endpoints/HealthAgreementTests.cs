using Raft.Commands;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.AspNetCore.Endpoints;

/// <summary>Tests that <c>raftctl status</c>, the dashboard's verdict and <c>/health</c> agree.</summary>
[Trait("Category", LongTest.Category)]
public sealed class HealthAgreementTests
{
    [Theory]
    [InlineData(false, 0, "advice: nothing is backed up", 200, "healthy", ExitCode.Success)]
    [InlineData(true, 0, "unwritable-store", 503, "warning", ExitCode.Warning)]
    [InlineData(false, long.MaxValue, "MiB left", 503, "warning", ExitCode.Warning)]
    public async Task Failed_check_fails_all_reports_and_advice_fails_none(
        bool failsBackups, long minFreeBytes, string text, int status, string state, int exitCode)
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory["unwritable-store"], string.Empty);
        string[] backup = failsBackups ? [$"Backup:Url={directory["unwritable-store", "backups"]}"] : [];
        var server = $"Servers:n1=127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        var builder = TestApplication.CreateBuilder(
            "Development", ["ServerId=n1", server, $"Storage:Directory={directory["data"]}", .. backup]);
        builder.Services.AddRaft(raft => raft.AddLocks().ConfigureHealthChecks(new() { MinFreeBytes = minFreeBytes }));
        await using var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        if (failsBackups)
        {
            var (opened, _, _) =
                await HostCommands.RunAsync("init", "--ignore-archive", "--url", $"{app.Urls.Single()}/raft");
            Assert.Equal(ExitCode.Success, opened);
        }

        await Poll.UntilAsync(async () => (await app.GetAsync("/raft/health/ready")).Status == 200);

        var health = await Poll.ReadUntilAsync(() => app.GetAsync("/raft/health"), one => $"{one.Body}".Contains(text));
        var cluster = await app.GetAsync("/raft/cluster");
        var (code, output, _) = await HostCommands.RunAsync("status", "--url", $"{app.Urls.Single()}/raft");

        Assert.Equal((status, state, exitCode), (health.Status, $"{cluster.Body["state"]}", code));
        Assert.Contains(text, output, StringComparison.Ordinal);
    }
}
