using System.Net;
using System.Text;
using System.Text.Json;
using Raft.Commands;
using Raft.Locks;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.AspNetCore.Endpoints;

/// <summary>
/// Tests locks over HTTP and the command line, against a real coordinator whose log time the test controls.
/// </summary>
public sealed class HttpLockTests : IAsyncLifetime
{
    // The fake group rejects any command that contains this text as overloaded.
    private const string OverloadMarker = "unwelcome";

    private long _logTime;
    private int _level = GroupLevel.Newest;
    private HttpApiFixture _host = null!;

    public async Task InitializeAsync() => _host = await HttpApiFixture.StartAsync(
        HttpApiFixture.UnreplicatedHandler(),
        static settings => settings with { RequestTimeout = TimeSpan.FromMinutes(1) },
        others: system =>
        [
            new ServedGroup("locks", system.ActorOf(Props.Create(() => new FakeRaft(Locks())), "raft-locks"), Feed: null),
        ]);

    public async Task DisposeAsync() => await _host.DisposeAsync();

    [Fact]
    public async Task Client_that_stops_trying_releases_a_lock_whose_grant_response_was_lost()
    {
        using var client = new HttpClient(new DropFirstResponseHandler());
        var held = new HttpLock(client, [_host.Client.BaseAddress!], "job", TimeSpan.FromHours(1));

        Assert.NotNull(await held.TryAcquireAsync(TimeSpan.Zero));

        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/job?owner=next")).Status);
    }

    [Theory]
    [InlineData(GroupLevel.AbsentWaiters, false)]
    [InlineData(GroupLevel.AbsentWaiters, true)]
    [InlineData(GroupLevel.AbsentWaiters - 1, false)]
    [InlineData(GroupLevel.AbsentWaiters - 1, true)]
    public async Task Caller_that_has_left_does_not_keep_the_lock_from_the_next(int level, bool disconnects)
    {
        _level = level;
        var held = (await SendAsync(HttpMethod.Post, "/locks/l?owner=slow")).Number("token");
        foreach (var number in Enumerable.Range(1, 3))
        {
            using var disconnection = new CancellationTokenSource();
            var path = $"/locks/l?owner=gone{number}&wait-ms={(disconnects ? 5000 : 1)}";
            var waiting = _host.Client.PostAsync(path, null, disconnection.Token);
            await Poll.UntilPassedAsync(async () =>
                Assert.Equal(number, (await SendAsync(HttpMethod.Get, "/locks/l")).Body.GetProperty("waiting").GetArrayLength()));
            await (disconnects ? disconnection.CancelAsync() : waiting);
        }

        await SendAsync(HttpMethod.Delete, $"/locks/l?owner=slow&token={held}");

        // The log time stands still, so no place expires.
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/l?owner=next&wait-ms=5000")).Status);
    }

    [Fact]
    public async Task Waiter_that_was_passed_over_keeps_its_place()
    {
        var first = (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Number("token");
        await SendAsync(HttpMethod.Post, "/locks/l?owner=early&wait-ms=1");
        await SendAsync(HttpMethod.Delete, $"/locks/l?owner=a&token={first}");
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Status);

        var late = await SendAsync(HttpMethod.Post, "/locks/l?owner=late&wait-ms=1");
        var early = await SendAsync(HttpMethod.Post, "/locks/l?owner=early&wait-ms=1");

        Assert.Contains("with 1 waiters ahead", late.Text("error"), StringComparison.Ordinal);
        Assert.Contains("with 0 waiters ahead", early.Text("error"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lock_has_one_holder_and_is_granted_to_the_next_waiter_on_release()
    {
        var first = await SendAsync(HttpMethod.Post, "/locks/orders%2F17?owner=a&value=10.0.0.1");
        Assert.Equal((HttpStatusCode.OK, "a", 15_000), (first.Status, first.Text("owner"), first.Number("timeToLiveMs")));
        var again = await SendAsync(HttpMethod.Post, "/locks/orders/17?owner=a");
        Assert.True(again.Number("token") > first.Number("token"));

        var refused = await SendAsync(HttpMethod.Post, "/groups/locks/locks/orders/17");
        Assert.Equal((HttpStatusCode.Conflict, "'orders/17' is held by a"), (refused.Status, refused.Text("error")));
        var waiting = SendAsync(HttpMethod.Post, "/locks/orders/17?owner=b&ttl-ms=60000&wait-ms=30000");
        while ((await SendAsync(HttpMethod.Get, "/locks/orders/17")).Body.GetProperty("waiting").GetArrayLength() == 0)
        {
            Assert.False(waiting.IsCompleted);
        }

        var release = $"/locks/orders/17?owner=a&token={again.Number("token")}";
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Delete, release)).Status);
        var second = await waiting;
        Assert.Equal(HttpStatusCode.OK, second.Status);
        Assert.True(second.Number("token") > again.Number("token"));
        var holder = (await SendAsync(HttpMethod.Get, "/locks/orders/17")).Body.GetProperty("holders").EnumerateArray().Single();
        Assert.Equal("b", holder.GetProperty("owner").GetString());
    }

    [Theory]
    [InlineData(3_000, 3_000)]
    [InlineData(60_000, 10_000)]
    public async Task Waiter_is_told_how_long_its_queue_position_lasts(int timeToLive, int expected)
    {
        await SendAsync(HttpMethod.Post, "/locks/l?owner=a&ttl-ms=600000");

        var queued = await SendAsync(HttpMethod.Post, $"/locks/l?owner=b&wait-ms=1&ttl-ms={timeToLive}");

        Assert.Contains($"within {expected} ms", queued.Text("error"), StringComparison.Ordinal);
        foreach (var (logTime, waiters) in new[] { (expected - 1, 1), (expected, 0) })
        {
            Volatile.Write(ref _logTime, logTime);
            await SendAsync(HttpMethod.Post, "/counters/commands?add=1");
            Assert.Equal(waiters, (await SendAsync(HttpMethod.Get, "/locks/l")).Body.GetProperty("waiting").GetArrayLength());
        }
    }

    [Fact]
    public async Task Lock_expires_unless_it_is_renewed()
    {
        var held = $"/locks/l?owner=a&token={(await SendAsync(HttpMethod.Post, "/locks/l?owner=a&ttl-ms=3000")).Number("token")}";
        Volatile.Write(ref _logTime, 2_000);
        Assert.Equal(3_000, (await SendAsync(HttpMethod.Put, held)).Number("timeToLiveMs"));
        Volatile.Write(ref _logTime, 4_000);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Status);
        Volatile.Write(ref _logTime, 5_000);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Status);
        Assert.Equal(HttpStatusCode.Gone, (await SendAsync(HttpMethod.Put, held)).Status);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Delayed_release_or_renewal_with_an_old_token_does_not_affect_a_newer_hold(bool isReleased)
    {
        var first = (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Number("token");
        if (isReleased)
        {
            await SendAsync(HttpMethod.Delete, $"/locks/l?owner=a&token={first}");
        }

        var second = (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Number("token");

        // A delayed release of the first hold arrives through a slow server.
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Delete, $"/locks/l?owner=a&token={first}")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Delete, "/locks/l?owner=a")).Status);
        Assert.Equal(HttpStatusCode.Gone, (await SendAsync(HttpMethod.Put, $"/locks/l?owner=a&token={first}")).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?owner=c")).Status);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Put, $"/locks/l?owner=a&token={second}")).Status);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(30_000)]
    public async Task Delayed_cancellation_of_a_wait_does_not_release_a_later_hold(long later)
    {
        var held = (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Number("token");
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?owner=a&wait-ms=1")).Status);
        await SendAsync(HttpMethod.Delete, $"/locks/l?owner=b&token={held}");
        Volatile.Write(ref _logTime, later);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Status);

        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Delete, "/locks/l?owner=a")).Status);
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?owner=c")).Status);
    }

    [Theory]
    [InlineData("/locks/l?owner=a")]
    [InlineData("/locks/l")]
    public async Task Delete_without_a_token_does_not_release_the_first_hold_of_an_owner(string acquire)
    {
        var owner = (await SendAsync(HttpMethod.Post, acquire)).Text("owner");

        var refused = await SendAsync(HttpMethod.Delete, $"/locks/l?owner={owner}");

        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Status);
        Assert.Equal(HttpStatusCode.BadRequest, refused.Status);
        Assert.Contains("'token'", refused.Text("error"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Owner_that_held_several_tokens_can_leave_the_wait_queue()
    {
        await SendAsync(HttpMethod.Post, "/locks/l?owner=a");
        var token = (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Number("token");
        await SendAsync(HttpMethod.Delete, $"/locks/l?owner=a&token={token}");
        await SendAsync(HttpMethod.Post, "/locks/l?owner=b");
        await SendAsync(HttpMethod.Post, "/locks/l?owner=a&wait-ms=1");

        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Delete, "/locks/l?owner=a")).Status);
        Assert.Equal(0, (await SendAsync(HttpMethod.Get, "/locks/l")).Body.GetProperty("waiting").GetArrayLength());
    }

    [Fact]
    public async Task Request_that_fails_after_the_lock_was_granted_has_outcome_unknown()
    {
        var response = await SendAsync(HttpMethod.Post, $"/locks/l?owner=a&value={OverloadMarker}");
        Assert.Equal("unknown", response.Text("outcome"));
    }

    [Fact]
    public async Task Wait_that_is_longer_than_the_time_to_live_ends_early_with_409()
    {
        await SendAsync(HttpMethod.Post, "/locks/l?owner=a");

        var waiting = SendAsync(HttpMethod.Post, "/locks/l?owner=b&ttl-ms=200&wait-ms=600000");

        // Half of the request timeout, 30 s, would end the wait too.
        Assert.Equal(HttpStatusCode.Conflict, (await waiting.WaitAsync(TimeSpan.FromSeconds(29))).Status);
    }

    [Fact]
    public async Task Waiter_that_timed_out_or_disconnected_is_not_granted_the_lock()
    {
        var held = (await SendAsync(HttpMethod.Post, "/locks/l?owner=a")).Number("token");

        // One waiter times out and another disconnects. Both are anonymous, so neither can retry as the same owner.
        Assert.Equal(HttpStatusCode.Conflict, (await SendAsync(HttpMethod.Post, "/locks/l?wait-ms=1")).Status);
        while (await WaitingAsync() > 0)
        {
        }

        using (var disconnect = new CancellationTokenSource())
        {
            var waiting = _host.Client.PostAsync("/locks/l?wait-ms=30000&ttl-ms=600000", null, disconnect.Token);
            while (await WaitingAsync() == 0)
            {
                Assert.False(waiting.IsCompleted);
            }

            await disconnect.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        }

        while (await WaitingAsync() > 0)
        {
        }

        // A waiter with an owner name keeps its position in the queue for a grace period, and does not block others after
        // that.
        var named = await SendAsync(HttpMethod.Post, "/locks/l?owner=b&wait-ms=1&ttl-ms=600000");
        Assert.Equal(HttpStatusCode.Conflict, named.Status);
        Assert.Equal(1, await WaitingAsync());
        await SendAsync(HttpMethod.Put, $"/locks/l?owner=a&token={held}");
        Volatile.Write(ref _logTime, 10_000);
        await SendAsync(HttpMethod.Delete, $"/locks/l?owner=a&token={held}");
        var next = await SendAsync(HttpMethod.Post, "/locks/l?owner=c&wait-ms=1&ttl-ms=600000");
        Assert.Equal(600_000, next.Number("timeToLiveMs"));

        async Task<int> WaitingAsync() =>
            (await SendAsync(HttpMethod.Get, "/locks/l")).Body.GetProperty("waiting").GetArrayLength();
    }

    [Theory]
    [InlineData("POST", "/locks/l?ttl=3", "the parameter 'ttl' is unknown for this endpoint")]
    [InlineData("POST", "/locks/l?ttl-ms=3s", "ttl-ms '3s' must be a non-negative integer")]
    [InlineData("POST", "/locks/l?ttl-ms=0", "timeToLive = 0: use 1 to 86400000 milliseconds")]
    [InlineData("POST", "/locks/l?ttl-ms=90000000", "timeToLive = 90000000: use 1 to 86400000 milliseconds")]
    [InlineData("POST", "/locks/l?owner=", "the parameter 'owner' is empty")]
    [InlineData("POST", "/locks/l?owner=%20", "the parameter 'owner' is empty")]
    [InlineData("PUT", "/locks/l", "the parameter 'owner' is missing")]
    [InlineData("PUT", "/locks/l?owner=a", "the parameter 'token' is missing")]
    [InlineData("DELETE", "/locks/l", "the parameter 'owner' is missing")]
    [InlineData("POST", "/counters/c?add=one", "add 'one' must be an integer")]
    public async Task Invalid_request_is_rejected_with_400_and_the_reason(string method, string path, string error)
    {
        var response = await SendAsync(new HttpMethod(method), path);
        Assert.Equal(HttpStatusCode.BadRequest, response.Status);
        Assert.StartsWith(error, response.Text("error"), StringComparison.Ordinal);
    }

    /// <summary>
    /// A rejected request has the outcome <c>notDone</c>, so its client would never learn that it holds the lock.
    /// </summary>
    [Fact]
    public async Task Request_with_an_oversized_value_does_not_acquire_the_lock()
    {
        var refused = await SendAsync(HttpMethod.Post, $"/locks/l?owner=a&value={new string('v', 4097)}");
        Assert.Equal((HttpStatusCode.BadRequest, "notDone"), (refused.Status, refused.Text("outcome")));
        Assert.Equal("the value has 4097 characters: use at most 4096", refused.Text("error"));
        Assert.Equal(HttpStatusCode.OK, (await SendAsync(HttpMethod.Post, "/locks/l?owner=b")).Status);
    }

    [Theory]
    [InlineData(long.MaxValue, 1)]
    [InlineData(-1, long.MinValue)]
    public async Task Counter_refuses_an_overflow_and_keeps_its_value(long value, long delta)
    {
        await SendAsync(HttpMethod.Post, $"/counters/c?add={value}");

        Assert.Equal(HttpStatusCode.BadRequest, (await SendAsync(HttpMethod.Post, $"/counters/c?add={delta}")).Status);

        Assert.Equal(value, (await SendAsync(HttpMethod.Post, "/counters/c")).Number("value"));
    }

    [Fact]
    public async Task Counter_adds_positive_and_negative_amounts()
    {
        await SendAsync(HttpMethod.Post, "/counters/c?add=5");
        Assert.Equal(3, (await SendAsync(HttpMethod.Post, "/counters/c?add=-2")).Number("value"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Lock_command_fails_while_another_owner_holds_the_lock()
    {
        await SendAsync(HttpMethod.Post, "/locks/l?owner=a");

        Assert.Equal((1, "'l' is held by a\n"), await RunAsync("lock", "run", "l", "--", "true"));
        Assert.Equal(
            (1, "'l' is held by a\n"), await RunAsync("lock", "run", "l", "--wait", "3", "--", "true"), FailedAfterWaiting);
    }

    private static bool FailedAfterWaiting((int Exit, string Error) expected, (int Exit, string Error) actual) =>
        expected.Exit == actual.Exit && actual.Error.Contains("with 0 waiters ahead of", StringComparison.Ordinal);

    private Func<IRaftRequest, object?> Locks()
    {
        var handler = HttpApiFixture.UnreplicatedHandler(
            new Coordinator(), () => Volatile.Read(ref _logTime), () => Volatile.Read(ref _level));
        return request =>
            request is Apply { Command: byte[] bytes } && bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(OverloadMarker)) >= 0
                ? new Overloaded(1, TimeSpan.FromSeconds(1))
                : handler(request);
    }

    private async Task<(int Exit, string Error)> RunAsync(params string[] arguments)
    {
        // The first URL is unreachable, so the command must fail over to the second.
        string[] all = [arguments[0], "--url", "http://127.0.0.1:1", $"--url={_host.Client.BaseAddress}", .. arguments[1..]];
        var (exit, _, error) = await HostCommands.RunAsync(all);
        return (exit, error);
    }

    private async Task<LockResponse> SendAsync(HttpMethod method, string path)
    {
        using var request = new HttpRequestMessage(method, path);
        using var response = await _host.Client.SendAsync(request);
        using var body = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
        return new LockResponse(response.StatusCode, body.RootElement.Clone());
    }

    private sealed record LockResponse(HttpStatusCode Status, JsonElement Body)
    {
        public string? Text(string name) => Body.GetProperty(name).GetString();

        public long Number(string name) => Body.GetProperty(name).GetInt64();
    }

    private sealed class DropFirstResponseHandler() : DelegatingHandler(new SocketsHttpHandler())
    {
        private int _requests;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            return ++_requests > 1 ? response : throw new HttpRequestException("the connection was reset");
        }
    }
}
