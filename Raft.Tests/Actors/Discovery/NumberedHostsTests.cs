using System.Net.Sockets;
using Raft.Actors.Discovery;

namespace Raft.Tests.Actors.Discovery;

public sealed class NumberedHostsTests
{
    private static readonly Address Self = Address.Parse("akka.tcp://raft@kv-0.test:4053");

    [Fact]
    public async Task Search_passes_gaps_and_keeps_its_result_when_DNS_fails()
    {
        var isBroken = false;
        var hosts = new NumberedHosts("kv-{n}.test", Self, name => isBroken && name == "kv-4.test"
            ? throw new SocketException((int)SocketError.TryAgain)
            : Task.FromResult(name == "kv-4.test"));

        await hosts.SearchAsync();
        isBroken = true;
        await Assert.ThrowsAsync<SocketException>(hosts.SearchAsync);

        Assert.Equal([$"{Self}", "akka.tcp://raft@kv-4.test:4053"], hosts.View.Members.Select(static one => one.Address));
    }

    [Fact]
    public async Task Wildcard_in_a_search_domain_adds_no_servers()
    {
        var hosts = new NumberedHosts(
            "kv-{n}.test", Self, static name => Task.FromResult(name == "kv-1.test." || !name.EndsWith('.')));

        await hosts.SearchAsync();

        Assert.Equal([$"{Self}", "akka.tcp://raft@kv-1.test:4053"], hosts.View.Members.Select(static one => one.Address));
    }

    [Fact]
    public async Task Wildcard_in_the_servers_own_zone_is_reported()
    {
        var hosts = new NumberedHosts("kv-{n}.test", Self, static _ => Task.FromResult(true));

        var failure = await Assert.ThrowsAsync<SocketException>(hosts.SearchAsync);

        Assert.Contains("remove the wildcard record", failure.Message);
        Assert.Empty(hosts.View.Members);
    }

    [Theory]
    [InlineData("kv-2.test", 3)]
    [InlineData("kv-3.test", 0)]
    public void Only_the_first_three_servers_bootstrap(string host, int expected) =>
        Assert.Equal(expected, Apply("kv-{n}.test", host).Discovery.BootstrapExpect);

    [Theory]
    [InlineData("kv-0.test", "put {n}")]
    [InlineData("db-{n}.test", "this server advertises 'kv-0.test'")]
    public void Unusable_pattern_is_refused(string pattern, string remedy) => Assert.Contains(
        remedy, Assert.Throws<RaftConfigurationException>(() => Apply(pattern, "kv-0.test")).Message, StringComparison.Ordinal);

    private static RaftSettings Apply(string pattern, string host) => NumberedHosts.Apply(
        new RaftSettings { Group = "kv", ServerId = new("a"), Discovery = new() { Hosts = pattern } }, Self.WithHost(host));
}
