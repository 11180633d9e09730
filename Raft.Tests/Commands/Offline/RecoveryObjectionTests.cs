using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Raft.Commands.Offline;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Commands.Offline.JournalAuditTests;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Commands.Offline;

/// <summary>Tests when a forced recovery is refused, because the group can do without it.</summary>
public sealed class RecoveryObjectionTests
{
    private static readonly ServerId N1 = new("n1");
    private static readonly GroupIdentity Own = new(1);
    private static readonly GroupIdentity Other = new(2);
    private static readonly DateTimeOffset Noon = new(2027, 1, 5, 12, 0, 0, TimeSpan.Zero);

    private enum Found
    {
        Down,
        Unreachable,
        Silent,
        Empty,
        ReplacedDisk,
        OtherCluster,
        Intact,
        FollowerOfSurvivor,
        Follower,
        Leader,
    }

    [Fact]
    public void Recovery_is_refused_exactly_if_a_leader_exists_or_can_be_elected()
    {
        var random = new Random(1);
        for (var run = 0; run < 5000; run++)
        {
            var found = Enumerable.Range(0, random.Next(5)).Select(_ => (Found)random.Next(random.Next(2) == 0 ? 8 : 10))
                .ToList();
            var servers = Enumerable.Range(1, found.Count + 1).Select(CreateServer).ToList();
            var plan = Plan(servers);
            var members = found.Zip(servers.Skip(1), static (one, server) => new FormerMember(server, StatusOf(one, server))
            {
                IsDown = one == Found.Down,
                Unreachable = one == Found.Unreachable ? "it has no name" : null,
            }).ToList();

            var intact = found.Count(static one => one >= Found.Intact);
            var silent = found.Count(static one => one is Found.Silent or Found.Unreachable);
            var majority = (servers.Count / 2) + 1;
            var hasQuorum = found.Exists(static one => one >= Found.Follower) || (intact > 0 && intact + 1 >= majority);
            Assert.True(hasQuorum == (RecoveryObjections.FindQuorum(plan, members) is not null), string.Join(' ', found));
            var isInDoubt = silent > 0 && intact + silent + 1 >= majority;
            Assert.True(isInDoubt == (RecoveryObjections.FindDoubt(plan, members) is not null), string.Join(' ', found));
        }
    }

    [Theory]
    [InlineData(-60, 1, null)]
    [InlineData(-60, 16, "not from the last 15 minutes")]
    [InlineData(-60, -16, "not from the last 15 minutes")]
    [InlineData(2, 5, "has had a leader since")]
    [InlineData(100_000, 5, null)]
    public void Request_holds_only_while_it_is_recent_and_no_leader_has_written(int writtenAt, int startedAt, string? expected)
    {
        var entry = Entry(2, 1) with { Timestamp = Noon.AddMinutes(writtenAt).ToUnixTimeMilliseconds() };
        var journal = Audit(new EntriesAppended([ConfigurationEntry(1, 1, Configuration("n1", "n2")), entry]));

        var objection = RecoveryObjections.FindOutdatedRequest(journal, Noon, Noon.AddMinutes(startedAt));

        Assert.Equal(expected is null, objection is null);
        Assert.Contains(expected ?? string.Empty, objection ?? string.Empty, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, false, "akka.tcp")]
    [InlineData(true, false, "akka.tcp")]
    [InlineData(false, true, "akka.tcp")]
    [InlineData(false, false, "akka.ssl.tcp")]
    [InlineData(true, false, "akka.ssl.tcp")]
    public async Task Member_that_listens_but_is_silent_prevents_the_recovery_unless_forced(
        bool isForced, bool hasMoved, string scheme)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        var listening = CreateServer(2) with { Address = $"{scheme}://raft@{silent.LocalEndpoint}" };
        var plan = hasMoved
            ? Plan([CreateServer(1), CreateServer(2)]) with { Next = new([CreateServer(1), listening]) }
            : Plan([CreateServer(1), listening]);
        var config = ConfigurationFactory.Empty.WithFallback(RaftSettings.DefaultConfig());
        var members = new FormerMembers(config, "kv", plan, TextWriter.Null)
        {
            Timeout = TimeSpan.Zero,
            IgnoresSilent = isForced,
        };

        var objection = await members.FindObjectionAsync(TimeProvider.System);

        Assert.Equal(!isForced, objection?.Contains("add --force", StringComparison.Ordinal) == true);
        Assert.Equal(isForced, objection is null);
    }

    [LinuxTheory("Windows refuses a connection that a full queue cannot take")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Member_that_accepts_no_connection_is_lost_only_if_its_machine_refuses_or_the_operator_says_so(bool isForced)
    {
        // A listener whose queue is full drops further attempts, as a firewall or a dead machine does.
        using var full = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var queued = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        full.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        full.Listen(0);
        await queued.ConnectAsync(full.LocalEndPoint!);
        var plan = Plan(
        [
            CreateServer(1),
            CreateServer(2) with { Address = $"akka.tcp://raft@{full.LocalEndPoint}" },
            CreateServer(3) with { Address = $"akka.tcp://raft@{closed.LocalEndPoint}" },
        ]);
        using var output = new StringWriter();
        var members = new FormerMembers(RaftSettings.DefaultConfig(), "kv", plan, output)
        {
            Timeout = TimeSpan.Zero,
            IgnoresSilent = isForced,
        };

        var objection = await members.FindObjectionAsync(TimeProvider.System);

        Assert.Matches(isForced ? "^$" : @"quorum with n2 \(\S+ it has not accepted[^(]*--force", objection ?? string.Empty);
        Assert.Matches(isForced ? @"lost +n2 .*\n *lost +n3 .*nothing listens there" : "^$", output.ToString());
    }

    private static Server CreateServer(int number) =>
        new(new ServerId($"n{number}"), $"akka.tcp://raft@127.0.0.{number}:0") { Journal = JournalOf(number) };

    private static JournalIdentity JournalOf(int number) => new((ulong)number);

    private static RecoveryPlan Plan(List<Server> servers) => RecoveryPlan.Create(
        N1,
        Audit(new HardStateChanged(1, default), new EntriesAppended([ConfigurationEntry(1, 1, new([.. servers], Own, 0))])),
        new([servers[0]]));

    private static RaftStatus? StatusOf(Found found, Server server)
    {
        var intact = new RaftStatus
        {
            ServerId = server.Id,
            Role = RaftRole.PreCandidate,
            Identity = Own,
            Journal = server.Journal,
            LastLogIndex = 1,
        };
        var leader = intact with { Role = RaftRole.Leader, LeaderId = server.Id };
        var follower = intact with { Role = RaftRole.Follower, LastLeaderContact = TimeSpan.FromMilliseconds(50) };
        return found switch
        {
            Found.Empty => intact with { Identity = default, Journal = JournalOf(99), LastLogIndex = 0 },
            Found.ReplacedDisk => intact with { Journal = JournalOf(99) },
            Found.OtherCluster => leader with { Identity = Other },
            Found.Intact => intact,
            Found.FollowerOfSurvivor => follower with { LeaderId = N1 },
            Found.Follower => follower with { LeaderId = new ServerId("n9") },
            Found.Leader => leader,
            _ => null,
        };
    }
}
