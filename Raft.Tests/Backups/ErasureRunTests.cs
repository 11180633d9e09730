using Raft.Backups;

namespace Raft.Tests.Backups;

/// <summary>Tests that an erasure reaches every member, whichever servers its client asks for the members.</summary>
public sealed class ErasureRunTests(ITestOutputHelper output) : Akka.TestKit.Xunit2.TestKit(string.Empty, output)
{
    private const long Term = 5;
    private const long CommitIndex = 100;

    private static readonly View Current = new(Term, CommitIndex, Members("n1", "n2", "n3"));

    private static readonly Dictionary<string, View> Outdated = new()
    {
        ["waits to be added"] = new(0, 0, Configuration.Empty),
        ["lags"] = new(Term, CommitIndex - 10, Members("n1", "n2")),
        ["was deposed"] = new(Term - 1, CommitIndex + 10, Members("n1", "n3")),
        ["survives from a lost cluster"] = new(Term + 3, CommitIndex * 5, Members("n1")),
    };

    public static TheoryData<string[]> Responders =>
    [
        .. from first in Outdated.Keys select new[] { first },
        .. from first in Outdated.Keys from second in Outdated.Keys select new[] { first, second },
    ];

    [Theory]
    [MemberData(nameof(Responders))]
    public async Task Erasure_reaches_every_member_although_outdated_servers_respond_first(string[] responders)
    {
        var group = new FakeGroup([.. responders.Select(static name => Outdated[name]), Current]);

        await EraseAsync(group);

        Assert.Equal(["n1", "n2", "n3"], group.Erased.Order());
    }

    [Fact]
    public async Task Erasure_fails_if_only_an_outdated_server_responds()
    {
        var group = new FakeGroup([Outdated["waits to be added"]]);

        var failure = await Assert.ThrowsAsync<BackupException>(() => EraseAsync(group, TimeSpan.FromSeconds(1)));

        Assert.Contains("failed to erase", failure.Message, StringComparison.Ordinal);
    }

    private static Configuration Members(params string[] ids) =>
        new([.. ids.Select(static id => new Server(new ServerId(id), $"akka.tcp://raft@{id}:1", Suffrage.Voter))]);

    private Task<IReadOnlyList<string>> EraseAsync(FakeGroup group, TimeSpan? timeout = null)
    {
        var client = new RaftClient(Sys.ActorOf(Props.Create(() => new FakeClientActor(group))), timeout);
        return new BackupClient([new GroupBackup(Sys, "test", () => client)]).EraseDeletedAsync();
    }

    /// <summary>The end of a server's log, and its latest configuration.</summary>
    private sealed record View(long LastTerm, long LastIndex, Configuration Configuration);

    /// <summary>Responds as a group whose servers take turns. They start again after the erasure's steps.</summary>
    private sealed class FakeGroup(View[] views)
    {
        private int _next;

        public List<string> Erased { get; } = [];

        public object Respond(object message)
        {
            switch (message)
            {
                case AddressedRequest { Request: EraseDeleted } erase:
                    _next = 0;
                    Erased.Add(Address.Parse(erase.Address).Host!);
                    return new ErasureProgress(Pending: null);
                case ClientRequest { Request: ApplyBarrier }:
                    return new Applied(CommitIndex, Term, null);
                case ClientRequest { Request: VerifyLeader }:
                    return new LeaderVerified(Term, CommitIndex);
            }

            var (term, index, configuration) = views[_next++ % views.Length];
            return message is ClientRequest { Request: GetConfiguration }
                ? new ConfigurationInfo(index, configuration, IsCommitted: true)
                : new RaftStatus(
                    "test", default, RaftRole.Follower, term, default, default, null, 0, 0, 0, index, term, index, configuration,
                    0, null, []);
        }
    }

    private sealed class FakeClientActor(FakeGroup group) : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(group.Respond(message));
    }
}
