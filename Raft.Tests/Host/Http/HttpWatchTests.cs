using System.Net;
using System.Text;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Http;

/// <summary>Tests watching keys over HTTP with server-sent events.</summary>
public sealed class HttpWatchTests
{
    private readonly ChangeFeed _feed = new(maxBytes: 2000);

    // The index that the fake group returns for a watch without a start index. Null simulates a group without a leader.
    private long? _nextIndex;

    [Fact]
    public async Task Watch_delivers_past_and_new_changes_in_order_and_resumes_after_a_reconnect()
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
    public async Task Watch_tells_nginx_not_to_buffer_it()
    {
        await using var fixture = await StartAsync();

        using var response = await fixture.Client.GetAsync("/watch?from=1", HttpCompletionOption.ResponseHeadersRead);

        Assert.Equal(["no"], response.Headers.GetValues("X-Accel-Buffering"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    public async Task Client_that_reconnects_before_its_first_change_misses_nothing(long next)
    {
        _nextIndex = next;
        await using var fixture = await StartAsync();
        string id;
        using (var response = await fixture.Client.GetAsync("/watch", HttpCompletionOption.ResponseHeadersRead))
        {
            using var first = new StreamReader(await response.Content.ReadAsStreamAsync());
            id = (await NextAsync(first))[0];
        }

        Put(next, "a", "1");
        _nextIndex = next + 1;

        Assert.Equal($"id: {next - 1}", id);
        using var events = await WatchAsync(fixture, "/watch", lastEventId: id["id: ".Length..]);
        Assert.Equal($"id: {next}", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Event_id_of_a_quiet_prefix_follows_the_changes_of_other_keys()
    {
        var feed = new ChangeFeed(1 << 26);
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status,
            static settings => settings with { WatchKeepAlive = TimeSpan.FromMilliseconds(200) },
            feed: feed);
        feed.Applied(1, new KeyChange(1, new byte[1], null));
        using var events = await WatchAsync(fixture, "/watch?from=1&prefix=quiet");

        var next = NextAsync(events);
        for (var index = 2; await Task.WhenAny(next, Task.Delay(5)) != next; index++)
        {
            feed.Applied(index, new KeyChange(index, new byte[1], null));
        }

        Assert.Matches("^id: [1-9]", (await next)[0]);
    }

    [Fact]
    public async Task Event_id_advances_only_with_the_last_change_of_a_command_and_no_change_repeats()
    {
        var feed = new ChangeFeed(1 << 20);
        await using var fixture = await HttpApiFixture.StartAsync(static _ => null, static settings => settings, feed: feed);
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
    public async Task Watch_with_a_prefix_delivers_only_matching_keys()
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
    public async Task Watch_without_an_index_starts_at_the_next_change()
    {
        await using var fixture = await StartAsync();
        Put(1, "a", "x");
        _nextIndex = 2;
        using var events = await WatchAsync(fixture, "/watch");
        Put(2, "b", "x");
        Assert.Equal("id: 2", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Watch_without_an_index_skips_changes_replayed_after_a_restart()
    {
        await using var fixture = await StartAsync();
        _nextIndex = 60;
        using var events = await WatchAsync(fixture, "/watch");
        _feed.Restored(50);
        Put(55, "a", "old");
        Put(60, "b", "new");
        Assert.Equal("id: 60", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Watch_without_an_index_returns_503_when_there_is_no_leader()
    {
        await using var fixture = await StartAsync();
        using var refused = await fixture.Client.GetAsync("/watch");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode);
    }

    [Fact]
    public async Task Watch_from_a_compacted_index_returns_410_Gone()
    {
        await using var fixture = await StartAsync();
        for (var index = 1; index <= 1000; index++)
        {
            Put(index, "a", "x");
        }

        using var refused = await fixture.Client.GetAsync("/watch?from=1");
        Assert.Equal(HttpStatusCode.Gone, refused.StatusCode);
        Assert.Contains(
            $"up to {_feed.CompactedIndex} are no longer retained", await refused.Content.ReadAsStringAsync(),
            StringComparison.Ordinal);
    }

    /// <summary>
    /// A start index beyond the leader's log means that the group was lost and bootstrapped again, while the client still has
    /// an index from the old log. On a server that merely lags, the watch waits instead.
    /// </summary>
    [Fact]
    public async Task Watch_from_beyond_the_end_of_the_log_returns_410_Gone()
    {
        await using var fixture = await StartAsync();
        _nextIndex = 10;
        using var refused = await fixture.Client.GetAsync("/watch?from=11", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.Gone, refused.StatusCode);
        Assert.Contains("the log ends before 11", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        using var events = await WatchAsync(fixture, "/watch?from=10");
        Put(10, "a", "x");
        Assert.Equal("id: 10", (await NextAsync(events))[0]);
    }

    [Fact]
    public async Task Disconnected_watcher_no_longer_counts_toward_the_watcher_limit()
    {
        await using var fixture = await StartAsync(HttpLimits.Default with { MaxWatchers = 1 });
        await using (var first = await fixture.ConnectAsync())
        {
            await first.WriteAsync("GET /watch?from=1 HTTP/1.1\r\nHost: localhost\r\n\r\n"u8.ToArray());
            Assert.NotEqual(0, await first.ReadAsync(new byte[1]));
            Assert.Equal(HttpStatusCode.ServiceUnavailable, await TryWatchAsync());
        }

        // The server notices the disconnect asynchronously.
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        while (await TryWatchAsync() != HttpStatusCode.OK)
        {
            timeout.Token.ThrowIfCancellationRequested();
        }

        async Task<HttpStatusCode> TryWatchAsync()
        {
            using var response = await fixture.Client.GetAsync("/watch?from=1", HttpCompletionOption.ResponseHeadersRead);
            return response.StatusCode;
        }
    }

    [Fact]
    public async Task Watcher_that_falls_behind_receives_a_gone_event_and_is_disconnected()
    {
        await using var fixture = await StartAsync();
        using var events = await WatchAsync(fixture, "/watch?from=1");
        _feed.Restored(50);
        var last = await NextAsync(events);
        Assert.Equal("event: gone", last[0]);
        Assert.Contains("\"compactedIndex\":50", last[1], StringComparison.Ordinal);
        Assert.Null(await events.ReadLineAsync());
    }

    [Fact]
    public async Task Watch_survives_an_election_but_ends_when_the_server_stays_leaderless()
    {
        var hasLeader = new Queue<bool>([true, false, true, false, false]);
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => hasLeader.Dequeue() ? HttpApiFixture.Status : HttpApiFixture.Status with { LeaderId = default },
            static settings => settings with { WatchKeepAlive = TimeSpan.FromMilliseconds(20) },
            feed: _feed);
        using var events = await WatchAsync(fixture, "/watch?from=1");

        for (var check = 0; check < 4; check++)
        {
            Assert.Equal(["id: 0", "event: progress", """data: {"index":0}"""], await NextAsync(events));
        }

        Assert.Equal("event: unavailable", (await NextAsync(events))[0]);
        Assert.Null(await events.ReadLineAsync());
    }

    [Fact]
    public async Task Watch_command_fails_with_the_reason_when_the_server_has_no_leader()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static request => request is ReadChanges
                ? new ChangesRead(1, [])
                : HttpApiFixture.Status with { LeaderId = default },
            static settings => settings with { WatchKeepAlive = TimeSpan.FromMilliseconds(20) });

        var (code, output, error) =
            await HostCommands.RunAsync(["kv", "watch", "k", "--json", "--url", $"{fixture.Client.BaseAddress}"]);

        Assert.Equal((1, string.Empty), (code, output));
        Assert.Contains("has no leader", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/watch?from=0")]
    [InlineData("/watch?from=now")]
    [InlineData("/watch?form=1")]
    public async Task Invalid_parameter_is_rejected_with_400(string target)
    {
        await using var fixture = await StartAsync();
        Assert.Equal(HttpStatusCode.BadRequest, (await fixture.Client.GetAsync(target)).StatusCode);
    }

    private static async Task<StreamReader> WatchAsync(HttpApiFixture fixture, string target, string? lastEventId = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, target);
        if (lastEventId is not null)
        {
            request.Headers.Add("Last-Event-ID", lastEventId);
        }

        var response = await fixture.Client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal("text/event-stream", response.Content.Headers.ContentType?.ToString());
        var reader = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal("event: progress", (await NextAsync(reader))[1]);
        return reader;
    }

    /// <summary>Reads the lines of the next event.</summary>
    private static async Task<string[]> NextAsync(StreamReader events)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        var lines = new List<string>();
        while (await events.ReadLineAsync(timeout.Token) is { Length: > 0 } line)
        {
            lines.Add(line);
        }

        return [.. lines];
    }

    private Task<HttpApiFixture> StartAsync(HttpLimits? limits = null) => HttpApiFixture.StartAsync(
        request => request is not ReadChanges { From: 0 } ? null
            : _nextIndex is { } next ? new ChangesRead(next, [])
            : new NotLeader(default, null),
        settings => settings with { Limits = limits ?? settings.Limits },
        feed: _feed);

    private void Put(long index, string key, string value) =>
        _feed.Applied(index, new KeyChange(index, Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value)));
}
