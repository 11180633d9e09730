using System.Collections.Concurrent;
using Raft.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Tests a client whose member's address has passed to a server of another group with the same name. The client has noticed
/// nothing, so its next request may go there. That server must serve none.
/// </summary>
public sealed class ReusedAddressTests(ITestOutputHelper output) : GroupTest(output)
{
    private readonly ConcurrentDictionary<ServerId, ChangeFeed> _feeds = [];
    private string? _reusedAddress;

    public static TheoryData<string, bool> Cases
    {
        get
        {
            var cases = new TheoryData<string, bool>();
            foreach (var request in Requests.Keys)
            {
                cases.Add(request, true);
                cases.Add(request, false);
            }

            return cases;
        }
    }

    private static Dictionary<string, IRaftRequest> Requests { get; } = new()
    {
        ["command"] = new Apply(Bytes("next")),
        ["linearizable read"] = new Read(Bytes("")),
        ["follower read"] = new Read(Bytes(""), ReadConsistency.Follower),
        ["stale read"] = new Read(Bytes(""), ReadConsistency.Stale),
        ["changes"] = new ReadChanges(1, default),
        ["barrier"] = new ApplyBarrier(),
        ["session"] = new RegisterSession(),
        ["leader check"] = new VerifyLeader(),
        ["status"] = new GetStatus(),
        ["configuration"] = new GetConfiguration(),
        ["membership change"] = new AddNonvoter(Id(5), "akka.test://raft@n5:1") { Force = true },
    };

    private TestServer Stranger => this[4];

    protected override ChangeFeed? ChangesOf(ServerId server) => _feeds[server] = new ChangeFeed(1_000_000);

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new PublishingMachine(new RecordingStateMachine(applied), _feeds[server]);

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Request_is_served_only_by_the_clients_own_group(string request, bool wasLeader)
    {
        var client = await StartClientAndReuseAddressAsync(wasLeader);
        var before = await StatusOf(Stranger);

        // Some requests rotate through the servers.
        for (var turn = 0; turn < 3; turn++)
        {
            var probe = CreateTestProbe();
            client.Tell(Requests[request], probe);
            var response = await probe.ExpectMsgAsync<object>();

            Assert.False(response is RaftFailure { IsRedundant: false }, $"{response}");
            Assert.False(IsFromStranger(response, before), $"{response}");
        }

        Assert.Equal(before.LastLogIndex, (await StatusOf(Stranger)).LastLogIndex);
    }

    [Fact]
    public async Task Poll_of_one_server_is_served_only_by_the_clients_own_group()
    {
        var client = await StartClientAndReuseAddressAsync(wasLeader: true);
        var stranger = await StatusOf(Stranger);

        var response = await AskActor<object>(client, new ServerRequest(Position: 0, new ReadChanges(1, default)));

        Assert.False(IsFromStranger(response, stranger), $"{response}");
    }

    [Fact]
    public async Task Idle_client_does_not_adopt_the_group_at_its_leaders_address()
    {
        var client = await StartClientAndReuseAddressAsync(wasLeader: true);

        await ElapseTime(TimeSpan.FromSeconds(18));

        Assert.Equal("own", Text((await AskActor<ReadResult>(client, new Read(Bytes("")))).Result));
    }

    [Fact]
    public async Task Client_fails_its_calls_while_only_another_group_responds_and_goes_on_when_its_own_returns()
    {
        var client = await StartClientAndReuseAddressAsync(wasLeader: true);
        var members = Servers.Where(server => server != Stranger && AddressOf(server) != _reusedAddress).ToArray();
        foreach (var member in members)
        {
            await StopAsync(member);
        }

        for (var call = 0; call < 3; call++)
        {
            await AskActor<DeadlineExceeded>(client, new Read(Bytes("")));
        }

        Array.ForEach(members, member => StartServer(SettingsOf(int.Parse(member.Id.Value[1..]), 3)));
        await Eventually(async () =>
            Assert.Equal("own", Text((await AskActor<ReadResult>(client, new Read(Bytes("")))).Result)));
    }

    [Fact]
    public async Task Empty_server_reports_its_status_but_serves_no_read_for_a_group()
    {
        var empty = StartServer(SettingsOf(1, 3));
        await Eventually(async () => Assert.IsType<RaftStatus>(await Ask<object>(empty, new GetStatus { Group = SeededGroup })));

        await Ask<NotLeader>(empty, new Read(Bytes(""), ReadConsistency.Stale) { Group = SeededGroup });
    }

    private static bool IsFromStranger(object response, RaftStatus stranger) => response switch
    {
        ReadResult read => Text(read.Result) != "own",
        ChangesRead changes => changes.Source.Group == stranger.Identity,
        LeaderVerified leader => leader.Term == stranger.Term,
        RaftStatus status => status.Identity == stranger.Identity,
        ConfigurationInfo info => info.Configuration.Identity == stranger.Identity,
        _ => false,
    };

    /// <summary>Starts a client that has only the leader as a contact, and then replaces one member.</summary>
    private async Task<IActorRef> StartClientAndReuseAddressAsync(bool wasLeader)
    {
        StartGroup(3);
        var members = Servers;
        var first = await Leader();

        // The groups' terms then differ, by which a response shows its origin.
        await Ask<LeadershipTransferred>(first, new TransferLeadership());
        var leader = await Leader();
        var settings = new RaftClientSettings { Group = "test", Contacts = [AddressOf(leader)] };
        var client = Sys.ActorOf(RaftClientActor.Props(settings, Resolve, seed: 7));
        await AskActor<Applied>(client, new Apply(Bytes("own")));
        await AwaitAllApplied("own");

        var replaced = wasLeader ? leader : members.First(server => server != leader);
        var address = AddressOf(replaced);
        StartServer(SettingsOf(4, 1) with { InitialConfiguration = new Configuration([new Server(Id(4), address)]) });
        await Apply(await LeaderAmong(Stranger), "foreign");
        await StopAsync(replaced);
        await LeaderAmong([.. members.Remove(replaced)]);
        _reusedAddress = address;
        return client;
    }

    private static string AddressOf(TestServer server) => ConfigurationOf(3).Find(server.Id)!.Address;

    private CurrentServerRef Resolve(string address) => new(() => address == _reusedAddress
        ? Stranger
        : Servers.FirstOrDefault(server => address.Contains(server.Id.Value, StringComparison.Ordinal)));

    /// <summary>Delivers each message to the server that has an address at that moment, as a network does.</summary>
    private sealed class CurrentServerRef(Func<TestServer?> findServer) : MinimalActorRef
    {
        public override ActorPath Path { get; } = ActorPath.Parse("akka://test/network");

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender) => findServer()?.Supervisor.Tell(message, sender);
    }
}
