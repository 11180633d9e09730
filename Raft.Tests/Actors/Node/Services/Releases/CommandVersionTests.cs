using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Services.Releases;

/// <summary>
/// Tests a group whose state machines support different command versions (<see cref="IVersionedStateMachine"/>).
/// </summary>
public sealed class CommandVersionTests(ITestOutputHelper output) : MembershipTest(output)
{
    private readonly ConcurrentDictionary<ServerId, int> _supportedVersions = [];
    private readonly ConcurrentDictionary<ServerId, bool> _broken = [];

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{number}", TrailingEntries = 1 },
    };

    protected override IStateMachine StateMachineOf(
        ServerId server, ConcurrentQueue<string> applied) => new VersionedStateMachine(
        applied, _supportedVersions.GetValueOrDefault(server), _broken.ContainsKey(server));

    [Fact]
    public async Task Version_is_raised_when_the_last_server_is_upgraded_and_is_passed_with_each_command()
    {
        SetSupportedVersion(1, 2, 3);
        SetSupportedVersion(0, 1);
        StartGroup(3);
        await Apply(await Leader(), "a");
        var refused = Assert.IsType<CommandNotSupported>(await Ask<object>(await Leader(), NewCommand(1, "too early")));
        Assert.Equal((RaftOutcome.NotDone, false), (refused.Outcome, refused.IsPermanent));
        Assert.Contains(
            "the command requires state machine version 1, but the group is at version 0: n1 supports 0",
            refused.Message,
            StringComparison.Ordinal);

        await RestartAs(1, supportedVersion: 2);
        await WaitForVersion(1);
        await Eventually(async () => Assert.IsType<Applied>(await Ask<object>(await Leader(), NewCommand(1, "b"))));
        Assert.IsType<CommandNotSupported>(await Ask<object>(await Leader(), NewCommand(2, "too early")));
        await RestartAs(2, supportedVersion: 2);
        await RestartAs(3, supportedVersion: 2);
        await WaitForVersion(2);
        await Apply(await Leader(), "c");
        await AwaitAllApplied("a v0", "b v1", "c v2");
        Assert.Equal([2, 2, 2], (await Members(await Leader())).Select(static member => member.StateMachineVersion));

        // Old entries keep their version when the log is replayed.
        await RestartAs(3, supportedVersion: 2);
        await AwaitAllApplied("a v0", "b v1", "c v2");
    }

    [Fact]
    public async Task Stopped_nonvoter_prevents_raising_the_version_until_it_is_removed()
    {
        SetSupportedVersion(1, 1, 2, 3);
        await StartFirst();
        await WaitForVersion(1);
        StartEmpty(2);
        await Change(new AddVoter(Id(2), AddressOf(2)));
        StartEmpty(3);
        await Change(new AddNonvoter(Id(3), AddressOf(3)));
        await AwaitCommittedMembers("n1 n2 n3?");
        await StopAsync(this[3]);
        await RestartAs(1, supportedVersion: 2);
        await RestartAs(2, supportedVersion: 2);
        var leader = await Leader();
        await Eventually(async () => Assert.Equal(
            [2, 2], (await Members(leader)).Take(2).Select(static member => member.StateMachineVersion)));
        var refused = Assert.IsType<CommandNotSupported>(await Ask<object>(leader, NewCommand(2, "x")));
        Assert.Contains("n3 has not announced a version", refused.Message, StringComparison.Ordinal);
        Assert.Equal(1, (await ConfigurationAt(leader)).Configuration.StateMachineVersion);

        await Change(new RemoveServer(Id(3)));
        await WaitForVersion(2);
    }

    [Fact]
    public async Task Downgraded_server_acknowledges_entries_but_neither_applies_them_nor_serves_clients()
    {
        SetSupportedVersion(1, 1, 2, 3);
        StartGroup(3);
        await WaitForVersion(1);
        await Apply(await Leader(), "a");
        await AwaitAllApplied("a v1");
        var downgraded = Other(await Leader());
        await ExpectLogLines<Error>(
            1,
            "cannot apply entries or serve clients: the group's command version is 1, but this server's state machine "
                + "supports version 0",
            () => RestartAs(NumberOf(downgraded.Id), supportedVersion: 0));
        downgraded = this[NumberOf(downgraded.Id)];
        var leader = await LeaderAmong([.. Servers.Where(server => server != downgraded)]);
        await Apply(leader, "b");
        await Eventually(
            async () => Assert.Equal((await StatusOf(leader)).CommitIndex, (await StatusOf(downgraded)).CommitIndex));
        Assert.Empty(downgraded.Applied);
        Assert.Contains("command version is 1", (await StatusOf(downgraded)).NotServing, StringComparison.Ordinal);
        Assert.IsType<Unavailable>(await Ask<object>(downgraded, new Read(Bytes("?"), ReadConsistency.Stale)));
        Assert.IsType<Unavailable>(await Ask<object>(downgraded, new Read(Bytes("?"), ReadConsistency.Follower)));
        await Eventually(
            async () => Assert.Contains(
                "command version is 1",
                (await Members(leader)).Single(member => member.ServerId == downgraded.Id).NotServing,
                StringComparison.Ordinal));

        // The downgraded server's log still counts toward the quorum, so the group commits with another server down.
        await StopAsync(Other(leader, downgraded));
        await Apply(leader, "c");
        await RestartAs(NumberOf(downgraded.Id), supportedVersion: 1);
        await Eventually(() =>
        {
            Assert.Equal(["a v1", "b v1", "c v1"], this[NumberOf(downgraded.Id)].Applied.AsEnumerable());
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Snapshot_of_an_unsupported_version_is_stored_but_restored_only_after_an_upgrade()
    {
        SetSupportedVersion(1, 1, 2, 3);
        StartGroup(3);
        await WaitForVersion(1);
        var leader = await Leader();
        var downgraded = Other(leader);
        await Apply(leader, "a");
        await StopAsync(downgraded);
        for (var i = 0; i < 5; i++)
        {
            await Apply(leader, $"{i}");
        }

        Assert.IsType<SnapshotTaken>(await Ask<object>(leader, new TakeSnapshot()));
        _supportedVersions[downgraded.Id] = 0;
        downgraded = StartServer(downgraded.Settings);
        await Eventually(async () => Assert.InRange((await StatusOf(downgraded)).Snapshot.Index, 1, long.MaxValue));
        await Apply(leader, "after");
        await Eventually(
            async () => Assert.Equal((await StatusOf(leader)).CommitIndex, (await StatusOf(downgraded)).CommitIndex));
        Assert.Empty(downgraded.Applied);
        Assert.NotNull((await StatusOf(downgraded)).NotServing);

        await RestartAs(NumberOf(downgraded.Id), supportedVersion: 1);
        await Eventually(async () =>
        {
            var read = Assert.IsType<ReadResult>(
                await Ask<object>(this[NumberOf(downgraded.Id)], new Read(Bytes("?"), ReadConsistency.Stale)));
            Assert.Equal("a,0,1,2,3,4,after", Text(read.Result));
        });
        Assert.Equal("after v1", this[NumberOf(downgraded.Id)].Applied[^1]);
    }

    [Fact]
    public async Task New_server_that_does_not_support_the_version_stays_a_nonvoter_with_a_reported_reason()
    {
        SetSupportedVersion(1, 1);
        var first = await StartFirst();
        await WaitForVersion(1);
        await Apply(first, "a");
        StartEmpty(2);
        var addVoter = Send(first, string.Empty, new AddVoter(Id(2), AddressOf(2)));
        await Eventually(async () => Assert.Contains(
            "version",
            (await Members(first)).Single(member => member.ServerId == Id(2)).PendingPromotionReason,
            StringComparison.Ordinal));
        Assert.Equal([Id(1)], (await ConfigurationAt(first)).Configuration.Voters.AsEnumerable());
        Assert.Empty(this[2].Applied);

        await RestartAs(2, supportedVersion: 1);
        Assert.IsType<ConfigurationChanged>(await ResponseTo(addVoter));
        await AwaitAllApplied("a v1");
    }

    /// <summary>As a voter, the server would count toward a majority that commits entries but cannot apply them.</summary>
    [Fact]
    public async Task Server_that_cannot_restore_the_snapshot_is_not_promoted_and_the_reason_is_reported()
    {
        SetSupportedVersion(1, 1, 2);
        var first = await StartFirst();
        await WaitForVersion(1);
        for (var i = 0; i < 5; i++)
        {
            await Apply(first, $"{i}");
        }

        Assert.IsType<SnapshotTaken>(await Ask<object>(first, new TakeSnapshot()));
        _broken[Id(2)] = true;
        StartEmpty(2);
        var refused = await Ask<DeadlineExceeded>(
            first, new AddVoter(Id(2), AddressOf(2)) { CatchUpTimeout = TimeSpan.FromSeconds(4) });
        Assert.Contains(
            "n2 did not become eligible to vote within 4 s: it is not serving clients: it has no state",
            refused.Reason, StringComparison.Ordinal);
        _broken.Clear();
        await RestartAs(2, supportedVersion: 1);
        await Change(new AddVoter(Id(2), AddressOf(2)));
    }

    [Fact]
    public async Task Server_that_cannot_deserialize_a_type_in_the_log_is_not_promoted()
    {
        var codec = new PayloadCodec([typeof(Note)]);
        StartServer(SettingsOf(1, 1) with { InitialConfiguration = Configuration.Empty }, codec);
        await Eventually(
            async () => Assert.IsType<ConfigurationChanged>(await Ask<object>(this[1], new Bootstrap(ConfigurationOf(1)))));
        Assert.IsType<Applied>(await Ask<object>(await Leader(), new Apply(new Note("a"))));
        StartServer(SettingsOf(2, 1) with { InitialConfiguration = Configuration.Empty }, new PayloadCodec([]));
        var refused = await Ask<DeadlineExceeded>(
            this[1], new AddVoter(Id(2), AddressOf(2)) { CatchUpTimeout = TimeSpan.FromSeconds(3) });
        Assert.Contains(nameof(Note), refused.Reason, StringComparison.Ordinal);
        await StopAsync(this[2]);
        StartServer(SettingsOf(2, 1) with { InitialConfiguration = Configuration.Empty }, codec);
        await Change(new AddVoter(Id(2), AddressOf(2)));
    }

    private static Apply NewCommand(int minimumVersion, string text) => new(Bytes(text)) { MinimumVersion = minimumVersion };

    private void SetSupportedVersion(int version, params int[] servers)
    {
        foreach (var server in servers)
        {
            _supportedVersions[Id(server)] = version;
        }
    }

    private async Task RestartAs(int number, int supportedVersion)
    {
        var settings = this[number].Settings;
        await StopAsync(this[number]);
        _supportedVersions[Id(number)] = supportedVersion;
        StartServer(settings);
    }

    private async Task<IReadOnlyList<MemberStatus>> Members(TestServer leader) => (await ConfigurationAt(leader)).Members;

    private Task WaitForVersion(int version) => Eventually(async () =>
    {
        foreach (var server in Servers)
        {
            var configurationInfo = await ConfigurationAt(server);
            Assert.Equal((version, true), (configurationInfo.Configuration.StateMachineVersion, configurationInfo.IsCommitted));
        }
    });

    internal sealed record Note(string Text);

    private sealed class VersionedStateMachine(
        ConcurrentQueue<string> applied, int supported, bool isBroken) : IStateMachine, IVersionedStateMachine
    {
        private readonly RecordingStateMachine _machine = new([]);

        public int SupportedVersion => supported;

        public object? Apply(in Command command)
        {
            if (command.Value is not Note)
            {
                _machine.Apply(in command);
            }

            applied.Enqueue($"{command.Index}:{(command.Value as Note)?.Text ?? Text(command.Bytes)} v{command.Version}");
            return null;
        }

        public object? Query(object query) => _machine.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => _machine.TakeSnapshot();

        public IStateMachineRestore BeginRestore() =>
            isBroken
                ? throw new InvalidDataException("the test's state machine rejects every snapshot")
                : _machine.BeginRestore();
    }
}
