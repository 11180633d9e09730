using System.Net;
using System.Text.Json;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Host.Http;

/// <summary>
/// Tests that the HTTP API rejects cross-origin requests and unknown host names before they reach the node.
/// </summary>
public sealed class HttpOriginTests
{
    public static TheoryData<string, string> MutatingRequests => new()
    {
        { "POST", "/members/n2/demote" },
        { "POST", "/members/n2/promote" },
        { "PUT", "/members/n4?address=evil.example:1" },
        { "DELETE", "/members/n2" },
        { "POST", "/leader" },
        { "POST", "/snapshots" },
        { "POST", "/backup" },
        { "POST", "/restore" },
        { "POST", "/restore/cancel" },
        { "POST", "/entries/7/skip?term=1" },
        { "POST", "/sessions" },
        { "PUT", "/sessions/7" },
        { "DELETE", "/sessions/7" },
        { "PUT", "/kv/a" },
        { "DELETE", "/kv/a" },
    };

    [Theory]
    [MemberData(nameof(MutatingRequests))]
    public async Task Mutating_request_from_a_foreign_origin_or_for_an_unknown_host_is_forbidden(string method, string target)
    {
        await using var fixture = await StartAsync();

        await AssertForbiddenAsync(fixture, method, target, "Origin", "https://evil.example");
        await AssertForbiddenAsync(fixture, method, target, "Sec-Fetch-Site", "cross-site");
        await AssertForbiddenAsync(fixture, method, target, "Host", "evil.example");
    }

    [Theory]
    [InlineData("/kv/a")]
    [InlineData("/kv/../health/live")]
    [InlineData("/kv")]
    [InlineData("/watch?from=1")]
    [InlineData("/status")]
    [InlineData("/members")]
    public async Task Read_request_for_an_unknown_host_is_forbidden(string target)
    {
        await using var fixture = await StartAsync();

        await AssertForbiddenAsync(fixture, "GET", target, "Host", "evil.example");
    }

    [Theory]
    [InlineData("/kv/a")]
    [InlineData("/status")]
    public async Task Server_without_users_refuses_a_request_through_a_proxy(string target)
    {
        await using var fixture = await StartAsync();

        await AssertForbiddenAsync(fixture, "GET", target, "X-Forwarded-For", "X-Forwarded-For");
        await AssertForbiddenAsync(fixture, "GET", target, "Host", "203.0.113.1");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Health_probe_is_allowed_for_any_host_name()
    {
        await using var fixture = await HttpApiFixture.StartAsync(static _ => null);
        using var request = new HttpRequestMessage(HttpMethod.Get, "/health/live");
        request.Headers.Host = "balancer.example";

        using var response = await fixture.Client.SendAsync(request);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    [Fact]
    public async Task Same_origin_mutating_request_for_an_allowed_host_is_accepted()
    {
        await using var fixture = await HttpApiFixture.StartAsync(
            static _ => new SessionClosed(7),
            static settings => settings with { AllowedHosts = ["raft.example.com"], AdmitsAnyone = true });
        using var request = new HttpRequestMessage(HttpMethod.Delete, "/sessions/7");
        request.Headers.Host = "raft.example.com";
        request.Headers.Add("Origin", "https://raft.example.com");
        request.Headers.Add("Sec-Fetch-Site", "same-origin");

        using var response = await fixture.Client.SendAsync(request);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
    }

    private static Task<HttpApiFixture> StartAsync() =>
        HttpApiFixture.StartAsync(
            static request => throw new InvalidOperationException($"the request must not reach the node: {request}"));

    private static async Task AssertForbiddenAsync(
        HttpApiFixture fixture, string method, string target, string header, string value)
    {
        // Send the raw request, because HttpClient would normalize /../.
        await using var connection = await fixture.ConnectAsync();
        var host = header == "Host" ? string.Empty : "Host: 127.0.0.1\r\n";
        await connection.WriteAsync(System.Text.Encoding.ASCII.GetBytes(
            $"{method} {target} HTTP/1.1\r\n{host}{header}: {value}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"));
        using var reader = new StreamReader(connection);
        var response = await reader.ReadToEndAsync();

        Assert.StartsWith("HTTP/1.1 403 ", response, StringComparison.Ordinal);
        var body = JsonDocument.Parse(response[response.IndexOf("\r\n\r\n", StringComparison.Ordinal)..]).RootElement;
        Assert.Contains(value, body.GetProperty("error").GetString(), StringComparison.Ordinal);
        Assert.Equal("notDone", body.GetProperty("outcome").GetString());
    }
}
