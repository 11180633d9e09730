using Akka.TestKit;
using Raft.Actors.Client;

namespace Raft.Tests.Client;

/// <summary>
/// Tests a client against fake servers: which server it chooses, which requests it retries, and which it never retries.
/// </summary>
public sealed class RaftClientTests : Akka.TestKit.Xunit2.TestKit
{
    private static readonly ImmutableArray<string> Addresses =
        ["akka.tcp://raft@n1:1", "akka.tcp://raft@n2:1", "akka.tcp://raft@n3:1"];

    private readonly TestProbe _servers;
    private readonly TestProbe _user;

    public RaftClientTests(ITestOutputHelper output)
        : base("akka.test.single-expect-default = 10s", "client", output)
    {
        _servers = CreateTestProbe("servers");
        _user = CreateTestProbe("user");
    }

    [Fact]
    public async Task The_client_follows_the_hint_to_the_leader_and_stays_there()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a")), _user);
        var first = await Asked();
        first.Answer(new NotLeader(new ServerId("n9"), "akka.tcp://raft@n9:1"));
        var second = await Asked();
        Assert.Equal("akka.tcp://raft@n9:1", second.Address);
        second.Answer(new Applied(1, 1, null));
        Assert.Equal(new Applied(1, 1, null), await _user.ExpectMsgAsync<Applied>());
        client.Tell(new ClientRequest(Command("b")), _user);
        Assert.Equal("akka.tcp://raft@n9:1", (await Asked()).Address);
    }

    [Fact]
    public async Task A_command_that_is_certainly_not_done_is_sent_to_another_server()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a")), _user);
        var first = await Asked();
        first.Answer(new Unavailable("it is recovering from its journal"));
        var second = await Asked();
        Assert.NotEqual(first.Address, second.Address);
        second.Answer(new NotLeader(default, null));
        (await Asked()).Answer(new Applied(7, 2, null));
        Assert.Equal(7, (await _user.ExpectMsgAsync<Applied>()).Index);
    }

    [Fact]
    public async Task Without_a_session_an_unknown_outcome_is_reported_and_nothing_is_sent_twice()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Asked()).Answer(new LeadershipLost(5, 1));
        Assert.Equal(new LeadershipLost(5, 1), await _user.ExpectMsgAsync<LeadershipLost>());
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));
    }

    [Fact]
    public async Task Without_a_session_silence_ends_as_unknown_at_the_deadline()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromMilliseconds(500)), _user);
        await Asked();
        var failure = await _user.ExpectMsgAsync<DeadlinePassed>();
        Assert.Equal((Outcome.Unknown, 1), (failure.Outcome, failure.Attempts));
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    /// <summary>Only the last step of a restore replaces the state.</summary>
    [Fact]
    public async Task A_step_of_a_restore_that_nobody_answers_is_not_done_unless_it_is_the_last()
    {
        var client = Start(exactlyOnce: false);
        foreach (var (step, expected) in new (RestoreRequest, Outcome)[]
        {
            (new BeginRestore(10, 1), Outcome.NotDone), (new CompleteRestore(7), Outcome.Unknown),
        })
        {
            client.Tell(new ClientRequest(step, TimeSpan.FromMilliseconds(200)), _user);
            Assert.Equal(expected, (await _user.ExpectMsgAsync<DeadlinePassed>()).Outcome);
        }
    }

    [Fact]
    public async Task A_failure_is_thrown_whatever_answer_is_asked_for()
    {
        var answer = new RaftClient(Start(exactlyOnce: false)).RequestAsync<IRaftReply>(new CompleteRestore(7));
        (await Asked()).Answer(new RestoreRefused("restore 7 is not in progress", Outcome.NotDone));
        Assert.IsType<RestoreRefused>((await Assert.ThrowsAsync<RaftRequestException>(() => answer)).Failure);
    }

    [Fact]
    public async Task A_late_answer_within_the_deadline_counts()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromSeconds(10)), _user);
        var asked = await Asked();
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(400));
        asked.Answer(new Applied(3, 1, null));
        await _user.ExpectMsgAsync<Applied>();
    }

    [Fact]
    public async Task A_command_that_is_refused_until_its_deadline_is_certainly_not_done()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromMilliseconds(400)), _user);
        for (var done = false; !done;)
        {
            done = await _servers.ReceiveOneAsync(TimeSpan.FromMilliseconds(300)) is not Asked asked
                || !asked.Answer(new NotLeader(default, null));
        }

        Assert.Equal(Outcome.NotDone, (await _user.ExpectMsgAsync<DeadlinePassed>()).Outcome);
    }

    [Fact]
    public async Task A_read_that_is_not_answered_is_asked_elsewhere()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(new Read("q")), _user);
        var (first, second) = (await Asked(), await Asked());
        Assert.NotEqual(first.Address, second.Address);
        second.Answer(new ReadResult(4, "x"));
        Assert.Equal("x", (await _user.ExpectMsgAsync<ReadResult>()).Result);
        first.Answer(new ReadResult(3, "late"));
        await _user.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task An_overloaded_leader_is_left_alone_for_as_long_as_it_says()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a")), _user);
        var first = await Asked();
        first.Answer(new Overloaded(9, TimeSpan.FromMilliseconds(400)));
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(250));
        Assert.Equal(first.Address, (await Asked()).Address);
    }

    [Fact]
    public async Task In_a_session_a_command_of_unknown_outcome_is_sent_again_as_the_same_command()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a")), _user);
        client.Tell(new ClientRequest(Command("b")), _user);
        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxAnswers: 256));
        var (a, b) = (await Asked(), await Asked());
        Assert.Equal((40, 1L, 1L), (a.Session.SessionId, a.Session.Sequence, a.Session.LowestUnanswered));
        Assert.Equal((40, 2L, 1L), (b.Session.SessionId, b.Session.Sequence, b.Session.LowestUnanswered));
        a.Answer(new Applied(41, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        b.Answer(new LeadershipLost(42, 1));
        var again = await Asked();
        Assert.Equal((2L, 2L), (again.Session.Sequence, again.Session.LowestUnanswered));
        var silent = await Asked();
        Assert.Equal(again.Session, silent.Session);
        again.Answer(new Applied(42, 1, null));
        Assert.Equal(42, (await _user.ExpectMsgAsync<Applied>()).Index);
    }

    [Fact]
    public async Task A_command_whose_only_copy_met_an_expired_session_begins_anew_in_the_next()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxAnswers: 256));
        (await Asked()).Answer(new SessionExpired(40));
        (await Registered()).Answer(new SessionRegistered(50, TimeSpan.FromMinutes(1), MaxAnswers: 256));
        var anew = await Asked();
        Assert.Equal((50, 1L), (anew.Session.SessionId, anew.Session.Sequence));
        anew.Answer(new Applied(51, 1, null));
        await _user.ExpectMsgAsync<Applied>();
    }

    [Fact]
    public async Task A_command_of_two_copies_that_met_an_expired_session_is_told_as_unknown()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxAnswers: 256));
        (await Asked()).Answer(new LeadershipLost(41, 1));
        (await Asked()).Answer(new SessionExpired(40));
        Assert.Equal(Outcome.Unknown, (await _user.ExpectMsgAsync<SessionExpired>()).Outcome);
    }

    /// <summary>The next leader may run a different release or have different limits.</summary>
    [Theory]
    [InlineData("refused", Outcome.NotDone)]
    [InlineData("unknown", Outcome.Unknown)]
    [InlineData("silent", Outcome.Unknown)]
    public async Task The_refusal_of_a_second_copy_says_nothing_about_the_first(string first, Outcome expected)
    {
        var client = Start(exactlyOnce: true, attemptTimeout: first == "silent" ? null : TimeSpan.FromMinutes(1));
        client.Tell(new ClientRequest(Command("a") with { Session = new CommandSession(40, 1, 1) }), _user);
        var asked = await Asked();
        if (first != "silent")
        {
            asked.Answer(first == "refused" ? new NotLeader(default, null) : new LeadershipLost(41, 1));
        }

        (await Asked()).Answer(new InvalidRequest("a type that is not listed"));
        Assert.Equal(expected, (await _user.ExpectMsgAsync<InvalidRequest>()).Outcome);
    }

    [Fact]
    public async Task A_session_is_kept_alive()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMilliseconds(300), MaxAnswers: 256));
        (await Asked()).Answer(new Applied(41, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        Assert.Equal(new KeepSessionAlive(40, 2), (await Asked()).Request);
    }

    /// <summary>The next command registers a new session instead.</summary>
    [Fact]
    public async Task An_expired_session_is_asked_once()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMilliseconds(300), MaxAnswers: 256));
        (await Asked()).Answer(new Applied(41, 1, null));
        var keep = await Asked();
        Assert.IsType<KeepSessionAlive>(keep.Request);
        keep.Answer(new SessionExpired(40));
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(400));
        client.Tell(new ClientRequest(Command("b")), _user);
        await Registered();
    }

    /// <summary>
    /// Commands in flight must fit in the session's window, which starts at the lowest pending sequence number.
    /// </summary>
    [Fact]
    public async Task A_command_that_has_no_room_in_the_session_waits_for_its_turn()
    {
        var client = Start(exactlyOnce: true);
        for (var number = 1; number <= 4; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _user);
        }

        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxAnswers: 2));
        var (first, second) = (await Asked(), await Asked());
        Assert.Equal(("1", "2"), (Text(first), Text(second)));
        second.Answer(new Applied(42, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        first.Answer(new Applied(41, 1, null));
        var (third, fourth) = (await Asked(), await Asked());
        Assert.Equal(("3", "4"), (Text(third), Text(fourth)));
        Assert.Equal((3L, 3L), (third.Session.Sequence, third.Session.LowestUnanswered));
    }

    /// <summary>
    /// The group's settings may have changed since the session was registered, and an older server does not report them.
    /// </summary>
    [Fact]
    public async Task A_client_that_the_session_refuses_sends_less_at_a_time_and_tells_nobody()
    {
        var client = Start(exactlyOnce: true);
        for (var number = 1; number <= 4; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _user);
        }

        (await Registered()).Answer(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxAnswers: 3));
        var sent = new[] { await Asked(), await Asked(), await Asked() };
        sent[1].Answer(new SessionLimitReached("full"));
        sent[2].Answer(new SessionLimitReached("full"));
        sent[0].Answer(new Applied(41, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        var again = new[] { await Asked(), await Asked() }.OrderBy(static asked => asked.Session.Sequence).ToArray();
        Assert.Equal(("2", "3"), (Text(again[0]), Text(again[1])));
        again[1].Answer(new Applied(42, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        await _servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        again[0].Answer(new Applied(43, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        Assert.Equal("4", Text(await Asked()));
    }

    /// <summary>For example, a lock renewal must not be delayed by a backlog of other commands.</summary>
    [Fact]
    public async Task A_command_that_may_be_applied_twice_passes_all_that_wait()
    {
        var client = Start(exactlyOnce: true);
        for (var number = 1; number <= 4; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _user);
        }

        await Registered();
        var renewed = new RaftClient(client).ApplyIdempotentAsync(
            "renewal"u8.ToArray(), TimeSpan.FromSeconds(10), CancellationToken.None);
        var renewal = await Asked();
        Assert.Equal("renewal", Text(renewal));
        Assert.Null(((Apply)renewal.Request).Session);
        renewal.Answer(new LeadershipLost(41, 1));
        var again = await Asked();
        Assert.Equal("renewal", Text(again));
        again.Answer(new Applied(42, 2, null));
        Assert.Equal(42, (await renewed).Index);
    }

    [Fact]
    public async Task A_request_without_any_server_ends_at_its_deadline()
    {
        var client = Start(exactlyOnce: true);
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromMilliseconds(300)), _user);
        var failure = await _user.ExpectMsgAsync<DeadlinePassed>();
        Assert.Equal((Outcome.NotDone, 0), (failure.Outcome, failure.Attempts));
    }

    [Fact]
    public async Task More_requests_than_may_be_under_way_are_refused_and_make_room_when_they_end()
    {
        var client = Start(exactlyOnce: false);
        for (var number = 0; number < 9; number++)
        {
            client.Tell(new ClientRequest(Command("a")), _user);
        }

        Assert.IsType<Overloaded>(await _user.ExpectMsgAsync<object>());
        (await Asked()).Answer(new Applied(1, 1, null));
        await _user.ExpectMsgAsync<Applied>();
        client.Tell(new ClientRequest(Command("b")), _user);
        await _user.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task A_failure_that_no_retry_can_mend_is_reported_at_once()
    {
        var client = Start(exactlyOnce: false);
        client.Tell(new ClientRequest(Command("a")), _user);
        (await Asked()).Answer(new TooLarge(10, 5));
        await _user.ExpectMsgAsync<TooLarge>();
    }

    public static TheoryData<object> Permanent =>
    [
        new TooLarge(10, 5), new InvalidRequest("a type that is not listed"), new SettingsRefused("they do not fit"),
        new AnswerNotKept(7, 3, Outcome.Done),
        new ChangesForgotten(30), new StateMachineFailed(0, "no such query", Outcome.NotDone),
        new WrongResultType("a", "b", Outcome.Done), new ClientStopped(Outcome.Unknown),
    ];

    [Theory]
    [MemberData(nameof(Permanent))]
    public void A_permanent_failure_is_not_retried(object failure)
    {
        Assert.True(((RaftFailure)failure).IsPermanent);
        Assert.False(RetryRule.IsWorthARetry((RaftFailure)failure, isRepeatable: true));
    }

    [Fact]
    public async Task A_bounded_read_takes_its_bound_to_another_server_if_one_is_too_stale()
    {
        var bound = TimeSpan.FromMilliseconds(500);
        var reading = new RaftClient(Start(exactlyOnce: false)).ReadBoundedAsync("q", bound);
        var first = await Asked();
        first.Answer(new TooStale(2 * bound, bound));
        var second = await Asked();
        second.Answer(new ReadResult(7, "a"));

        Assert.NotEqual(first.Address, second.Address);
        var read = Assert.IsType<Read>(second.Request);
        Assert.Equal((ReadConsistency.Bounded, bound), (read.Consistency, read.MaxStaleness));
        Assert.Equal("a", (await reading).Result);
    }

    /// <summary>Regression test: such requests used to hang for 15 seconds when the actor system terminated.</summary>
    [Fact]
    public async Task What_a_client_has_taken_is_answered_when_it_stops_and_what_comes_later_at_once()
    {
        var client = new RaftClient(Start(exactlyOnce: false));
        using var own = new CancellationTokenSource();
        Task<Applied>[] commands = [client.ApplyAsync("a"), client.ApplyAsync("b", cancellation: own.Token)];
        var read = client.ReadAsync("c");
        await Asked();
        var clock = System.Diagnostics.Stopwatch.StartNew();
        Sys.Stop(client.Actor);

        foreach (var command in commands)
        {
            Assert.Equal(
                new ClientStopped(Outcome.Unknown), (await Assert.ThrowsAsync<RaftRequestException>(() => command)).Failure);
        }

        Assert.Equal(new ClientStopped(Outcome.NotDone), (await Assert.ThrowsAsync<RaftRequestException>(() => read)).Failure);
        var late = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync("d"));
        Assert.Equal(new ClientStopped(Outcome.NotDone), late.Failure);
        Assert.True(clock.Elapsed < TimeSpan.FromSeconds(5), $"{clock.Elapsed}");
    }

    [Fact]
    public async Task A_result_of_another_type_than_the_callers_is_told_with_what_became_of_the_command()
    {
        var group = new RaftGroup<byte[], long>(new RaftClient(Start(exactlyOnce: false)));
        var apply = group.ApplyAsync([1]);
        (await Asked()).Answer(new Applied(1, 1, "a text"));
        var wrong = await Assert.ThrowsAsync<RaftRequestException>(() => apply);
        Assert.Equal(Outcome.Done, wrong.Outcome);
        Assert.True(wrong.IsPermanent);
        Assert.Equal(
            "the result is a System.String, but the caller expects a System.Int64; the command was applied", wrong.Message);

        apply = group.ApplyAsync([1]);
        (await Asked()).Answer(new Applied(2, 1, null));
        Assert.Contains(
            "the result is null",
            (await Assert.ThrowsAsync<RaftRequestException>(() => apply)).Message,
            StringComparison.Ordinal);

        var read = group.ReadAsync<string>("q");
        (await Asked()).Answer(new ReadResult(2, 5L));
        Assert.Equal(Outcome.NotDone, (await Assert.ThrowsAsync<RaftRequestException>(() => read)).Outcome);

        // Null is a valid result for a nullable type.
        var nothing = group.ReadAsync<string?>("q");
        (await Asked()).Answer(new ReadResult(2, null));
        Assert.Null(await nothing);
    }

    private static string Text(Asked asked) => System.Text.Encoding.UTF8.GetString((byte[])((Apply)asked.Request).Command);

    private static Apply Command(string text) => new(System.Text.Encoding.UTF8.GetBytes(text));

    private IActorRef Start(bool exactlyOnce, TimeSpan? attemptTimeout = null)
    {
        var settings = new RaftClientSettings
        {
            Group = "test",
            Contacts = Addresses,
            ExactlyOnce = exactlyOnce,
            AttemptTimeout = attemptTimeout ?? TimeSpan.FromMilliseconds(250),
            MinBackoff = TimeSpan.FromMilliseconds(5),
            MaxBackoff = TimeSpan.FromMilliseconds(50),
            MaxRequests = 8,
        };
        return Sys.ActorOf(
            RaftClientActor.Props(settings, address => new Server(address, _servers.Ref), 1));
    }

    private async Task<Asked> Asked() => await _servers.ExpectMsgAsync<Asked>();

    private async Task<Asked> Registered()
    {
        var asked = await Asked();
        Assert.IsType<RegisterSession>(asked.Request);
        return asked;
    }

    /// <summary>
    /// A fake server. It is not an actor, so that the test sees requests in the order in which they were sent.
    /// </summary>
    private sealed class Server(string address, IActorRef test) : MinimalActorRef
    {
        public override ActorPath Path => test.Path;

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender)
        {
            // These servers reject status probes as overloaded, so the client learns only from its own requests (see
            // ClientLivenessTests).
            if (message is GetStatus)
            {
                sender.Tell(new Overloaded(1, TimeSpan.Zero));
            }
            else
            {
                test.Tell(new Asked(address, (IRaftRequest)message, sender));
            }
        }
    }
}

/// <summary>A request that a fake server received.</summary>
internal sealed record Asked(string Address, IRaftRequest Request, IActorRef From)
{
    public Raft.Actors.Model.CommandSession Session => ((Apply)Request).Session!;

    public bool Answer(object answer)
    {
        From.Tell(answer);
        return true;
    }
}
