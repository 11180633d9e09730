using Raft.AspNetCore.Requests;
using Raft.Host.Http;
using Raft.Host.Settings;

namespace Raft.Tests.Host.Http;

/// <summary>Tests the Host and Origin checks that protect against cross-site requests.</summary>
public sealed class OriginCheckTests
{
    private static readonly OriginCheck Check = new(["n1", "raft.example.com", "*.svc.cluster.local"]);

    [Theory]
    [InlineData("127.0.0.1:8080")]
    [InlineData("localhost:8080")]
    [InlineData("LocalHost")]
    [InlineData("localhost.:8080")]
    [InlineData("raft.localhost:8080")]
    [InlineData("[::1]:8080")]
    [InlineData("10.0.0.1")]
    [InlineData("[fe80::1]")]
    [InlineData("n1:8080")]
    [InlineData("Raft.Example.Com")]
    [InlineData("raft-0.raft.svc.cluster.local:80")]
    [InlineData("")]
    public void Mutating_request_for_an_IP_address_localhost_or_a_listed_host_is_allowed(string host) =>
        Assert.Null(Refusal("POST", host));

    [Theory]
    [InlineData("evil.example")]
    [InlineData("evil.example:8080")]
    [InlineData("n2")]
    [InlineData("localhost.evil.example")]
    [InlineData("evillocalhost")]
    [InlineData("evilraft.example.com")]
    [InlineData("svc.cluster.local")]
    [InlineData(".svc.cluster.local")]
    [InlineData("127.0.0.1.evil.example:8080")]
    [InlineData("127.0.0.1:8080,evil.example")]
    [InlineData("[::1")]
    [InlineData("[::1]evil.example")]
    [InlineData("[::1]:8080,evil.example")]
    public void Reads_and_writes_for_an_unlisted_host_are_rejected(string host)
    {
        Assert.Contains("host.http.allowed-hosts", Refusal("POST", host), StringComparison.Ordinal);
        Assert.Contains("host.http.allowed-hosts", Refusal("GET", host), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET", "/health/live", true)]
    [InlineData("HEAD", "/health/ready", true)]
    [InlineData("POST", "/health/live", false)]
    [InlineData("GET", "/health/live/", false)]
    [InlineData("GET", "/kv/../health/live", false)]
    public void Only_exact_health_probes_are_allowed_for_any_host(string method, string path, bool isAllowed) =>
        Assert.Equal(isAllowed, Check.GetRejection(new RequestSource(method, path, "balancer.example", null, null)) is null);

    [Theory]
    [InlineData("https://evil.example")]
    [InlineData("http://evil.example:8080")]
    [InlineData("null")]
    [InlineData("")]
    [InlineData("http://127.0.0.1")]
    [InlineData("http://127.0.0.1:8081")]
    [InlineData("http://localhost:8080")]
    [InlineData("http://127.0.0.1:8080.evil.example")]
    [InlineData("http://127.0.0.1:8080, https://evil.example")]
    public void Foreign_origin_is_rejected_for_mutating_methods_but_not_for_GET(string origin)
    {
        Assert.All(
            ["POST", "PUT", "DELETE", "PATCH", "OPTIONS"],
            method => Assert.Contains("(Origin)", Refusal(method, "127.0.0.1:8080", origin), StringComparison.Ordinal));
        Assert.Null(Refusal("GET", "127.0.0.1:8080", origin));
    }

    [Theory]
    [InlineData("http://127.0.0.1:8080", "127.0.0.1:8080")]
    [InlineData("https://raft.example.com", "raft.example.com")]
    [InlineData("http://N1:8080", "n1:8080")]
    public void Same_origin_mutating_request_is_allowed(string origin, string host) =>
        Assert.Null(Refusal("PUT", host, origin, "same-origin"));

    [Fact]
    public void Origin_never_matches_an_empty_Host_header() => Assert.NotNull(Refusal("PUT", string.Empty, "http://"));

    [Theory]
    [InlineData("cross-site", false)]
    [InlineData("same-site", false)]
    [InlineData("", false)]
    [InlineData("none, cross-site", false)]
    [InlineData("same-origin", true)]
    [InlineData("none", true)]
    public void SecFetchSite_header_decides_whether_a_mutating_request_is_allowed(string site, bool isAllowed)
    {
        Assert.Equal(isAllowed, Refusal("DELETE", "localhost:8080", null, site) is null);
        Assert.Null(Refusal("HEAD", "localhost:8080", null, site));
    }

    [Theory]
    [InlineData("raft.example.com", true)]
    [InlineData("*.example.com", true)]
    [InlineData("raft", true)]
    [InlineData("*", false)]
    [InlineData("*.", false)]
    [InlineData("a.*.com", false)]
    [InlineData("example.com:80", false)]
    [InlineData("https://example.com", false)]
    [InlineData("10.0.0.1", false)]
    [InlineData("", false)]
    public void Allowed_hosts_must_be_DNS_names_with_an_optional_wildcard_prefix(string text, bool isName) =>
        Assert.Equal(isName, HostNamePattern.IsValid(text));

    private static string? Refusal(string method, string host, string? origin = null, string? site = null) =>
        Check.GetRejection(new RequestSource(method, "/members/n2/demote", host, origin, site));
}
