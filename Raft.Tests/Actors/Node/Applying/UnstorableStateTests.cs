using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Node.Applying;

/// <summary>Tests where a state that would change in a snapshot is reported, and that it never replaces the log.</summary>
public sealed class UnstorableStateTests : IDisposable
{
    private const string Member = "'Tally._hidden' is read back with another value";

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly TemporaryDirectory _directory = new();
    private readonly AwaitedLog _log = new(Member, Timeout);

    public void Dispose()
    {
        _log.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void Test_group_fails_the_command_that_spoils_the_state()
    {
        var group = new RaftTestGroup(3, static () => new Wrapping());
        group.Apply(0);
        group.Apply(0);

        Assert.Contains(Member, Assert.Throws<RaftRequestException>(() => group.Apply(1)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Partitioned_test_group_fails_the_command_that_spoils_a_slot()
    {
        var group = new RaftTestPartitionedGroup(1, 1, static () => new Wrapping());
        group.Apply("a", 0);

        Assert.Contains(Member, Assert.Throws<RaftRequestException>(() => group.Apply("b", 1)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Check_and_simulation_report_a_state_that_is_spoiled_for_only_one_command()
    {
        var check = Assert.Throws<StateMachineCheckException>(
            static () => new StateMachineCheck(static () => new Wrapping()).Run(SpoilOnce()));
        var simulation = Assert.Throws<StateMachineCheckException>(
            static () => new RaftSimulation(static () => new Wrapping()).Run(1, SpoilOnce()));

        Assert.Contains(Member, check.Message, StringComparison.Ordinal);
        Assert.Contains(Member, simulation.Message, StringComparison.Ordinal);

        static Func<Random, object> SpoilOnce()
        {
            var count = 0;
            return _ => ++count == 23 ? 1 : 0;
        }
    }

    [Fact]
    public void Test_group_shows_why_a_type_is_refused()
    {
        var refusal = Assert.Throws<RaftConfigurationException>(
            static () => new RaftTestGroup(1, static () => new Wrapping(), typeof(int[,])));

        Assert.Contains("one-dimensional", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("Development", false)]
    [InlineData("Production", true)]
    public async Task Host_in_development_or_with_a_temporary_server_stops_at_the_command(string environment, bool isTemporary)
    {
        using var host = await StartAsync(environment, isTemporary);
        var client = host.Services.GetRequiredService<RaftClient>();
        await client.ApplyAsync(0, Timeout);

        // The client retries until its timeout, as after any fault of the state machine.
        await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(1, TimeSpan.FromSeconds(2)));

        Assert.Contains("the state machine threw", await _log.NextAsync(), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    public async Task Production_keeps_serving_and_reports_the_first_commands_in_health_before_any_snapshot()
    {
        using var host = await StartAsync("Production");
        var client = host.Services.GetRequiredService<RaftClient>();

        await client.ApplyAsync(1, Timeout);
        await client.ApplyAsync(1, Timeout);

        Assert.Contains(Member, await FindProblemAsync(host), StringComparison.Ordinal);
        await host.StopAsync();
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Production_takes_no_snapshot_or_backup_and_is_unhealthy_until_the_state_can_be_stored_again()
    {
        using var host = await StartAsync("Production", isTemporary: false, "Snapshots:Verify=Off");
        var runtime = host.Services.GetRequiredService<RaftRuntime>();
        await runtime.GetClient("tally").ApplyAsync(1, Timeout);
        Assert.Null(await FindProblemAsync(host));

        var refused = await runtime.GetServer("tally").Ask<SnapshotNotTaken>(new TakeSnapshot(), Timeout);
        var backup = await Assert.ThrowsAnyAsync<Exception>(
            () => runtime.Backups.WriteAsync(_directory["tally.raftbackup"], new() { RetryTimeout = TimeSpan.FromSeconds(1) }));

        Assert.Contains(Member, refused.Message, StringComparison.Ordinal);
        Assert.Contains(Member, backup.Message, StringComparison.Ordinal);
        Assert.False(File.Exists(_directory["tally.raftbackup"]));
        Assert.Contains(Member, await FindProblemAsync(host), StringComparison.Ordinal);

        await runtime.GetClient("tally").ApplyAsync(0, Timeout);
        await runtime.GetServer("tally").Ask<SnapshotTaken>(new TakeSnapshot(), Timeout);
        Assert.Null(await FindProblemAsync(host));
        await host.StopAsync();
    }

    private static async Task<string?> FindProblemAsync(IHost host)
    {
        var report = await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(static check => check.Name == "raft-tally-integrity");
        return report.Status == HealthStatus.Healthy ? null : report.Entries.Values.Single().Description;
    }

    private async Task<IHost> StartAsync(string environment, bool isTemporary = false, params string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = environment });
        builder.Logging.AddProvider(_log);
        var port = HostGroup.FreePorts(1)[0];
        builder.Configuration.AddConfiguration(RaftConfigurationTests.Of(
            [$"Servers:n1=127.0.0.1:{port}", "ServerId=n1", $"Storage:Directory={_directory["data"]}", .. settings]));
        builder.Services.AddRaft(
            raft => (isTemporary ? raft.UseTemporaryServer() : raft).AddGroup("tally", static () => new Counting()));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }

    /// <summary>A state that can be stored only while its private field is 0.</summary>
    private sealed class Tally
    {
        private int _hidden;

        public int Exchange(int value) => Interlocked.Exchange(ref _hidden, value);
    }

    private class Counting : IStateMachine
    {
        private Tally _tally = new();

        public object? Apply(in Command command) => _tally.Exchange((int)command.Value!);

        public object? Query(object query) => null;

        public virtual IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_tally);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Tally>(tally => _tally = tally);
    }

    private sealed class Wrapping : Counting
    {
        public override IStateMachineSnapshot TakeSnapshot() => new Wrapper(base.TakeSnapshot());
    }

    private sealed class Wrapper(IStateMachineSnapshot inner) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => inner.Blocks();

        public void Dispose() => inner.Dispose();
    }
}
