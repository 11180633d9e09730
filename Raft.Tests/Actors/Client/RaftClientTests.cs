using Raft.Actors.Client;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Tests a client against fake servers: which server it chooses, which requests it retries, and which it never retries.
/// </summary>
public sealed partial class RaftClientTests : FakeServerTest
{
    private readonly Probe _caller;

    public RaftClientTests(ITestOutputHelper output)
        : base(output) => _caller = CreateProbe("user");

    [Fact]
    public async Task Client_follows_the_leader_hint_and_keeps_using_that_leader()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(Command("a")), _caller);
        var first = await NextRequestAsync();
        first.Respond(new NotLeader(new ServerId("n9"), "akka.tcp://raft@n9:1"));
        var second = await NextRequestAsync();
        Assert.Equal("akka.tcp://raft@n9:1", second.Address);
        second.Respond(new Applied(1, 1, null));
        Assert.Equal(new Applied(1, 1, null), await _caller.ExpectMsgAsync<Applied>());
        client.Tell(new ClientRequest(Command("b")), _caller);
        Assert.Equal("akka.tcp://raft@n9:1", (await NextRequestAsync()).Address);
    }

    [Fact]
    public async Task Command_that_was_not_applied_is_retried_on_another_server()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(Command("a")), _caller);
        var first = await NextRequestAsync();
        first.Respond(new Unavailable("it is recovering from its journal"));
        var second = await NextRequestAsync();
        Assert.NotEqual(first.Address, second.Address);
        second.Respond(new NotLeader(default, null));
        (await NextRequestAsync()).Respond(new Applied(7, 2, null));
        Assert.Equal(7, (await _caller.ExpectMsgAsync<Applied>()).Index);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Cancelled_read_ends_on_every_server_that_it_was_sent_to(bool isBackingOff)
    {
        using var caller = new CancellationTokenSource();
        var client = Start(registersSession: false);
        client.Tell(new ClientRequest(new Read("report")) { Cancellation = caller.Token }, _caller);
        var silent = await NextRequestAsync();
        var second = await NextRequestAsync();
        if (isBackingOff)
        {
            second.Respond(new Overloaded(1, TimeSpan.FromSeconds(3)));
        }

        await caller.CancelAsync();

        HashSet<string> running = [silent.Address, second.Address];
        Assert.Equal(2, running.Count);
        while (running.Count > 0)
        {
            var next = await NextRequestAsync();
            _ = next.Request is CancelRead ? running.Remove(next.Address) : running.Add(next.Address);
        }
    }

    [Fact]
    public async Task Non_idempotent_request_is_not_retried_after_an_unknown_outcome()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(new SkipEntry(5, 1)), _caller);
        (await NextRequestAsync()).Respond(new LeadershipLost(5, 1));
        Assert.Equal(new LeadershipLost(5, 1), await _caller.ExpectMsgAsync<LeadershipLost>());
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(200));
    }

    [Fact]
    public async Task Non_idempotent_request_without_a_response_has_an_unknown_outcome_at_its_deadline()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(new SkipEntry(5, 1), TimeSpan.FromMilliseconds(500)), _caller);
        await NextRequestAsync();
        var failure = await _caller.ExpectMsgAsync<DeadlineExceeded>();
        Assert.Equal((RaftOutcome.Unknown, 1), (failure.Outcome, failure.Attempts));
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    /// <summary>
    /// Only <c>CompleteRestore</c> replaces the state, so only its timeout leaves the outcome of a snapshot restore unknown.
    /// </summary>
    [Fact]
    public async Task Timed_out_restore_step_is_NotDone_unless_it_is_CompleteRestore()
    {
        var client = Start(registersSession: true);
        foreach (var (step, expected) in new (RestoreRequest, RaftOutcome)[]
        {
            (new BeginRestore(10, 1), RaftOutcome.NotDone), (new CompleteRestore(7), RaftOutcome.Unknown),
        })
        {
            client.Tell(new ClientRequest(step, TimeSpan.FromMilliseconds(200)), _caller);
            Assert.Equal(expected, (await _caller.ExpectMsgAsync<DeadlineExceeded>()).Outcome);
        }
    }

    [Fact]
    public async Task Response_after_the_attempt_timeout_is_accepted_before_the_deadline()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(new SkipEntry(5, 1), TimeSpan.FromSeconds(10)), _caller);
        var request = await NextRequestAsync();
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(400));
        request.Respond(new Applied(3, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
    }

    [Fact]
    public async Task Command_that_is_rejected_until_its_deadline_is_reported_as_NotDone()
    {
        var client = StartClient(Settings, static request => RegisterSessions(request) ?? new NotLeader(default, null));
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromMilliseconds(400)), _caller);
        var failure = await _caller.ExpectMsgAsync<DeadlineExceeded>();
        Assert.Equal(RaftOutcome.NotDone, failure.Outcome);
        Assert.True(failure.Attempts > 1, $"{failure}");
    }

    [Fact]
    public async Task Read_without_a_response_is_retried_on_another_server()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(new Read("q")), _caller);
        var (first, second) = (await NextRequestAsync(), await NextRequestAsync());
        Assert.NotEqual(first.Address, second.Address);
        second.Respond(new ReadResult(4, "x"));
        Assert.Equal("x", (await _caller.ExpectMsgAsync<ReadResult>()).Result);
        first.Respond(new ReadResult(3, "late"));
        await _caller.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task Retry_on_an_overloaded_leader_waits_for_RetryAfter()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(Command("a")), _caller);
        var first = await NextRequestAsync();
        first.Respond(new Overloaded(9, TimeSpan.FromMilliseconds(400)));
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(250));
        Assert.Equal(first.Address, (await NextRequestAsync()).Address);
    }

    [Fact]
    public async Task Session_command_with_an_unknown_outcome_is_retried_with_the_same_sequence_number()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a")), _caller);
        client.Tell(new ClientRequest(Command("b")), _caller);
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxResults: 256));
        var (a, b) = (await NextRequestAsync(), await NextRequestAsync());
        Assert.Equal((40, 1L, 1L), (a.Session.SessionId, a.Session.Sequence, a.Session.LowestPendingSequence));
        Assert.Equal((40, 2L, 1L), (b.Session.SessionId, b.Session.Sequence, b.Session.LowestPendingSequence));
        a.Respond(new Applied(41, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        b.Respond(new LeadershipLost(42, 1));
        var retry = await NextRequestAsync();
        Assert.Equal((2L, 2L), (retry.Session.Sequence, retry.Session.LowestPendingSequence));
        var retryAfterTimeout = await NextRequestAsync();
        Assert.Equal(retry.Session, retryAfterTimeout.Session);
        retry.Respond(new Applied(42, 1, null));
        Assert.Equal(42, (await _caller.ExpectMsgAsync<Applied>()).Index);
    }

    [Fact]
    public async Task Command_whose_first_attempt_finds_its_session_expired_is_retried_in_a_new_session()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a")), _caller);
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxResults: 256));
        (await NextRequestAsync()).Respond(new SessionExpired(40));
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(50, TimeSpan.FromMinutes(1), MaxResults: 256));
        var retry = await NextRequestAsync();
        Assert.Equal((50, 1L), (retry.Session.SessionId, retry.Session.Sequence));
        retry.Respond(new Applied(51, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
    }

    [Fact]
    public async Task Retried_command_that_finds_its_session_expired_has_an_unknown_outcome()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a")), _caller);
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxResults: 256));
        (await NextRequestAsync()).Respond(new LeadershipLost(41, 1));
        (await NextRequestAsync()).Respond(new SessionExpired(40));
        Assert.Equal(RaftOutcome.Unknown, (await _caller.ExpectMsgAsync<SessionExpired>()).Outcome);
    }

    /// <summary>
    /// A retry can be rejected although the first attempt was accepted, because the next leader may run a different release
    /// or have different limits.
    /// </summary>
    [Theory]
    [InlineData("refused", RaftOutcome.NotDone)]
    [InlineData("unknown", RaftOutcome.Unknown)]
    [InlineData("silent", RaftOutcome.Unknown)]
    public async Task Rejected_retry_reports_the_outcome_of_the_first_attempt(string first, RaftOutcome expected)
    {
        var client = Start(attemptTimeout: first == "silent" ? null : TimeSpan.FromMinutes(1));
        client.Tell(new ClientRequest(Command("a") with { Session = new CommandSession(40, 1, 1) }), _caller);
        var request = await NextRequestAsync();
        if (first != "silent")
        {
            request.Respond(first == "refused" ? new NotLeader(default, null) : new LeadershipLost(41, 1));
        }

        (await NextRequestAsync()).Respond(new InvalidRequest("a type that is not listed"));
        Assert.Equal(expected, (await _caller.ExpectMsgAsync<InvalidRequest>()).Outcome);
    }

    [Fact]
    public async Task Client_sends_keep_alives_for_an_idle_session()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a")), _caller);
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMilliseconds(300), MaxResults: 256));
        (await NextRequestAsync()).Respond(new Applied(41, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        Assert.Equal(new KeepSessionAlive(40, 2), (await NextRequestAsync()).Request);
    }

    [Fact]
    public async Task Client_releases_the_results_of_a_large_burst_without_waiting_for_the_next_keep_alive()
    {
        const int Commands = 1000;
        var client = Start(attemptTimeout: TimeSpan.FromMinutes(1), maxRequests: 2 * Commands);
        for (var number = 0; number < Commands; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _caller);
        }

        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromHours(1), MaxResults: 1024));
        for (var number = 0; number < Commands; number++)
        {
            (await NextRequestAsync()).Respond(new Applied(41 + number, 1, null));
        }

        Assert.Equal(new KeepSessionAlive(40, Commands + 1), (await NextRequestAsync()).Request);
    }

    /// <summary>After a session has expired, the client registers a new one only for its next command.</summary>
    [Fact]
    public async Task Keep_alives_stop_when_the_session_has_expired()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a")), _caller);
        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMilliseconds(300), MaxResults: 256));
        (await NextRequestAsync()).Respond(new Applied(41, 1, null));
        var keepAlive = await NextRequestAsync();
        Assert.IsType<KeepSessionAlive>(keepAlive.Request);
        keepAlive.Respond(new SessionExpired(40));
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(400));
        client.Tell(new ClientRequest(Command("b")), _caller);
        await ExpectRegistrationAsync();
    }

    /// <summary>
    /// Commands in flight must fit in the session's window, which starts at the lowest pending sequence number.
    /// </summary>
    [Fact]
    public async Task Command_outside_the_session_window_waits_until_the_window_advances()
    {
        var client = Start();
        for (var number = 1; number <= 4; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _caller);
        }

        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxResults: 2));
        var (first, second) = (await NextRequestAsync(), await NextRequestAsync());
        Assert.Equal(("1", "2"), (Text(first), Text(second)));
        second.Respond(new Applied(42, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        first.Respond(new Applied(41, 1, null));
        var (third, fourth) = (await NextRequestAsync(), await NextRequestAsync());
        Assert.Equal(("3", "4"), (Text(third), Text(fourth)));
        Assert.Equal((3L, 3L), (third.Session.Sequence, third.Session.LowestPendingSequence));
    }

    /// <summary>
    /// The client's limit on commands in flight can be too high: the group's session settings may have changed since the
    /// registration, and an older server does not report them.
    /// </summary>
    [Fact]
    public async Task Client_shrinks_its_window_on_SessionLimitReached_without_failing_commands()
    {
        var client = Start();
        for (var number = 1; number <= 4; number++)
        {
            client.Tell(new ClientRequest(Command($"{number}")), _caller);
        }

        (await ExpectRegistrationAsync()).Respond(new SessionRegistered(40, TimeSpan.FromMinutes(1), MaxResults: 3));
        var sent = new[] { await NextRequestAsync(), await NextRequestAsync(), await NextRequestAsync() };
        sent[1].Respond(new SessionLimitReached("full"));
        sent[2].Respond(new SessionLimitReached("full"));
        sent[0].Respond(new Applied(41, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        var retry = new[] { await NextRequestAsync(), await NextRequestAsync() };
        Assert.Equal(("2", "3"), (Text(retry[0]), Text(retry[1])));
        retry[1].Respond(new Applied(42, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        await Servers.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
        retry[0].Respond(new Applied(43, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        Assert.Equal("4", Text(await NextRequestAsync()));
    }

    [Fact]
    public async Task Command_fails_as_NotDone_at_its_deadline_if_no_session_can_be_registered()
    {
        var client = Start();
        client.Tell(new ClientRequest(Command("a"), TimeSpan.FromMilliseconds(300)), _caller);
        var failure = await _caller.ExpectMsgAsync<DeadlineExceeded>();
        Assert.Equal((RaftOutcome.NotDone, 0), (failure.Outcome, failure.Attempts));
    }

    [Fact]
    public async Task Requests_above_the_in_flight_limit_are_rejected_until_one_completes()
    {
        var client = Start(registersSession: true);
        for (var number = 0; number < 9; number++)
        {
            client.Tell(new ClientRequest(new SkipEntry(5, 1)), _caller);
        }

        Assert.IsType<Overloaded>(await _caller.ExpectMsgAsync<object>());
        (await NextRequestAsync()).Respond(new Applied(1, 1, null));
        await _caller.ExpectMsgAsync<Applied>();
        client.Tell(new ClientRequest(new SkipEntry(6, 1)), _caller);
        await _caller.ExpectNoMsgAsync(TimeSpan.FromMilliseconds(100));
    }

    [Fact]
    public async Task Permanent_failure_is_reported_immediately()
    {
        var client = Start(registersSession: true);
        client.Tell(new ClientRequest(Command("a")), _caller);
        (await NextRequestAsync()).Respond(new TooLarge(10, 5));
        await _caller.ExpectMsgAsync<TooLarge>();
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData(10, true)]
    [InlineData(5000, false)]
    public async Task Read_is_resent_during_a_backlog_unless_it_may_be_queued(int? ownWaitMs, bool isResent)
    {
        var status = Statuses.Of("n1", RaftRole.Leader, 1, new Server(new ServerId("n1"), Settings.Contacts[0])) with
        {
            HasQueryBacklog = true,
            OwnQueryWait = ownWaitMs * TimeSpan.FromMilliseconds(1),
        };
        var client = StartClient(Settings with { Contacts = [Settings.Contacts[0]] }, one => one is GetStatus ? status : null);

        client.Tell(new ClientRequest(new Read("lost"), TimeSpan.FromSeconds(2)), _caller);

        Assert.Equal(isResent, (await _caller.ExpectMsgAsync<DeadlineExceeded>()).Attempts > 1);
    }

    [Fact]
    public async Task Stopped_client_cancels_a_read_that_its_server_still_runs()
    {
        var status = Statuses.Of("n1", RaftRole.Leader, 1, new Server(new ServerId("n1"), Settings.Contacts[0])) with
        {
            HasQueryBacklog = true,
            OwnQueryWait = TimeSpan.FromMinutes(1),
        };
        var client = StartClient(Settings with { Contacts = [Settings.Contacts[0]] }, one => one is GetStatus ? status : null);
        client.Tell(new ClientRequest(new Read("report"), TimeSpan.FromMinutes(1)), _caller);
        Assert.IsType<Read>((await NextRequestAsync()).Request);
        await Servers.ExpectNoMsgAsync(5 * Settings.AttemptTimeout);

        Sys.Stop(client);

        Assert.IsType<CancelRead>((await NextRequestAsync()).Request);
    }

    public static TheoryData<object> Permanent =>
    [
        new TooLarge(10, 5), new InvalidRequest("a type that is not listed"),
        new ResultNotRetained(7, 3, RaftOutcome.Done),
        new ChangesCompacted(30), new StateMachineFailed(0, "no such query", RaftOutcome.NotDone),
        new WrongResultType("a", "b", RaftOutcome.Done), new ClientStopped(RaftOutcome.Unknown),
    ];

    [Theory]
    [MemberData(nameof(Permanent))]
    public void Permanent_failure_is_not_retried(object failure)
    {
        Assert.True(((RaftFailure)failure).IsPermanent);
        Assert.False(RetryRule.ShouldRetry((RaftFailure)failure, isSafeToResend: true));
    }

    private IActorRef Start(bool registersSession = false, TimeSpan? attemptTimeout = null, int maxRequests = 8)
    {
        var settings = Settings with { AttemptTimeout = attemptTimeout ?? Settings.AttemptTimeout, MaxRequests = maxRequests };
        return StartClient(settings, registersSession ? RegisterSessions : RejectProbes);
    }

    private async Task<CapturedRequest> ExpectRegistrationAsync()
    {
        var request = await NextRequestAsync();
        Assert.IsType<RegisterSession>(request.Request);
        return request;
    }
}
