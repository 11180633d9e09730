using System.Collections.Concurrent;
using Akka.Event;

namespace Raft.Tests.Actors.StateMachine.Verifying;

public sealed class StateMachineIdentityTests(ITestOutputHelper output) : IntegrityTest(output)
{
    private bool _isThirdRenamed;

    [Fact]
    public async Task Servers_with_different_state_machines_do_not_bootstrap_a_group()
    {
        _isThirdRenamed = true;
        var log = CreateTestProbe();
        Sys.EventStream.Subscribe(log, typeof(Warning));

        StartGroup(3);

        await ElapseTime(TimeSpan.FromSeconds(10));
        Assert.Equal(0, (await StatusOf(this[3])).LastLogIndex);
        Assert.Contains(log.Messages, static line => $"{line}".Contains("a different state machine", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Server_that_restarts_with_another_state_machine_is_refused_until_the_name_is_set()
    {
        await StartThree();
        var settings = this[3].Settings;
        await StopAsync(this[3]);
        _isThirdRenamed = true;
        var applied = await Apply(await Leader(), "pay");

        StartServer(settings);

        await ElapseTime(TimeSpan.FromSeconds(10));
        var status = await StatusOf(this[3]);
        Assert.Equal(
            (true, 0, nameof(RenamedBalanceMachine)), (status.LeaderId.IsNone, status.LastApplied, status.Build?.StateMachine));
        await StopAsync(this[3]);
        var renamed = StartServer(settings with { StateMachineName = nameof(BalanceMachine) });
        await AwaitStatus(renamed, current => current.LastApplied >= applied.Index);
    }

    [Fact]
    public async Task Leader_status_shows_the_application_version_and_runtime_of_each_server()
    {
        var (leader, _, _) = await StartThree();

        var status = await AwaitStatus(
            leader, static current => current.Followers.All(static follower => follower.Build is not null));

        Assert.All(status.Followers, follower => Assert.Equal(status.Build, follower.Build));
        Assert.StartsWith("Raft.Tests ", status.Build!.Build, StringComparison.Ordinal);
        Assert.Contains(Environment.Version.ToString(), status.Build.Runtime, StringComparison.Ordinal);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        _isThirdRenamed && server == Id(3) ? new RenamedBalanceMachine(BuildOf(server)) : base.StateMachineOf(server, applied);

    private sealed class RenamedBalanceMachine(BalanceMachineBuild build) : BalanceMachine(build);
}
