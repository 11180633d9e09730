using Akka.Configuration;

namespace Raft.Tests.Actors.Api.Settings;

/// <summary>Tests that unknown configuration keys are detected and reported with the closest known key.</summary>
public sealed class ConfigurationKeysTests
{
    [Theory]
    [InlineData("raft.hartbeat-timeout = 1s", "raft.hartbeat-timeout", "raft.heartbeat-timeout")]
    [InlineData("raft { storage { direktory = x } }", "raft.storage.direktory", "raft.storage.directory")]
    [InlineData("raft.max-command-bytes = 1MiB", "raft.max-command-bytes", "raft.admission.max-command-bytes")]
    [InlineData("raft.snapshot.interval = 1s", "raft.snapshot", "raft.snapshots")]
    [InlineData("raft.serverid = n1", "raft.serverid", "raft.server-id")]
    [InlineData("raft.snapshots = off", "raft.snapshots", "raft.snapshots")]
    [InlineData("raft.servers = [ { id = n1, adress = a }, { id = n2 } ]", "raft.servers[0].adress", "raft.servers[0].address")]
    [InlineData(
        "raft.servers = [ { id = n1 }, { id = n2, sufrage = nonvoter } ]", "raft.servers[1].sufrage", "raft.servers[1].suffrage")]
    public void Misspelled_key_is_reported_with_the_closest_match(string hocon, string key, string nearest)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(RaftSettings.DefaultConfig());
        Assert.Equal(new UnknownKey(key, nearest), Assert.Single(ConfigurationKeys.FindUnknown(config)));
    }

    [Theory]
    [InlineData("raft.membership.catch-up-timeout")]
    [InlineData("raft.replication.max-messages-in-flight")]
    [InlineData("raft.replication.response-timeout")]
    [InlineData("raft.sessions.max-results")]
    public void Internal_limit_is_reported_as_unknown(string key)
    {
        var config = ConfigurationFactory.ParseString($"{key} = 1").WithFallback(RaftSettings.DefaultConfig());
        Assert.Equal(key, Assert.Single(ConfigurationKeys.FindUnknown(config)).Key);
    }

    [Theory]
    [InlineData("")]
    [InlineData("akka.whatever = 1")]
    [InlineData("raft { heartbeat-timeout = 2s, node-dispatcher.dedicated-threads.count = 3, node-mailbox.own = 1 }")]
    [InlineData("raft.my-dispatcher { type = Dispatcher, throughput = 3 }\nraft.dispatcher = \"raft.my-dispatcher\"")]
    [InlineData("""raft.servers = [ { id = n1, address = "akka.tcp://raft@n1:1", suffrage = nonvoter } ]""")]
    [InlineData("raft { servers = [], snapshots {} }")]
    public void Known_and_user_defined_keys_are_accepted(string hocon) =>
        Assert.Empty(
            ConfigurationKeys.FindUnknown(ConfigurationFactory.ParseString(hocon).WithFallback(RaftSettings.DefaultConfig())));
}

/// <summary>
/// Tests that an unknown key in an application's own actor system only logs a warning, because the key may belong to other
/// code.
/// </summary>
public sealed class UnknownKeyWarningTests() : Akka.TestKit.Xunit2.TestKit("raft.hartbeat-timeout = 1s")
{
    [Fact]
    public void Unknown_key_logs_a_warning_at_startup() =>
        EventFilter.Warning(contains: "raft.hartbeat-timeout is not a known setting; the closest match is raft.heartbeat-timeout")
            .ExpectOne(() => RaftExtension.Get(Sys));
}
