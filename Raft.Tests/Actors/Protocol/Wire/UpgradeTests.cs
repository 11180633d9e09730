using System.Collections.Concurrent;
using Raft.Actors.Protocol.Payloads;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Wire;

/// <summary>Tests rolling upgrades, during which only some servers support a command type.</summary>
public sealed class UpgradeTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly PayloadCodec Older = new([typeof(Deposit)]);
    private static readonly PayloadCodec Newer = new([typeof(Deposit), typeof(Transfer)]);

    [Fact]
    public async Task Command_type_unsupported_by_a_voter_is_rejected_until_the_voter_is_upgraded()
    {
        StartServer(SettingsOf(1, 3), Newer);
        StartServer(SettingsOf(2, 3), Newer);
        var older = StartServer(SettingsOf(3, 3), Older);
        var leader = await LeaderOtherThan(older);
        await ApplyFirstTypedCommand(leader, new Deposit(5));
        await Eventually(async () =>
        {
            var status = await StatusOf(leader);
            Assert.Equal(
                typeof(Capabilities).Assembly.GetName().Version?.Major,
                int.Parse(status.Software!.Split('.')[0], System.Globalization.CultureInfo.InvariantCulture));
            Assert.All(status.Followers, follower => Assert.Equal(status.Software, follower.Software));
            Assert.True(status.Followers.Single(follower => follower.ServerId == older.Id).UnsupportedTypeCount > 0);
            Assert.Equal(0, status.Followers.Single(follower => follower.ServerId != older.Id).UnsupportedTypeCount);
        });

        var refused = Assert.IsType<CommandNotSupported>(await SendTypedCommand(leader, new Transfer(5)));
        Assert.Equal((RaftOutcome.NotDone, false), (refused.Outcome, refused.IsPermanent));
        Assert.Contains($"server {older.Id} does not support", refused.Message, StringComparison.Ordinal);
        Assert.Contains(nameof(Transfer), refused.Message, StringComparison.Ordinal);

        // Types that all servers support still work. Once the server is upgraded, the new type is accepted within the same
        // term.
        Assert.IsType<Applied>(await SendTypedCommand(leader, new Deposit(6)));
        await Apply(leader, "bytes");
        await StopAsync(older);
        Assert.IsType<CommandNotSupported>(await SendTypedCommand(leader, new Transfer(5)));
        StartServer(SettingsOf(3, 3), Newer);
        await Eventually(async () => Assert.IsType<Applied>(await SendTypedCommand(leader, new Transfer(5))));
        await Eventually(() =>
        {
            Assert.All(
                Servers,
                static server => Assert.Equal("Deposit 5, Deposit 6, bytes, Transfer 5", string.Join(", ", server.Applied)));
            return Task.CompletedTask;
        });
    }

    /// <summary>
    /// Types nested in a supported command count too, because an older server would fail to deserialize them.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Command_with_a_nested_type_unsupported_by_a_voter_is_rejected()
    {
        PayloadCodec older = new([typeof(Envelope), typeof(Deposit)], formats: PayloadFormat.Hyperion), newer = new(
            [typeof(Envelope), typeof(Deposit), typeof(Transfer)], formats: PayloadFormat.Hyperion);
        StartServer(SettingsOf(1, 3), newer);
        StartServer(SettingsOf(2, 3), newer);
        var behind = StartServer(SettingsOf(3, 3), older);
        var leader = await LeaderOtherThan(behind);
        await ApplyFirstTypedCommand(leader, new Envelope(new Deposit(5)));
        await Eventually(async () => Assert.Single((await MemberOf(leader, behind)).UnsupportedTypes));

        foreach (object content in new object[]
        {
            new Transfer(5), new Transfer[] { new(5) }, new List<Transfer> { new(5) }, new Envelope(new Transfer(5)),
        })
        {
            var refused = Assert.IsType<CommandNotSupported>(await SendTypedCommand(leader, new Envelope(content)));
            Assert.Contains($"server {behind.Id} does not support", refused.Message, StringComparison.Ordinal);
            Assert.Contains(nameof(Transfer), refused.Message, StringComparison.Ordinal);
        }

        // The leader also rejects a type that it does not support itself. Such a command can arrive from a process with a
        // newer version.
        await StopAsync(behind);
        await StopAsync(Servers.First(server => server != leader));
        StartServer(SettingsOf(3, 3), older);
        await Eventually(async () => Assert.IsNotType<NotLeader>(await SendTypedCommand(leader, new Envelope(new Deposit(6)))));
        await StopAsync(leader);
        foreach (var number in Enumerable.Range(1, 3).Where(number => Servers.All(server => server.Id != Id(number))))
        {
            StartServer(SettingsOf(number, 3), older);
        }

        var last = await Leader();
        var unread = Assert.IsType<InvalidRequest>(
            await SendTypedCommand(last, newer.Encode(new Envelope(new Transfer(5)))));
        Assert.Contains("failed to deserialize", unread.Message, StringComparison.Ordinal);
        Assert.All(
            Servers,
            static server => Assert.DoesNotContain(
                server.Applied, static applied => applied.Contains("Transfer", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Leader_reports_the_capabilities_announced_by_each_member()
    {
        StartServer(SettingsOf(1, 2), Newer);
        var behind = StartServer(SettingsOf(2, 2), Older);
        var leader = await LeaderOtherThan(behind);
        await Eventually(async () =>
        {
            var (leaderMember, other) = (await MemberOf(leader, leader), await MemberOf(leader, behind));
            Assert.Equal((leaderMember.Software, leaderMember.HighestEntryKind), (other.Software, other.HighestEntryKind));
            Assert.Equal((0, 0), (leaderMember.UnsupportedTypeCount, leaderMember.UnsupportedTypes.Length));
            Assert.InRange(other.UnsupportedTypeCount, 1, 5);
            Assert.Equal([$"{typeof(Transfer)}", $"{typeof(Transfer)}.Amount"], other.UnsupportedTypes.Order());
        });
        var atFollower = await Ask<ConfigurationInfo>(behind, new GetConfiguration());
        Assert.Equal([behind.Id], atFollower.Members.Select(static member => member.ServerId));
    }

    /// <summary>
    /// After a rollback, the upgraded leader learns within the same term that the server supports fewer types.
    /// </summary>
    [Fact]
    public async Task Leader_detects_a_downgraded_server_within_the_same_term()
    {
        StartServer(SettingsOf(1, 3), Newer);
        StartServer(SettingsOf(2, 3), Newer);
        var downgraded = StartServer(SettingsOf(3, 3), Newer);
        var leader = await LeaderOtherThan(downgraded);
        await StopAsync(downgraded);
        await ApplyFirstTypedCommand(leader, new Deposit(5));
        StartServer(SettingsOf(3, 3), Older);
        await Eventually(async () => Assert.IsType<CommandNotSupported>(await SendTypedCommand(leader, new Transfer(5))));
    }

    /// <summary>
    /// At the start of a term no voter has announced its capabilities, so a typed command requires announcements from a
    /// majority.
    /// </summary>
    [Fact]
    public async Task Leader_rejects_typed_commands_until_voters_announce_their_capabilities()
    {
        StartServer(SettingsOf(1, 2), Newer);
        var older = StartServer(SettingsOf(2, 2), Older);
        await LeaderOtherThan(older);
        Network.Drop(static message => message is HeartbeatResponse);
        await StopAsync(this[1]);
        var restarted = StartServer(SettingsOf(1, 2), Newer);
        await LeaderOtherThan(older);
        Assert.IsNotType<Applied>(await SendTypedCommand(restarted, new Transfer(5)));
        Assert.DoesNotContain("Transfer 5", restarted.Applied);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new TypedStateMachine(applied);

    private async Task<MemberStatus> MemberOf(TestServer at, TestServer server) =>
        (await Ask<ConfigurationInfo>(at, new GetConfiguration())).Members.Single(member => member.ServerId == server.Id);

    /// <summary>
    /// Retries the first typed command, which a new leader rejects until the followers have announced their capabilities.
    /// </summary>
    private Task ApplyFirstTypedCommand(TestServer leader, object command) => Eventually(async () =>
    {
        var response = await SendTypedCommand(leader, command);
        Assert.True(response is Applied or CommandNotSupported or Unavailable { Outcome: RaftOutcome.NotDone }, $"{response}");
        Assert.IsType<Applied>(response);
    });

    private Task<object> SendTypedCommand(TestServer server, object command) => Ask<object>(server, new Apply(command));

    private async Task<TestServer> LeaderOtherThan(TestServer server)
    {
        TestServer? leader = null;
        await Eventually(async () =>
        {
            foreach (var candidate in Servers)
            {
                if ((await StatusOf(candidate)).Role != RaftRole.Leader)
                {
                    continue;
                }

                if (candidate == server)
                {
                    await Ask<object>(candidate, new TransferLeadership());
                }
                else
                {
                    leader = candidate;
                }
            }

            Assert.NotNull(leader);
        });
        return leader!;
    }

    internal sealed record Envelope(object Content);

    internal sealed record Deposit(int Amount);

    internal sealed record Transfer(int Amount);

    private sealed class TypedStateMachine(ConcurrentQueue<string> applied) : IStateMachine
    {
        private readonly RecordingStateMachine _bytes = new(applied);

        public object? Apply(in Command command)
        {
            if (command.Value is null)
            {
                return _bytes.Apply(in command);
            }

            if (command.Value is Envelope envelope)
            {
                applied.Enqueue($"{envelope.Content}");
                return null;
            }

            applied.Enqueue(
                command.Value is Deposit deposit ? $"Deposit {deposit.Amount}" : $"Transfer {((Transfer)command.Value).Amount}");
            return null;
        }

        public object? Query(object query) => _bytes.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => _bytes.TakeSnapshot();

        public IStateMachineRestore BeginRestore() => _bytes.BeginRestore();
    }
}
