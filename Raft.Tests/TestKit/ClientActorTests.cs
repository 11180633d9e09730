using Raft.TestKit;
using Raft.Tests.Hosting;
using static Raft.Tests.Documentation.LibraryExample;

namespace Raft.Tests.TestKit;

/// <summary>Tests actors of a plain actor system against a group in virtual time.</summary>
public sealed class ClientActorTests(ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit("akka.test.single-expect-default = 60s", output)
{
    [Fact]
    public async Task Timer_fires_and_its_message_reaches_an_actor_whose_command_the_watch_reports()
    {
        IActorRef library = null!;
        var clerk = Sys.ActorOf(Props.Create(() => new Clerk(() => library)));
        var group = new RaftTestGroup(3, () => new Library()) { Outbox = new OutboxHandlers().Add<Reminder>(clerk) };
        library = group.ClientActor(Sys);
        library.TellApply(new Borrow("Emma", "ann"), TestActor);
        Assert.True((await ExpectMsgAsync<Applied<bool>>()).Result);
        library.Tell(new FollowTable<string, Loan>(TestActor, "State"));
        await ExpectMsgAsync<WatchStarted>();
        Assert.Single((await ExpectUpdateAsync<Loan>()).Rows);

        group.Advance(TimeSpan.FromMinutes(31));

        Assert.Empty((await ExpectUpdateAsync<Loan>()).Rows);
        Assert.Equal(1, Assert.Single(group.GetDelivered<Reminder>()).Attempt);
    }

    [Fact]
    public async Task Waiting_watch_takes_no_virtual_time_and_survives_the_leader()
    {
        var group = new RaftTestGroup(3, () => new Shelf());
        group.ClientActor(Sys).Tell(new WatchTable<string, int>(TestActor, Shelf.Table));
        await ExpectMsgAsync<WatchStarted>();
        var before = group.Time;

        await ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));
        Assert.Equal(before, group.Time);

        group.Advance(TimeSpan.FromHours(1));
        group.Kill(group.Leader);
        group.Apply(new Shelf.Add("tea", 2));
        Assert.Equal(2, Assert.Single((await ExpectMsgAsync<RowsChanged<string, int>>()).Changes).Value);
    }

    [Fact]
    public async Task Outage_fails_a_request_and_interrupts_a_view_in_virtual_time()
    {
        var group = new RaftTestGroup(3, () => new Shelf());
        var shelf = group.ClientActor(Sys);
        shelf.Tell(new FollowTable<string, int>(TestActor, Shelf.Table));
        await ExpectMsgAsync<WatchStarted>();
        await ExpectUpdateAsync<int>();

        group.Kill("n1");
        group.Kill("n2");
        shelf.Tell(new ClientRequest(new Read(new Shelf.Count("tea"))) { Context = "mine" }, TestActor);
        await ExpectMsgAsync<ClientResponse>(static response => response is { Response: RaftFailure, Context: "mine" });
        group.Advance(TimeSpan.FromMinutes(2));
        Assert.Equal(WatchEnd.TimedOut, (await ExpectMsgAsync<WatchEnded>()).End);

        group.Start("n1");
        group.Apply(new Shelf.Add("tea", 2));
        await ExpectMsgAsync<WatchStarted>();
        Assert.Equal(2, (await ExpectUpdateAsync<int>()).Rows["tea"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Follower_whose_link_from_the_leader_is_cut_lags_until_it_is_healed(bool isOneWay)
    {
        var group = new RaftTestGroup(3, () => new Shelf());
        group.WaitForAgreement();
        var leader = group.Leader;
        var follower = group.Servers.First(server => server != leader);

        (isOneWay ? (Action<string, string>)group.CutOneWay : group.Cut)(leader, follower);
        group.Apply(new Shelf.Add("tea", 2));
        group.WaitForAgreement();
        Assert.Equal(0, group.ReadFrom(follower, new Shelf.Count("tea")));

        group.Heal();
        group.WaitForAgreement();
        Assert.Equal(2, group.ReadFrom(follower, new Shelf.Count("tea")));
        Assert.Throws<ArgumentException>(() => group.Cut(leader, leader));
    }

    private async Task<TableUpdate<string, TRow>> ExpectUpdateAsync<TRow>()
    {
        var update = await ExpectMsgAsync<TableUpdate<string, TRow>>();
        LastSender.Tell(new ContinueWatch());
        return update;
    }

    /// <summary>Confirms a reminder only after a command of its own.</summary>
    private sealed class Clerk : ReceiveActor
    {
        public Clerk(Func<IActorRef> library)
        {
            Receive<OutboxMessage<Reminder>>(message => library().TellApply(new Return(message.Body.Book), Self, Sender));
            Receive<Applied<Akka.Done>>(_ => Sender.Tell(new Status.Success(null)));
        }
    }
}
