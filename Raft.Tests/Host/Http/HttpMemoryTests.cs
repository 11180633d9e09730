using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using Raft.AspNetCore.Requests;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Http;

/// <summary>
/// Tests the limits on the memory, connections and sessions that HTTP clients can use, individually and in total.
/// </summary>
[Collection(NonParallelTests.Name)]
public sealed class HttpMemoryTests
{
    private const int KiB = 1024;
    private const int MiB = 1024 * KiB;
    private const int Memory = 2 * MiB;
    private const string EndOfHeaders = " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private static readonly JsonSerializerOptions Unchunked = new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        WriteIndented = true,
    };

    [Fact]
    public void Memory_budget_grants_a_reservation_fully_or_not_at_all()
    {
        var budget = new MemoryBudget(10);
        Assert.True(budget.TryReserve(7));
        Assert.False(budget.TryReserve(4));
        Assert.True(budget.TryReserve(3));
        budget.Return(3);
        Assert.Equal(3, budget.Free);
    }

    [Fact]
    public void Request_reserves_its_peak_memory_and_small_amounts_are_not_counted()
    {
        var budget = new MemoryBudget(MiB);
        var memory = new RequestMemory(budget);
        memory.Reserve(RequestMemory.UnchargedBytes);
        Assert.Equal(MiB, budget.Free);
        memory.Reserve(100 * KiB);
        memory.Reserve(300 * KiB);
        memory.Reserve(200 * KiB);
        Assert.Equal(MiB - (300 * KiB), budget.Free);
        Assert.Equal(503, Assert.Throws<RequestRefusedException>(() => memory.Reserve(2 * MiB)).Status);
        Assert.Equal(MiB - (300 * KiB), budget.Free);
        memory.Release();
        memory.Release();
        Assert.Equal(MiB, budget.Free);
    }

    [Theory]
    [InlineData(64, 32)]
    [InlineData(384, 96)]
    [InlineData(4096, 256)]
    public void Default_budget_leaves_most_of_a_small_heap_to_the_state(long heapMiB, long budgetMiB) =>
        Assert.Equal(budgetMiB * MiB, MemoryBudget.SizeFor(heapMiB * MiB, HttpLimits.Default.MaxMemory));

    [Theory]
    [InlineData("{\"id\": 1}")]
    [InlineData("\u0001")]
    [InlineData("é\U0001F600")]
    public async Task Long_string_is_written_unchanged_and_takes_little_more_memory_than_its_JSON(string unit)
    {
        var body = new { Value = string.Concat(Enumerable.Repeat(unit, MiB / unit.Length)) };
        var expected = Encoding.UTF8.GetBytes($"{JsonSerializer.Serialize(body, Unchunked)}\n");
        var written = new byte[expected.Length];
        var context = new DefaultHttpContext { Response = { Body = new MemoryStream(written) } };

        var before = GC.GetAllocatedBytesForCurrentThread();
        var writing = JsonResponse.WriteAsync(context, 200, body);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;

        Assert.True(writing.IsCompletedSuccessfully);
        Assert.True(expected.AsSpan().SequenceEqual(written));
        Assert.InRange(allocated, 0, expected.Length * 3L / 2);
    }

    [Fact]
    public async Task Large_result_of_any_read_needs_the_budget_but_that_of_a_change_is_never_refused()
    {
        var context = new DefaultHttpContext { Request = { Method = "GET" } };
        context.Features.Set(new RequestMemory(new MemoryBudget(0)));
        var large = new string('a', MiB);

        await JsonResponse.WriteAsync(context, 200, large[..(100 * KiB)]);
        await Assert.ThrowsAsync<RequestRefusedException>(() => JsonResponse.WriteAsync(context, 200, large));
        context.Request.Method = "POST";
        await JsonResponse.WriteAsync(context, 200, large);

        Assert.Equal(MiB + 3, context.Response.ContentLength);
    }

    [Fact]
    public async Task Request_with_too_many_query_parameters_is_rejected()
    {
        await using var fixture = await StartAsync();
        var parameters = string.Join('&', Enumerable.Repeat("a", 17));

        using var refused = await fixture.Client.GetAsync($"/status?{parameters}");

        Assert.Equal(HttpStatusCode.BadRequest, refused.StatusCode);
        Assert.Contains("more than 16 parameters", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Long_request_line_closes_the_connection_when_the_memory_budget_is_exhausted()
    {
        await using var fixture = await StartAsync();
        await using var first = await fixture.ConnectAsync();
        await SendAsync(first, $"GET /kv/{new string('a', 200 * KiB)}");
        await Poll.UntilAsync(() => fixture.Memory.Free <= Memory - (200 * KiB * BudgetedHeaderReader.CostPerByte));

        // The budget has no room for a second long request line. A short one needs no reservation.
        await using var second = await fixture.ConnectAsync();
        Assert.Empty(await SendAndReadAsync(second, $"GET /kv/{new string('a', 200 * KiB)}"));
        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.GetAsync("/health/live")).StatusCode);

        // The first request keeps its reservation until the response is sent. The next one can then use the memory.
        Assert.StartsWith("HTTP/1.1 404 ", await SendAndReadAsync(first, EndOfHeaders), StringComparison.Ordinal);
        await Poll.UntilAsync(() => fixture.Memory.Free == Memory);
        using var third = await fixture.Client.GetAsync($"/kv/{new string('a', 200 * KiB)}");
        Assert.Equal(HttpStatusCode.NotFound, third.StatusCode);
        await Poll.UntilAsync(() => fixture.Memory.Free == Memory);
    }

    [Fact]
    public async Task Large_bodies_and_responses_get_503_when_the_memory_budget_is_exhausted()
    {
        await using var fixture = await StartAsync();
        Assert.Equal(HttpStatusCode.OK, (await PutAsync(fixture, "large", 300 * KiB)).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await PutAsync(fixture, "small", KiB)).StatusCode);
        await Poll.UntilAsync(() => fixture.Memory.Free == Memory);

        // The upload declares a megabyte, but reserves memory only as its bytes arrive.
        await using var upload = await fixture.ConnectAsync();
        await SendAsync(
            upload, $"PUT /kv/slow HTTP/1.1\r\nContent-Length: {MiB - 1}\r\nHost: [::1]\r\nConnection: close\r\n\r\n");
        await SendAsync(upload, new string('a', 300 * KiB));
        await Poll.UntilAsync(() => fixture.Memory.Free == MiB);
        await SendAsync(upload, new string('a', 600 * KiB));
        await Poll.UntilAsync(() => fixture.Memory.Free == 0);

        using var write = await PutAsync(fixture, "other", 300 * KiB);
        using var read = await fixture.Client.GetAsync("/kv/large");
        Assert.All([write, read], static refused => Assert.Equal(HttpStatusCode.ServiceUnavailable, refused.StatusCode));
        Assert.Contains("notDone", await write.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(TimeSpan.FromSeconds(1), read.Headers.RetryAfter?.Delta);
        Assert.Equal(HttpStatusCode.OK, (await PutAsync(fixture, "small", KiB)).StatusCode);
        Assert.Equal(KiB, (await fixture.Client.GetByteArrayAsync("/kv/small")).Length);

        var remainder = new string('a', MiB - 1 - (900 * KiB));
        Assert.StartsWith("HTTP/1.1 200 ", await SendAndReadAsync(upload, remainder), StringComparison.Ordinal);
        await Poll.UntilAsync(() => fixture.Memory.Free == Memory);
        Assert.Equal(300 * KiB, (await fixture.Client.GetByteArrayAsync("/kv/large")).Length);
        Assert.Equal(MiB - 1, (await fixture.Client.GetByteArrayAsync("/kv/slow")).Length);
        await Poll.UntilAsync(() => fixture.Memory.Free == Memory);
    }

    [Fact]
    public async Task Connections_beyond_the_limit_serve_only_probes_and_operators()
    {
        await using var fixture = await StartAsync(HttpLimits.Default with { MaxConnections = 2 });
        await using (var first = await fixture.ConnectAsync())
        {
            await using var second = await fixture.ConnectAsync();
            Assert.StartsWith("HTTP/1.1 200 ", await ProbeLivenessAsync(first), StringComparison.Ordinal);
            Assert.StartsWith("HTTP/1.1 200 ", await ProbeLivenessAsync(second), StringComparison.Ordinal);

            Assert.StartsWith("HTTP/1.1 200 ", await GetOnNewConnectionAsync(fixture, "/health/live"), StringComparison.Ordinal);

            // This client would keep its connection, and so get 503 even after others have left.
            await using var third = await fixture.ConnectAsync();
            var refusal = await SendAndReadAsync(third, "GET /kv/a HTTP/1.1\r\nHost: localhost\r\n\r\n");
            Assert.Matches("(?s)^HTTP/1.1 503 .*Connection: close.*max-connections.*notDone", refusal);
        }

        await Poll.UntilAsync(async () =>
            (await GetOnNewConnectionAsync(fixture, "/kv/a")).StartsWith("HTTP/1.1 404 ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1024L, 448)]
    [InlineData(1_048_576L, 1000)]
    [InlineData(null, 1000)]
    public void Connections_leave_half_of_the_file_descriptors_to_the_server(long? fileLimit, int expected) =>
        Assert.Equal(expected, Raft.Host.Http.ConnectionLimiter.Fit(1000, fileLimit));

    [Fact]
    public async Task Idle_connections_beyond_the_limit_give_way_to_a_probe()
    {
        await using var fixture = await StartAsync(HttpLimits.Default with { MaxConnections = 1 });
        var idle = new List<NetworkStream>();
        while (idle.Count < 100)
        {
            idle.Add(await fixture.ConnectAsync());
        }

        var ended = await Task.WhenAny(idle.Select(async connection => await connection.ReadAsync(new byte[1])));

        Assert.True(ended.IsFaulted || await ended == 0);
        Assert.StartsWith("HTTP/1.1 200 ", await GetOnNewConnectionAsync(fixture, "/health/live"), StringComparison.Ordinal);
        idle.ForEach(static connection => connection.Dispose());
    }

    [Fact]
    public async Task Sessions_beyond_the_per_client_quota_are_rejected_with_429()
    {
        var last = 0L;
        await using var fixture = await HttpApiFixture.StartAsync(
            request => request switch
            {
                RegisterSession => new SessionRegistered(++last, TimeSpan.FromMinutes(10), MaxResults: 256),
                CloseSession close => new SessionClosed(close.SessionId),
                _ => null,
            },
            static settings => settings with { Limits = settings.Limits with { MaxSessionsPerClient = 2 } });

        Assert.Equal(HttpStatusCode.Created, (await fixture.Client.PostAsync("/sessions", null)).StatusCode);
        Assert.Equal(HttpStatusCode.Created, (await fixture.Client.PostAsync("/sessions", null)).StatusCode);
        using var refused = await fixture.Client.PostAsync("/sessions", null);
        Assert.Equal(HttpStatusCode.TooManyRequests, refused.StatusCode);
        Assert.Contains("host.http.max-sessions-per-client", await refused.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(2, last);

        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.DeleteAsync("/sessions/1")).StatusCode);
        Assert.Equal(HttpStatusCode.Created, (await fixture.Client.PostAsync("/sessions", null)).StatusCode);
    }

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public async Task Stalled_watcher_neither_retains_changes_nor_blocks_other_watchers()
    {
        // More data than the operating system's socket buffers can hold.
        const int Changes = 12;
        var feed = new ChangeFeed(100 * MiB);
        await using var fixture = await StartAsync(HttpLimits.Default with { MaxWatchers = 2 }, feed);
        await using var idle = await fixture.ConnectAsync();
        idle.Socket.ReceiveBufferSize = 4 * KiB;
        await SendAsync(idle, "GET /watch?from=1 HTTP/1.1\r\nHost: localhost\r\n\r\n");
        using var busy = await fixture.Client.GetAsync("/watch?from=1", HttpCompletionOption.ResponseHeadersRead);
        using var full = await fixture.Client.GetAsync("/watch?from=1", HttpCompletionOption.ResponseHeadersRead);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, full.StatusCode);

        var values = Put(feed, Changes);
        using var events = new StreamReader(await busy.Content.ReadAsStreamAsync());
        for (var index = 1; index <= Changes;)
        {
            index += await events.ReadLineAsync() == $"id: {index}" ? 1 : 0;
        }

        // Compacted changes are garbage collected even though a connected watcher has not read them, well before that watcher
        // is disconnected.
        feed.Restored(50);
        await Poll.UntilAsync(
            () =>
            {
                GC.Collect();
                return Task.FromResult(values.All(static value => !value.TryGetTarget(out _)));
            },
            TimeSpan.FromSeconds(10));
        idle.ReadTimeout = (int)Timeout.TotalMilliseconds;
        var remainder = await SendAndReadAsync(idle, string.Empty);
        Assert.DoesNotContain($"id: {Changes}\n", remainder, StringComparison.Ordinal);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference<byte[]>[] Put(ChangeFeed feed, int count)
    {
        var values = Enumerable.Range(0, count).Select(static _ => new byte[MiB]).ToArray();
        for (var i = 0; i < count; i++)
        {
            feed.Applied(i + 1, new KeyChange(i + 1, "a"u8.ToArray(), values[i]));
        }

        return [.. values.Select(static value => new WeakReference<byte[]>(value))];
    }

    private static Task<HttpApiFixture> StartAsync() => StartAsync(HttpLimits.Default with { MaxMemory = Memory });

    private static Task<HttpApiFixture> StartAsync(HttpLimits limits, ChangeFeed? feed = null) =>
        HttpApiFixture.StartWithStateMachineAsync(settings => settings with { Limits = limits }, feed);

    private static async Task<HttpResponseMessage> PutAsync(HttpApiFixture fixture, string key, int size) =>
        await fixture.Client.PutAsync($"/kv/{key}", new ByteArrayContent(new byte[size]));

    private static ValueTask SendAsync(NetworkStream connection, string text) =>
        connection.WriteAsync(Encoding.ASCII.GetBytes(text));

    private static async Task<string> ProbeLivenessAsync(NetworkStream connection)
    {
        await SendAsync(connection, "GET /health/live HTTP/1.1\r\nHost: localhost\r\n\r\n");
        var buffer = new byte[1000];
        return Encoding.ASCII.GetString(buffer, 0, await connection.ReadAsync(buffer));
    }

    /// <summary>Requests a path on a new connection, and returns the whole response.</summary>
    private static async Task<string> GetOnNewConnectionAsync(HttpApiFixture fixture, string path)
    {
        await using var connection = await fixture.ConnectAsync();
        return await SendAndReadAsync(connection, $"GET {path}{EndOfHeaders}");
    }

    /// <summary>
    /// Sends text and reads until the connection closes. Returns an empty string if the connection was aborted.
    /// </summary>
    private static async Task<string> SendAndReadAsync(NetworkStream connection, string text)
    {
        using var timeout = new CancellationTokenSource(Timeout);
        using var reader = new StreamReader(connection, leaveOpen: true);
        try
        {
            await SendAsync(connection, text);
            return await reader.ReadToEndAsync(timeout.Token);
        }
        catch (IOException)
        {
            return string.Empty;
        }
    }
}
