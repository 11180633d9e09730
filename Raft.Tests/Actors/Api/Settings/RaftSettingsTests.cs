using Akka.Configuration;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Api.Settings;

/// <summary>Tests settings validation: each error names the setting and its value.</summary>
public sealed class RaftSettingsTests
{
    private static readonly RaftSettings Valid = new() { Group = "test", ServerId = Server1 };

    public static TheoryData<string, string, object> Invalid => new()
    {
        { "raft.group", "a/b", Valid with { Group = "a/b" } },
        { "raft.group", "", Valid with { Group = "" } },
        { "raft.server-id", "", Valid with { ServerId = default } },
        { "raft.heartbeat-timeout", "0 ms", Valid with { HeartbeatTimeout = default } },
        {
            "raft.heartbeat-timeout",
            "9 ms",
            Valid with { HeartbeatTimeout = Milliseconds(9), LeaderLeaseTimeout = Milliseconds(9) }
        },
        { "raft.election-timeout", "0 ms", Valid with { ElectionTimeout = default } },
        { "raft.election-timeout", "999 ms", Valid with { ElectionTimeout = Milliseconds(999) } },
        { "raft.leader-lease-timeout", "0 ms", Valid with { LeaderLeaseTimeout = default } },
        { "raft.leader-lease-timeout", "1001 ms", Valid with { LeaderLeaseTimeout = Milliseconds(1001) } },
        { "raft.leader-lease-timeout", "199 ms", Valid with { LeaderLeaseTimeout = Milliseconds(199) } },
        { "raft.replication.max-entries-per-message", "0", Valid with { Replication = new() { MaxEntriesPerMessage = 0 } } },
        { "raft.replication.max-bytes-per-message", "-1", Valid with { Replication = new() { MaxBytesPerMessage = -1 } } },
        { "raft.admission.max-command-bytes", "0", Valid with { Admission = new() { MaxCommandBytes = 0 } } },
        { "raft.admission.max-bytes-in-flight", "5", Valid with { Admission = new() { MaxBytesInFlight = 5 } } },
        { "raft.admission.enqueue-timeout", "-1 ms", Valid with { Admission = new() { EnqueueTimeout = Milliseconds(-1) } } },
        { "raft.journal.stall-timeout", "0 ms", Valid with { Journal = new() { StallTimeout = default } } },
    };

    public static TheoryData<string, string, string> Unparsable => new()
    {
        { "raft.server-id", "a b", "raft.server-id = \"a b\"" },
        { "raft.server-id", "''", "raft.server-id = \"\"" },
        { "raft.group", "a/b", "raft.group = \"a/b\"" },
        { "raft.heartbeat-timeout", "soon", "raft.heartbeat-timeout = soon" },
        { "raft.heartbeat-timeout", "", "raft.heartbeat-timeout = { a = 1 }" },
        { "raft.journal.stall-timeout", "infinite", "raft.journal.stall-timeout = infinite" },
        { "raft.pre-vote", "maybe", "raft.pre-vote = maybe" },
        { "raft.apply-on-follower", "ignore", "raft.apply-on-follower = ignore" },
        { "raft.snapshots.retain", "many", "raft.snapshots.retain = many" },
        { "raft.admission.max-bytes-in-flight", "much", "raft.admission.max-bytes-in-flight = much" },
        { "raft.admission.max-command-bytes", "3221225472", "raft.admission.max-command-bytes = 3GiB" },
        { "raft.types", "", "raft.types = one" },
        { "raft.object-formats", "json", "raft.object-formats = json" },
        { "raft.servers", "", "raft.servers = n1" },
        { "raft.servers[0]", "", "raft.servers = [ n1 ]" },
        { "raft.servers[0]", "id", "raft.servers = [ { address = \"akka.tcp://raft@n1:1\" } ]" },
        { "raft.servers[0]", "address", "raft.servers = [ { id = n1 } ]" },
        { "raft.servers[0].id", "a b", "raft.servers = [ { id = \"a b\", address = \"akka.tcp://raft@n1:1\" } ]" },
        { "raft.servers[0].address", "n1", "raft.servers = [ { id = n1, address = \"n1\" } ]" },
        {
            "raft.servers[0].suffrage",
            "king",
            "raft.servers = [ { id = n1, address = \"akka.tcp://raft@n1:1\", suffrage = king } ]"
        },
        {
            "raft.servers", "n1",
            "raft.servers = [ { id = n1, address = \"akka.tcp://raft@n1:1\" }, { id = n1, address = \"akka.tcp://raft@n2:1\" } ]"
        },
    };

    [Fact]
    public void Default_settings_are_valid() => Assert.Same(Valid, Valid.Validate());

    [Theory]
    [MemberData(nameof(Invalid))]
    public void Validation_error_names_the_setting_and_its_value(string setting, string value, object settings)
    {
        var refused = Assert.Throws<RaftConfigurationException>(((RaftSettings)settings).Validate);
        Assert.StartsWith($"{setting} = '{value}': ", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Unparsable))]
    public void Parse_error_names_the_setting_and_its_value(string setting, string value, string line)
    {
        var refused = Assert.Throws<RaftConfigurationException>(() => Read(line));
        Assert.StartsWith(setting, refused.Message, StringComparison.Ordinal);
        Assert.Contains(value, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Server_id_is_required()
    {
        var refused = Assert.Throws<RaftConfigurationException>(() => RaftSettings.Create(ConfigurationFactory.Empty));
        Assert.StartsWith("raft.server-id = ''", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Initial_servers_keep_their_configured_order()
    {
        var settings = Read("""
            raft.servers = [
              { id = n2, address = "akka.tcp://raft@10.0.0.2:4053" },
              { id = n1, address = "akka.tcp://raft@10.0.0.1:4053", suffrage = nonvoter }
            ]
            """);
        Assert.Equal(
            new Configuration(
            [
                new Server(Server2, "akka.tcp://raft@10.0.0.2:4053"),
                new Server(Server1, "akka.tcp://raft@10.0.0.1:4053", Suffrage.Nonvoter),
            ]),
            settings.InitialConfiguration);
    }

    internal static RaftSettings Read(string hocon) =>
        RaftSettings.Create(ConfigurationFactory.ParseString(hocon).WithFallback("raft.server-id = n1"));
}
