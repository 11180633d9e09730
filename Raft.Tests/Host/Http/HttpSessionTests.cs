using System.Net;
using System.Text.Json;
using Raft.Collections.StateMachine;

namespace Raft.Tests.Host.Http;

/// <summary>Tests client sessions over HTTP.</summary>
public sealed class HttpSessionTests
{
    [Fact]
    public async Task Session_can_be_registered_kept_alive_and_closed()
    {
        var received = new List<IRaftRequest>();
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            received.Add(request);
            return request switch
            {
                RegisterSession => new SessionRegistered(7, TimeSpan.FromMinutes(10), MaxResults: 256),
                KeepSessionAlive keep => new SessionKeptAlive(keep.SessionId),
                CloseSession close => new SessionClosed(close.SessionId),
                _ => null,
            };
        });

        using var created = await fixture.Client.PostAsync("/sessions", null);
        using var keep = new HttpRequestMessage(HttpMethod.Put, "/sessions/7");
        keep.Headers.Add("X-Raft-Lowest-Pending", "5");
        using var kept = await fixture.Client.SendAsync(keep);
        using var ended = await fixture.Client.DeleteAsync("/sessions/7");

        Assert.Equal(HttpStatusCode.Created, created.StatusCode);
        using var body = JsonDocument.Parse(await created.Content.ReadAsStringAsync());
        Assert.Equal(
            (7, 600_000),
            (body.RootElement.GetProperty("session").GetInt64(), body.RootElement.GetProperty("timeoutMs").GetInt64()));
        Assert.Equal(256, body.RootElement.GetProperty("maxResults").GetInt32());
        Assert.Equal((HttpStatusCode.OK, HttpStatusCode.OK), (kept.StatusCode, ended.StatusCode));
        Assert.Equal([new RegisterSession(), new KeepSessionAlive(7, 5), new CloseSession(7)], received);
    }

    /// <summary>
    /// If failed registrations counted, a client that retries until a leader is elected would exhaust its session quota.
    /// </summary>
    [Fact]
    public async Task Failed_session_registration_does_not_count_toward_the_quota()
    {
        object response = new NotLeader(default, null);
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => response, static settings => settings with { Limits = settings.Limits with { MaxSessionsPerClient = 1 } });

        using var refused = await fixture.Client.PostAsync("/sessions", null);
        response = new SessionRegistered(7, TimeSpan.FromMinutes(10), MaxResults: 256);
        using var created = await fixture.Client.PostAsync("/sessions", null);

        Assert.Equal((HttpStatusCode.ServiceUnavailable, HttpStatusCode.Created), (refused.StatusCode, created.StatusCode));
    }

    [Fact]
    public async Task Session_headers_of_a_write_are_passed_to_the_command()
    {
        var sessions = new List<CommandSession?>();
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            sessions.Add(((Apply)request).Session);
            return new Applied(9, 1, new KeyValueResult(KeyValueResultKind.Written, false, 9).Encode());
        });

        await WriteAsync(fixture, ("X-Raft-Session", "7"), ("X-Raft-Sequence", "3"));
        await WriteAsync(fixture, ("X-Raft-Session", "7"), ("X-Raft-Sequence", "3"), ("X-Raft-Lowest-Pending", "2"));
        await WriteAsync(fixture);

        Assert.Equal([new CommandSession(7, 3, 3), new CommandSession(7, 3, 2), null], sessions);
    }

    [Theory]
    [InlineData("X-Raft-Session", "7")]
    [InlineData("X-Raft-Sequence", "7")]
    [InlineData("X-Raft-Lowest-Pending", "7")]
    [InlineData("X-Raft-Session", "0")]
    [InlineData("X-Raft-Session", "first")]
    public async Task Incomplete_or_invalid_session_headers_are_rejected_with_400(string header, string value)
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            _ => throw new InvalidOperationException("the request must not reach the node"));
        Assert.Equal(HttpStatusCode.BadRequest, await WriteAsync(fixture, (header, value)));
    }

    private static async Task<HttpStatusCode> WriteAsync(HttpApiFixture fixture, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Put, "/kv/a") { Content = new StringContent("1") };
        foreach (var (name, value) in headers)
        {
            request.Headers.Add(name, value);
        }

        using var response = await fixture.Client.SendAsync(request);
        return response.StatusCode;
    }
}
