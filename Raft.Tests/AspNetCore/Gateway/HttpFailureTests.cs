using System.Net;
using System.Text.Json;
using Raft.AspNetCore.Requests;
using Raft.Tests.Host.Http;

namespace Raft.Tests.AspNetCore.Gateway;

/// <summary>Tests that every Raft failure maps to an HTTP status and that the response preserves its outcome.</summary>
public sealed class HttpFailureTests
{
    private static readonly ServerId Leader = new("n2");

    public static TheoryData<object, int, string, bool> Failures => new()
    {
        { new NotLeader(default, null), 503, "notDone", true },
        { new NotLeader(Leader, "akka.tcp://raft@127.0.0.1:4054"), 503, "notDone", true },
        { new EnqueueTimedOut(TimeSpan.FromSeconds(1)), 503, "notDone", true },
        { new Overloaded(5, TimeSpan.FromMilliseconds(20)), 503, "notDone", true },
        { new TooLarge(10, 5), 413, "notDone", false },
        { new InvalidRequest("no sense"), 400, "notDone", false },
        { new IdempotencyConflict("in use", RaftOutcome.NotDone), 422, "notDone", false },
        { new LeadershipLost(5, 2), 504, "unknown", false },
        { new LeaderGone(new("n2"), 2), 504, "unknown", false },
        { new LeadershipLost(0, 2), 503, "notDone", true },
        { new LeadershipTransferInProgress(), 503, "notDone", true },
        { new StorageFailed("disk full", RaftOutcome.Unknown), 500, "unknown", false },
        { new StorageFailed("disk full", RaftOutcome.NotDone), 503, "notDone", true },
        { new StateMachineFailed(5, "broken", RaftOutcome.Unknown), 500, "unknown", false },
        { new StateMachineFailed(0, "broken", RaftOutcome.NotDone), 500, "notDone", false },
        { new ShuttingDown(RaftOutcome.Unknown), 504, "unknown", false },
        { new ShuttingDown(RaftOutcome.NotDone), 503, "notDone", true },
        { new Unavailable("restarts"), 503, "notDone", true },
        { new DeadlineExceeded(RaftOutcome.Unknown, 2, "no server responded"), 504, "unknown", false },
        { new DeadlineExceeded(RaftOutcome.NotDone, 2, "no server responded"), 503, "notDone", true },
        { new CommandOutOfOrder("overtaken"), 503, "notDone", true },
        { new CommandNotSupported("n3 supports 0"), 503, "notDone", true },
        { new CommandNotSupported("it needs level 4") { LacksLevel = true }, 409, "notDone", false },
        { new SessionExpired(7), 410, "unknown", false },
        { new SessionLimitReached("too many"), 503, "notDone", true },
        { new ResultNotRetained(7, 3, RaftOutcome.Unknown), 410, "unknown", false },
        { new ResultNotRetained(7, 3, RaftOutcome.Done), 410, "done", false },
        { new ConfigurationRefused("the last voter"), 409, "notDone", false },
        { new LeadershipTransferFailed("nobody is up to date", RaftOutcome.NotDone), 409, "notDone", false },
        { new LeadershipTransferFailed("it did not win in time", RaftOutcome.Unknown), 504, "unknown", false },
        { new SnapshotNotTaken("nothing is new"), 409, "notDone", false },
        { new ChangesCompacted(30), 410, "notDone", false },
        { new SnapshotNotFound("there is none"), 404, "notDone", false },
        { new RestoreRefused("another is under way", RaftOutcome.NotDone), 409, "notDone", false },
        { new RestoreRefused("another is under way", RaftOutcome.Unknown), 504, "unknown", false },
        { new SkipRefused("the leader has not stopped there"), 409, "notDone", false },
        { new CommandSkipped(7), 409, "notDone", false },
        { new ReadTimedOut(TimeSpan.FromSeconds(5)), 503, "notDone", true },
        { new WrongResultType("a", "b", RaftOutcome.Done), 500, "done", false },
        { new QuotaExceeded(9, 2, 10), 507, "notDone", false },
        { new CommandFailed("System.FormatException", "no number"), 500, "notDone", false },
        { new OutboxFull(3, 300), 507, "notDone", false },
        { new DiskFull(new ServerId("n1"), 9, 10), 507, "notDone", false },
        { new ClientStopped(RaftOutcome.Unknown), 504, "unknown", false },
        { new TooStale(null, TimeSpan.FromSeconds(5)), 503, "notDone", true },
    };

    [Fact]
    public async Task Requests_fail_with_503_and_outcome_notDone_after_the_node_has_stopped()
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => null);
        await fixture.StopRaftAsync();

        using var write = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));
        using var read = await fixture.Client.GetAsync("/kv/a");
        using var ready = await fixture.Client.GetAsync("/health/ready");

        Assert.All([write, read, ready], static response => Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode));
        Assert.Equal("notDone", (await Json(write)).GetProperty("outcome").GetString());
        Assert.Contains("shutting down", (await Json(ready)).GetProperty("reason").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task Failed_write_returns_the_status_outcome_and_retry_hint_of_its_failure(
        object failure, int status, string outcome, bool retry)
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => failure);

        using var response = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));

        var body = await Json(response);
        Assert.Equal(status, (int)response.StatusCode);
        Assert.Equal(outcome, body.GetProperty("outcome").GetString());
        Assert.Equal(((RaftFailure)failure).Message, body.GetProperty("error").GetString());
        Assert.Equal(retry, response.Headers.RetryAfter is not null);
        Assert.Equal(((RaftFailure)failure).IsPermanent, body.GetProperty("permanent").GetBoolean());
        Assert.False(retry && ((RaftFailure)failure).IsPermanent, "a permanent failure must not have a Retry-After header");
    }

    [Theory]
    [InlineData(20, 1)]
    [InlineData(1_200, 2)]
    public async Task RetryAfter_is_rounded_up_to_whole_seconds(int milliseconds, int seconds)
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => new Overloaded(5, TimeSpan.FromMilliseconds(milliseconds)));

        using var response = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));

        Assert.Equal(TimeSpan.FromSeconds(seconds), response.Headers.RetryAfter!.Delta);
    }

    [Fact]
    public void Test_data_covers_every_RaftFailure_type()
    {
        var coveredTypes = Failures.Select(static row => ((object[])row)[0].GetType()).ToHashSet();

        Assert.All(
            typeof(RaftFailure).Assembly.GetTypes().Where(static type => type.IsSubclassOf(typeof(RaftFailure))),
            type => Assert.Contains(type, coveredTypes));
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public void Failure_message_does_not_end_in_an_incomplete_phrase(object failure, int status, string outcome, bool retry)
    {
        _ = (status, outcome, retry);
        Assert.Matches(@"[\w).]$", ((RaftFailure)failure).Message);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("")]
    public void NotLeader_message_states_that_the_leader_address_is_unknown(string? address) => Assert.Equal(
        "this node is not the leader; the leader is n2, but its address is not known yet: try again in a moment",
        new NotLeader(new("n2"), address).Message);

    [Fact]
    public async Task Timeout_has_outcome_unknown_for_a_write_and_notDone_for_a_read()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => null, static settings => settings with { RequestTimeout = TimeSpan.FromMilliseconds(200) });

        using var write = await fixture.Client.DeleteAsync("/kv/a");
        using var read = await fixture.Client.GetAsync("/kv/a");

        Assert.Equal(HttpStatusCode.GatewayTimeout, write.StatusCode);
        Assert.Equal("unknown", (await Json(write)).GetProperty("outcome").GetString());
        Assert.Equal(HttpStatusCode.GatewayTimeout, read.StatusCode);
        Assert.Equal("notDone", (await Json(read)).GetProperty("outcome").GetString());
    }

    [Fact]
    public async Task Write_with_an_unexpected_response_type_has_outcome_unknown()
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => "what?");

        using var response = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));

        Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
        Assert.Equal("unknown", (await Json(response)).GetProperty("outcome").GetString());
    }

    [Fact]
    public async Task Write_with_an_undecodable_result_has_outcome_unknown()
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => new Applied(5, 1, new byte[] { 99 }));

        using var response = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));

        Assert.Equal(HttpStatusCode.InternalServerError, response.StatusCode);
        Assert.Equal("unknown", (await Json(response)).GetProperty("outcome").GetString());
    }

    [Fact]
    public async Task Redirect_to_the_leader_preserves_the_encoded_key_and_query()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => new NotLeader(Leader, "akka.tcp://raft@127.0.0.1:4054"),
            settings => settings with
            {
                WritesOnFollower = WritesOnFollower.Redirect,
                HttpAddresses = settings.HttpAddresses.Add("n2", new Uri("http://127.0.0.2:8081")),
            });

        using var write = await fixture.Client.PutAsync("/kv/a%2Fb%20c?expect=x", new ByteArrayContent([1]));
        using var read = await fixture.Client.GetAsync("/kv/a");

        Assert.Equal(HttpStatusCode.TemporaryRedirect, write.StatusCode);
        Assert.Equal("http://127.0.0.2:8081/kv/a%2Fb%20c?expect=x", write.Headers.Location!.OriginalString);
        Assert.Equal(HttpStatusCode.TemporaryRedirect, read.StatusCode);
    }

    [Fact]
    public async Task Redirect_without_the_leader_HTTP_address_returns_503_naming_the_setting()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => new NotLeader(Leader, "akka.tcp://raft@127.0.0.1:4054"),
            static settings => settings with { WritesOnFollower = WritesOnFollower.Redirect });

        using var response = await fixture.Client.GetAsync("/kv/a");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
        Assert.Contains(
            "host.http-addresses.n2", (await Json(response)).GetProperty("error").GetString(), StringComparison.Ordinal);
    }

    private static async Task<JsonElement> Json(HttpResponseMessage response) =>
        JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;

    [Theory]
    [InlineData(RaftOutcome.NotDone, true)]
    [InlineData(RaftOutcome.Unknown, false)]
    public async Task Write_outlasts_a_leader_change_only_if_it_was_certainly_not_done(RaftOutcome outcome, bool isRepeated)
    {
        var failures = new Queue<object>([new NotLeader(default, null), new ShuttingDown(outcome)]);
        var apply = HttpApiFixture.UnreplicatedHandler();
        await using var fixture = await HttpApiFixture.StartAsync(
            request => failures.TryDequeue(out var failure) ? failure : apply(request),
            static settings => settings with { MaxHold = TimeSpan.FromMinutes(1), RequestTimeout = TimeSpan.FromMinutes(1) });

        using var response = await fixture.Client.PutAsync(new Uri("/kv/a", UriKind.Relative), null);

        Assert.Empty(failures);
        Assert.Equal(isRepeated, response.IsSuccessStatusCode);
    }
}
