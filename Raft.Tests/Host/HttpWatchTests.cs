using System.Net;
using System.Text;
using Raft.Actors.Watching;
using Raft.Host.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host;

/// <summary>Tests watching keys over HTTP with server-sent events.</summary>
public sealed class HttpWatchTests
{
    private readonly ChangeFeed _feed = new(maxBytes: 2000);

    // The index that the fake group returns for a watch without a start index. Null simulates a group without a leader.
    private long? _now;

    [Fact]
    public async Task Changes_come_in_order_past_and_new_and_go_on_after_a_reconnect()
    {
        await using var fixture = await StartAsync();
        Put(2, "a", "1");
        Put(3, "b c", "2");
        using (var events = await WatchAsync(fixture, "/watch?from=1"))
        {
            Assert.Equal(["id: 2", "event: put", """data: {"index":2,"key":"a","value":"MQ=="}"""], await NextAsync(events));
            Assert.Equal("id: 3", (await NextAsync(events))[0]);
            _feed.Applied(5, new KeyChange(5, Encoding.UTF8.GetBytes("a"), null));
            Assert.Equal(["id: 5", "event: delete", """data: {"index":5,"key":"a"}"""], await NextAsync(events));
        }

        Put(6, "d", "3");
        using var again = await WatchAsync(fixture, "/watch", lastEventId: "5");
        Assert.Equal("id: 6", (await NextAsync(again))[0]);
    }

    [Fact]
    public async Task Only_the_last_change_of_a_command_has_its_id_and_none_comes_twice()
    {
        var feed = new ChangeFeed(1 << 20);
        await using var fixture = await HttpFrontFixture.StartAsync(static _ => null, static settings => settings, feed: feed);
        int[] sizes = [1, 30_000, 9_000, 9_000, 1];
        feed.AppliedTogether(
            7, [.. sizes.Select(static (size, key) => new KeyChange(7, Encoding.UTF8.GetBytes($"{key}"), new byte[size]))]);
        feed.Applied(8, new KeyChange(8, new byte[1], null));

        using var events = await WatchAsync(fixture, "/watch", lastEventId: "6");

        foreach (var (key, size) in sizes.Index())
        {
            var data = $$"""data: {"index":7,"key":"{{key}}","value":"{{Convert.ToBase64String(new byte[size])}}"}""";
            Assert.Equal([key < 4 ? "id: 6" : "id: 7", "event: put", data], await NextAsync(events));
        }

        Assert.Equal("id: 8", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Only_keys_with_the_prefix_are_told_of()
    {
        await using var fixture = await StartAsync();
        Put(1, "a/1", "x");
        Put(2, "b/1", "x");
        Put(3, "a/2", "x");
        using var events = await WatchAsync(fixture, "/watch?from=1&prefix=a%2F");
        Assert.Equal("id: 1", (await NextAsync(events))[0]);
        Assert.Equal("id: 3", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Without_an_index_a_watch_begins_with_the_next_change()
    {
        await using var fixture = await StartAsync();
        Put(1, "a", "x");
        _now = 2;
        using var events = await WatchAsync(fixture, "/watch");
        Put(2, "b", "x");
        Assert.Equal("id: 2", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task A_server_that_has_just_started_does_not_report_what_it_applies_anew()
    {
        await using var fixture = await StartAsync();
        _now = 60;
        using var events = await WatchAsync(fixture, "/watch");
        _feed.Restored(50);
        Put(55, "a", "old");
        Put(60, "b", "new");
        Assert.Equal("id: 60", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Without_a_leader_a_watch_from_now_on_says_so()
    {
        await using var fixture = await StartAsync();
        using var refused = await fixture.Client.GetAsync("/watch");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
    }

    [Fact]
    public async Task A_watch_from_a_forgotten_index_gets_410_Gone()
    {
        await using var fixture = await StartAsync();
        for (var index = 1; index <= 1000; index++)
        {
            Put(index, "a", "x");
        }

        using var refused = await fixture.Client.GetAsync("/watch?from=1");
        Assert.Equal(HttpStatusCode.Gone, refused.StatusCode);
        Assert.Contains(
            $"up to {_feed.Forgotten} are no longer retained", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    /// <summary>
    /// The group was lost and bootstrapped again, while the client still has an index from the old log. On a server that
    /// merely lags, the watch waits instead.
    /// </summary>
    [Fact]
    public async Task A_watch_from_beyond_the_end_of_the_log_gets_410_Gone()
    {
        await using var fixture = await StartAsync();
        _now = 10;
        using var refused = await fixture.Client.GetAsync("/watch?from=11", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.Gone, refused.StatusCode);
        Assert.Contains("the log ends before 11", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        using var events = await WatchAsync(fixture, "/watch?from=10");
        Put(10, "a", "x");
        Assert.Equal("id: 10", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task A_watcher_that_has_gone_makes_room_for_the_next()
    {
        await using var fixture = await StartAsync(new HttpLimits { MaxWatchers = 1 });
        await using (var first = await fixture.ConnectAsync())
        {
            await first.WriteAsync("GET /watch?from=1 HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
            Assert.NotEqual(0, await first.ReadAsync(new byte[1]));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await AskAsync());
        }

        // The server notices the disconnect asynchronously.
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while (await AskAsync() != HttpStatusCode.OK)
        {
            patience.Token.ThrowIfCancellationRequested();
        }

        async Task<HttpStatusCode> AskAsync()
        {
            using var answer = await fixture.Client.GetAsync("/watch?from=1", HttpCompletionOption.ResponseHeadersRead);
            return answer.StatusCode;
        }
    }

    [Fact]
    public async Task A_watcher_that_falls_behind_is_cut_off_with_the_reason()
    {
        await using var fixture = await StartAsync();
        using var events = await WatchAsync(fixture, "/watch?from=1");
        _feed.Restored(50);
        var last = await NextAsync(events);
        Assert.Equal("event: gone", last[0]);
        Assert.Contains("\"forgotten\":50", last[1], StringComparison.Ordinal);
        Assert.Null(await events.ReadLineAsync());
    }

    [Fact]
    public async Task A_watch_outlasts_an_election_and_ends_when_its_server_stays_without_a_leader()
    {
        var hasLeader = new Queue<bool>([true, false, true, false, false]);
        await using var fixture = await HttpFrontFixture.StartAsync(
            _ => hasLeader.Dequeue() ? HttpFrontFixture.Status : HttpFrontFixture.Status with { LeaderId = default },
            static settings => settings with { WatchKeepAlive = TimeSpan.FromMilliseconds(20) },
            feed: _feed);
        using var events = await WatchAsync(fixture, "/watch?from=1");

        for (var check = 0; check < 4; check++)
        {
            Assert.Equal([": nothing new"], await NextAsync(events));
        }

        Assert.Equal("event: unavailable", (await NextAsync(events))[0]);
        Assert.Null(await events.ReadLineAsync());
    }

    [Fact]
    public async Task The_watch_command_fails_with_the_reason_when_its_server_has_no_leader()
    {
        await using var fixture = await HttpFrontFixture.StartAsync(
            static request => request is ReadChanges
                ? new ChangesRead(1, [])
                : HttpFrontFixture.Status with { LeaderId = default },
            static settings => settings with { WatchKeepAlive = TimeSpan.FromMilliseconds(20) });

        var (code, output, error) =
            await HostCommands.RunAsync(["watch", "k", "--json", "--url", $"{fixture.Client.BaseAddress}"]);

        Assert.Equal((1, string.Empty), (code, output));
        Assert.Contains("has no leader", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/watch?from=0")]
    [InlineData("/watch?from=now")]
    [InlineData("/watch?form=1")]
    public async Task A_wrong_parameter_is_refused(string target)
    {
        await using var fixture = await StartAsync();
        Assert.Equal(HttpStatusCode.BadRequest, (await fixture.Client.GetAsync(target)).StatusCode);
    }

    private static async Task<StreamReader> WatchAsync(HttpFrontFixture fixture, string target, string? lastEventId = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, target);
        if (lastEventId is not null)
        {
            request.Headers.Add("Last-Event-ID", lastEventId);
        }

        var response = await fixture.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.ToString());
        var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal([": watching"], await NextAsync(reader));
        return reader;
    }

    /// <summary>Reads the lines of the next event.</summary>
    private static async Task<string[]> NextAsync(StreamReader events)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var lines = new List<string>();
        while (await events.ReadLineAsync(patience.Token) is { Length: > 0 } line)
        {
            lines.Add(line);
        }

        return [.. lines];
    }

    private Task<HttpFrontFixture> StartAsync(HttpLimits? limits = null) => HttpFrontFixture.StartAsync(
        request => request is not ReadChanges { From: 0 } ? null
            : _now is { } next ? new ChangesRead(next, [])
            : new NotLeader(default, null),
        settings => settings with { Limits = limits ?? settings.Limits },
        feed: _feed);

    private void Put(long index, string key, string value) =>
        _feed.Applied(index, new KeyChange(index, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));
}
