using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Http;

/// <summary>Tests the key-value HTTP API against a real state machine.</summary>
public sealed class HttpKeyValueTests
{
    private const int MiB = 1024 * 1024;

    [Fact]
    public async Task Get_returns_the_stored_value_with_its_ETag_and_index()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        using var put = await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([0, 255, 10]));
        using var get = await fixture.Client.GetAsync("/kv/a");

        Assert.Equal(HttpStatusCode.OK, put.StatusCode);
        Assert.Equal("\"1\"", put.Headers.ETag!.Tag);
        Assert.Equal([0, 255, 10], await get.Content.ReadAsByteArrayAsync());
        Assert.Equal("\"1\"", get.Headers.ETag!.Tag);
        Assert.Equal("1", get.Headers.GetValues("X-Raft-Revision").Single());
        Assert.Equal("application/octet-stream", get.Content.Headers.ContentType!.MediaType);

        // Browsers and proxies must not serve cached values.
        Assert.True(get.Headers.CacheControl?.NoStore);
    }

    [Fact]
    public async Task Time_to_live_is_set_renewed_kept_and_dropped()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(HttpMethod.Patch, "?ttl-ms=5"));
        Assert.Equal(HttpStatusCode.NotFound, await SendAsync(HttpMethod.Put, "?ttl-ms=keep"));

        await SendAsync(HttpMethod.Put, "?ttl-ms=5000");
        Assert.Equal("5000", await ReadTimeLeftAsync());
        Assert.Equal(HttpStatusCode.PreconditionFailed, await SendAsync(HttpMethod.Patch, "?ttl-ms=1&expect=other"));
        Assert.Equal(HttpStatusCode.OK, await SendAsync(HttpMethod.Patch, "?ttl-ms=7000"));
        await SendAsync(HttpMethod.Put, "?ttl-ms=keep");
        Assert.Equal("7000", await ReadTimeLeftAsync());
        Assert.Contains("\"ttlMs\": 7000", await fixture.Client.GetStringAsync("/kv"), StringComparison.Ordinal);
        await SendAsync(HttpMethod.Put, string.Empty);
        Assert.Null(await ReadTimeLeftAsync());

        async Task<HttpStatusCode> SendAsync(HttpMethod method, string query)
        {
            using var request = new HttpRequestMessage(method, $"/kv/a{query}");
            using var response = await fixture.Client.SendAsync(request);
            return response.StatusCode;
        }

        async Task<string?> ReadTimeLeftAsync()
        {
            using var response = await fixture.Client.GetAsync("/kv/a");
            return response.Headers.TryGetValues("X-Raft-TTL-Ms", out var values) ? values.Single() : null;
        }
    }

    [Theory]
    [InlineData("PUT", "?ttl-ms=0", "")]
    [InlineData("PUT", "?ttl-ms=-1", "")]
    [InlineData("PUT", "?ttl-ms=", "")]
    [InlineData("PUT", "?ttl-ms=5s", "")]
    [InlineData("PUT", "?ttl-ms=1798761600000", "")]
    [InlineData("PUT", "?ttl=5", "")]
    [InlineData("PATCH", "", "")]
    [InlineData("PATCH", "?ttl-ms=keep", "")]
    [InlineData("PATCH", "?ttl-ms=5", "a new value")]
    [InlineData("DELETE", "?ttl-ms=5", "")]
    public async Task Invalid_time_to_live_is_rejected_with_400(string method, string query, string body)
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/kv/a{query}") { Content = new StringContent(body) };

        using var response = await fixture.Client.SendAsync(request);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Theory]
    [InlineData("")]
    [InlineData("size=0")]
    [InlineData("size=-1")]
    [InlineData("size=5MB")]
    [InlineData("size=GiB")]
    [InlineData("size=9000000000GiB")]
    public async Task Invalid_quota_is_rejected_with_400(string query)
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        using var response = await fixture.Client.PutAsync($"/quota?{query}", null);

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
    }

    [Fact]
    public async Task Put_reports_whether_it_replaced_a_value_and_HEAD_returns_the_length()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        var first = await Json(await fixture.Client.PutAsync("/kv/a", new StringContent("1")));
        var second = await Json(await fixture.Client.PutAsync("/kv/a", new StringContent("two")));
        using var request = new HttpRequestMessage(HttpMethod.Head, "/kv/a");
        using var head = await fixture.Client.SendAsync(request);

        Assert.False(first.GetProperty("replaced").GetBoolean());
        Assert.True(second.GetProperty("replaced").GetBoolean());
        Assert.Equal((HttpStatusCode.OK, 3), (head.StatusCode, head.Content.Headers.ContentLength));
    }

    [Fact]
    public async Task Delete_reports_whether_the_key_existed_and_a_missing_key_returns_404()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        await fixture.Client.PutAsync("/kv/a", new ByteArrayContent([1]));

        Assert.True((await Json(await fixture.Client.DeleteAsync("/kv/a"))).GetProperty("deleted").GetBoolean());
        Assert.False((await Json(await fixture.Client.DeleteAsync("/kv/a"))).GetProperty("deleted").GetBoolean());
        using var missing = await fixture.Client.GetAsync("/kv/a");
        Assert.Equal(HttpStatusCode.NotFound, missing.StatusCode);
        Assert.True(missing.Headers.CacheControl?.NoStore);
    }

    [Theory]
    [InlineData("a/b", "/kv/a%2Fb")]
    [InlineData("a/b", "/kv/a/b")]
    [InlineData("a//b/", "/kv/a//b/")]
    [InlineData("key", "/kv/key")]
    [InlineData("/kv/", "/kv//kv/")]
    [InlineData("a+b", "/kv/a+b")]
    [InlineData("a b+c", "/kv?key=a+b%2Bc")]
    [InlineData("d/a", "/kv/a?dictionary=d")]
    [InlineData("ü", "/kv/%C3%BC")]
    [InlineData("%41", "/kv/%2541")]
    [InlineData("..", "/kv/..")]
    [InlineData("\0", "/kv?key=%00")]
    [InlineData("a/b", "http://localhost/kv/a%2Fb")]
    public async Task Key_is_the_percent_decoded_remainder_of_the_path(string key, string target)
    {
        KeyValueCommand received = default;
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            Assert.True(KeyValueCommandCodec.TryDecode((byte[])((Apply)request).Command, out received, out _));
            return new Applied(1, 1, new KeyValueResult(KeyValueResultKind.Deleted, false, 0).Encode());
        });

        var response = await RawAsync(fixture, $"DELETE {target} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");

        Assert.StartsWith("HTTP/1.1 200", response, StringComparison.Ordinal);
        Assert.Equal(key, Encoding.UTF8.GetString(received.Key.Span));
    }

    [Theory]
    [InlineData("GET /kv/", 400)]
    [InlineData("GET /kv/%zz", 400)]
    [InlineData("GET /kv/abc%4", 400)]
    [InlineData("GET /kv/a?consistency=eventual", 400)]
    [InlineData("GET /kv/a?consistency=stale&consistency=stale", 400)]
    [InlineData("GET /kv/a?consistancy=stale", 400)]
    [InlineData("PUT /kv/a?expects=1", 400)]
    [InlineData("GET /kv?limit=0", 400)]
    [InlineData("GET /kv?limit=1001", 400)]
    [InlineData("GET /kv?key=", 400)]
    [InlineData("PUT /kv/a", 411)]
    [InlineData("POST /kv/a", 400)]
    [InlineData("OPTIONS /kv/a", 405)]
    [InlineData("PUT /kv?dictionary=d", 400)]
    [InlineData("GET /kv?dictionary=a/b", 400)]
    [InlineData("GET /kv?prefix=b&cursor=YQ.1", 400)]
    [InlineData("POST /kv/a?add=1.5", 400)]
    [InlineData("POST /kv/a?add=1&ttl-ms=keep", 400)]
    [InlineData("DELETE /kv", 400)]
    [InlineData("DELETE /kv?prefix=", 400)]
    [InlineData("DELETE /kv?dictionary=d&prefix=", 400)]
    [InlineData("DELETE /kv/a?prefix=a", 400)]
    [InlineData("GET /nothing", 404)]
    public async Task Invalid_request_is_rejected_with_an_error_and_outcome_notDone(string request, int status)
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        var response = await RawAsync(fixture, $"{request} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");

        Assert.StartsWith($"HTTP/1.1 {status}", response, StringComparison.Ordinal);
        var body = JsonDocument.Parse(response[response.IndexOf("\r\n\r\n", StringComparison.Ordinal)..]).RootElement;
        Assert.NotEmpty(body.GetProperty("error").GetString()!);
        Assert.Equal("notDone", body.GetProperty("outcome").GetString());
    }

    [Fact]
    public async Task Keys_and_values_are_accepted_up_to_the_size_limit_and_rejected_above_it()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        var largest = "/kv?key=" + string.Concat(Enumerable.Repeat("%FF", MiB));

        Assert.Equal(HttpStatusCode.OK, await PutAsync(fixture, largest.Replace("?key=", "/", StringComparison.Ordinal), MiB));
        Assert.Equal(HttpStatusCode.OK, await PutAsync(fixture, largest, 0));
        Assert.Equal(HttpStatusCode.RequestUriTooLong, await PutAsync(fixture, largest + "a", 0));
        Assert.Equal(HttpStatusCode.RequestUriTooLong, await PutAsync(fixture, largest + new string('a', MiB), 0));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, await PutAsync(fixture, "/kv/a", MiB + 1));
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, await PutAsync(fixture, "/kv/a", MiB + 1, chunked: true));
        Assert.Equal(HttpStatusCode.OK, await PutAsync(fixture, "/kv/a", MiB, chunked: true));
    }

    [Fact]
    public async Task Conditional_headers_compare_and_set_by_version()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        Assert.Equal(HttpStatusCode.PreconditionFailed, (await ConditionalAsync(fixture, ifMatch: "*")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await ConditionalAsync(fixture, ifNoneMatch: "*")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await ConditionalAsync(fixture, ifMatch: "\"2\"")).StatusCode);
        using var failed = await ConditionalAsync(fixture, ifMatch: "\"2\"");
        Assert.Equal(HttpStatusCode.PreconditionFailed, failed.StatusCode);
        Assert.Equal(3, (await Json(failed)).GetProperty("version").GetInt64());
        Assert.Equal("\"3\"", failed.Headers.ETag!.Tag);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await ConditionalAsync(fixture, ifNoneMatch: "*")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await ConditionalAsync(fixture, ifMatch: "W/\"3\"")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await ConditionalAsync(fixture, ifMatch: "\"3\", \"4\"")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await ConditionalAsync(fixture, ifNoneMatch: "\"3\"")).StatusCode);
        Assert.Equal(HttpStatusCode.BadRequest, (await ConditionalAsync(fixture, ifMatch: "*", ifNoneMatch: "*")).StatusCode);
    }

    [Fact]
    public async Task Expect_parameter_compares_and_sets_by_value()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        await fixture.Client.PutAsync("/kv/a", new StringContent("one"));

        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.PutAsync("/kv/a?expect=one", new StringContent("two"))).StatusCode);
        Assert.Equal(
            HttpStatusCode.PreconditionFailed,
            (await fixture.Client.PutAsync("/kv/a?expect=one", new StringContent("3"))).StatusCode);
        Assert.Equal(HttpStatusCode.PreconditionFailed, (await fixture.Client.DeleteAsync("/kv/a?expect=one")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.DeleteAsync("/kv/a?expect=%74wo")).StatusCode);
    }

    [Fact]
    public async Task Consistency_parameter_selects_the_read_consistency()
    {
        var received = new List<ReadConsistency>();
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            received.Add(((Read)request).Consistency);
            return new ReadResult(1, new KeyValueQueryResult.Value(1, default).Encode());
        });

        await fixture.Client.GetAsync("/kv/a");
        await fixture.Client.GetAsync("/kv/a?consistency=linearizable");
        await fixture.Client.GetAsync("/kv/a?consistency=stale");
        await fixture.Client.GetAsync("/kv/a?consistency=follower");
        await fixture.Client.GetAsync("/kv/a?consistency=lease");
        await fixture.Client.GetAsync("/kv/a?consistency=bounded");

        Assert.Equal(
            [
                ReadConsistency.Linearizable, ReadConsistency.Linearizable, ReadConsistency.Stale, ReadConsistency.Follower,
                ReadConsistency.Lease,
                ReadConsistency.Bounded,
            ],
            received);
    }

    [Fact]
    public async Task Bounded_read_passes_its_maximum_staleness_and_returns_the_actual_staleness()
    {
        Read? received = null;
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            received = (Read)request;
            return new ReadResult(1, new KeyValueQueryResult.Value(1, default).Encode())
            {
                Staleness = TimeSpan.FromMilliseconds(119.2),
            };
        });

        using var response = await fixture.Client.GetAsync("/kv/a?consistency=bounded&max-staleness-ms=250");

        Assert.Equal(
            (ReadConsistency.Bounded, TimeSpan.FromMilliseconds(250)), (received!.Consistency, received.MaxStaleness!.Value));
        Assert.Equal(["120"], response.Headers.GetValues("X-Raft-Staleness-Ms"));
    }

    [Theory]
    [InlineData("/kv/a?consistency=bounded&max-staleness-ms=soon")]
    [InlineData("/kv/a?consistency=bounded&max-staleness-ms=-1")]
    [InlineData("/kv/a?max-staleness-ms=250")]
    [InlineData("/kv/a?consistency=strong")]
    public async Task Invalid_consistency_parameters_are_rejected_with_400(string target)
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => throw new InvalidOperationException("the request must not reach the node"));
        Assert.Equal(HttpStatusCode.BadRequest, (await fixture.Client.GetAsync(target)).StatusCode);
    }

    [Fact]
    public async Task Keys_are_listed_in_pages()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();
        foreach (var key in new[] { "b", "a/2", "a/1", "a/3" })
        {
            await fixture.Client.PutAsync("/kv/" + key, new ByteArrayContent([]));
        }

        using var list = await fixture.Client.GetAsync("/kv?prefix=a/&limit=2");
        var first = await Json(list);
        var second = await Json(await fixture.Client.GetAsync("/kv?prefix=a/&limit=2&after=a/2"));

        Assert.Equal(
            ["a/1", "a/2"], first.GetProperty("keys").EnumerateArray().Select(static key => key.GetProperty("key").GetString()));
        Assert.True(first.GetProperty("truncated").GetBoolean());
        Assert.Equal(
            ["a/3"], second.GetProperty("keys").EnumerateArray().Select(static key => key.GetProperty("key").GetString()));
        Assert.False(second.GetProperty("truncated").GetBoolean());

        // A client can list the keys and then watch them from the next index.
        Assert.Equal("4", list.Headers.GetValues("X-Raft-Applied-Revision").Single());
    }

    [Fact]
    public async Task Status_and_health_endpoints_report_a_healthy_follower()
    {
        await using var fixture = await HttpApiFixture.StartWithStateMachineAsync();

        var status = await Json(await fixture.Client.GetAsync("/status"));
        using var ready = await fixture.Client.GetAsync("/health/ready");

        Assert.Equal("follower", status.GetProperty("role").GetString());
        Assert.Equal("n2", status.GetProperty("leader").GetString());
        Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.GetAsync("/health/live")).StatusCode);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Node_is_not_ready_when_leaderless_recovering_not_serving_or_unresponsive()
    {
        object? nodeResponse = HttpApiFixture.Status with { LeaderId = default };
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => nodeResponse, static settings => settings with { RequestTimeout = TimeSpan.FromMilliseconds(300) });

        using var withoutLeader = await fixture.Client.GetAsync("/health/ready");
        nodeResponse = HttpApiFixture.Status with { Role = RaftRole.Recovering };
        using var recovering = await fixture.Client.GetAsync("/health/ready");
        nodeResponse = HttpApiFixture.Status with { NotServing = "it has no state" };
        using var withoutState = await fixture.Client.GetAsync("/health/ready");
        var status = await Json(await fixture.Client.GetAsync("/status"));
        nodeResponse = new Unavailable("restarts");
        using var unavailable = await fixture.Client.GetAsync("/health/ready");
        nodeResponse = null;
        using var silent = await fixture.Client.GetAsync("/health/ready");

        Assert.All([withoutLeader, recovering, withoutState, unavailable, silent], static response =>
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode));
        Assert.Contains(
            "no known leader", (await Json(withoutLeader)).GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Contains(
            "it has no state", (await Json(withoutState)).GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Equal("it has no state", status.GetProperty("notServing").GetString());
        Assert.Contains("(restarts)", (await Json(unavailable)).GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, (await fixture.Client.GetAsync("/status")).StatusCode);
        Assert.Equal(HttpStatusCode.OK, (await fixture.Client.GetAsync("/health/live")).StatusCode);
    }

    /// <summary>
    /// A node that can recover by itself stays live, because restarting the process would only take longer.
    /// </summary>
    [Fact]
    public async Task Liveness_fails_only_when_the_process_needs_a_restart()
    {
        object? response = new Unavailable("its journal's actor was stopped") { OnlyRestartHelps = true };
        await using var fixture = await HttpApiFixture.StartAsync(_ => response);
        using var dead = await fixture.Client.GetAsync("/health/live");
        response = new Unavailable("it restarts");
        using var restarting = await fixture.Client.GetAsync("/health/live");
        await fixture.StopRaftAsync();
        using var stopped = await fixture.Client.GetAsync("/health/live");
        using var ready = await fixture.Client.GetAsync("/health/ready");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, dead.StatusCode);
        Assert.Contains(
            "journal's actor was stopped", (await Json(dead)).GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Equal(HttpStatusCode.OK, restarting.StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, stopped.StatusCode);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
    }

    [Fact]
    public async Task Removed_server_is_not_ready_and_reports_that_it_is_not_a_member()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => HttpApiFixture.Status with
            {
                LeaderId = default,
                Configuration = Raft.Messages.Configuration.Empty,
            });

        using var ready = await fixture.Client.GetAsync("/health/ready");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains("it was removed", (await Json(ready)).GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.False((await Json(await fixture.Client.GetAsync("/status"))).GetProperty("isMember").GetBoolean());
    }

    private static async Task<HttpStatusCode> PutAsync(HttpApiFixture fixture, string target, int size, bool chunked = false)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, new Uri(fixture.Client.BaseAddress!, target));
        request.Content = new ByteArrayContent(new byte[size]);
        request.Headers.TransferEncodingChunked = chunked;
        using var response = await fixture.Client.SendAsync(request);
        return response.StatusCode;
    }

    private static async Task<HttpResponseMessage> ConditionalAsync(
        HttpApiFixture fixture, string? ifMatch = null, string? ifNoneMatch = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, "/kv/a");
        request.Content = new ByteArrayContent([1]);
        if (ifMatch is not null)
        {
            request.Headers.TryAddWithoutValidation("If-Match", ifMatch);
        }

        if (ifNoneMatch is not null)
        {
            request.Headers.TryAddWithoutValidation("If-None-Match", ifNoneMatch);
        }

        return await fixture.Client.SendAsync(request);
    }

    private static async Task<string> RawAsync(HttpApiFixture fixture, string request)
    {
        // HttpClient would normalize the path and refuse to send invalid percent-encoding.
        using var connection = new TcpClient();
        await connection.ConnectAsync(IPAddress.Loopback, fixture.Client.BaseAddress!.Port);
        var stream = connection.GetStream();
        await stream.WriteAsync(Encoding.ASCII.GetBytes(request));
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }

    private static async Task<JsonElement> Json(HttpResponseMessage response) =>
        JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
}
