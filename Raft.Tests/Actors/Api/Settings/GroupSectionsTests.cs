using Akka.Configuration;

namespace Raft.Tests.Actors.Api.Settings;

/// <summary>Tests per-group sections in one configuration: inheritance of settings, and error messages.</summary>
public sealed class GroupSectionsTests
{
    private const string TwoGroups = """
        raft {
          server-id = n1
          group = locks
          heartbeat-timeout = 2s
          election-timeout = 3s
          storage.directory = "/all"
          groups {
            ledger { storage.directory = "/safe", journal.stall-timeout = 1s }
            locks { heartbeat-timeout = 700ms, server-id = n7 }
          }
        }
        """;

    [Fact]
    public void Group_section_overrides_the_common_settings_and_inherits_the_others()
    {
        var config = ConfigurationFactory.ParseString(TwoGroups);
        var (ledger, locks) = (RaftSettings.Create(config, "ledger"), RaftSettings.Create(config, "locks"));

        Assert.Equal(("ledger", "n1", 2.0, 3.0, 1.0), Summarize(ledger));
        Assert.Equal(("locks", "n7", 0.7, 3.0, 3.0), Summarize(locks));
        Assert.Equal(["locks", "ledger"], RaftSettings.GroupsOf(config));
        Assert.Equal("locks", RaftSettings.Create(config).Group);
    }

    [Fact]
    public void Later_configuration_overrides_individual_settings_of_a_group()
    {
        var config = ConfigurationFactory.ParseString("raft.groups.ledger.heartbeat-timeout = 1s")
            .WithFallback(ConfigurationFactory.ParseString(TwoGroups)).WithFallback(RaftSettings.DefaultConfig());
        Assert.Equal(("ledger", "n1", 1.0, 3.0, 1.0), Summarize(RaftSettings.Create(config, "ledger")));
        Assert.Equal(("locks", "n7", 0.7, 3.0, 3.0), Summarize(RaftSettings.Create(config, "locks")));
    }

    [Fact]
    public void Without_group_sections_every_group_uses_the_common_settings()
    {
        var config = ConfigurationFactory.ParseString("raft { server-id = n1, group = counter, heartbeat-timeout = 500ms }");
        Assert.Equal(["counter"], RaftSettings.GroupsOf(config));
        Assert.Equal("counter", RaftSettings.Create(config).Group);
        Assert.Equal(("other", "n1", 0.5, 1.0, 3.0), Summarize(RaftSettings.Create(config, "other")));
    }

    [Fact]
    public void Group_name_may_contain_dots()
    {
        var config = ConfigurationFactory.ParseString("""
            raft { server-id = n1, groups { "eu.ledger" { heartbeat-timeout = 800ms } } }
            """);
        Assert.Equal(0.8, RaftSettings.Create(config, "eu.ledger").HeartbeatTimeout.TotalSeconds);
    }

    [Theory]
    [InlineData(
        "raft.groups.ledger.heartbeat-timeout = 1ms", "ledger", "raft.groups.ledger.heartbeat-timeout = '1 ms': must be")]
    [InlineData("raft.groups.ledger.election-timeout = soon", "ledger", "raft.groups.ledger.election-timeout = 'soon'")]
    [InlineData(
        "raft { snapshots.retain = 0, groups.ledger {} }", "ledger", "raft.snapshots.retain = '0': must be above zero (group")]
    [InlineData("raft.groups { ledger {} \n locks {} }", "ledgr", "raft.groups: there is no group 'ledgr', only ledger, locks")]
    [InlineData(
        "raft.groups { ledger {} \n locks {} }", null, "raft.group = 'default': is not listed in raft.groups (ledger, locks)")]
    [InlineData("raft.groups.ledger = 5", "ledger", "raft.groups.ledger = '5': must be a section")]
    [InlineData("raft.groups = ledger", "ledger", "raft.groups = 'ledger': must be a section")]
    [InlineData("raft.groups { \"a b\" {} }", "ledger", "raft.groups = 'a b': is not a valid group name")]
    public void Invalid_setting_is_reported_with_its_path_and_value(string hocon, string? group, string message)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback("raft.server-id = n1");
        var error = Assert.Throws<RaftConfigurationException>(
            () => group is null ? RaftSettings.Create(config) : RaftSettings.Create(config, group));
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "raft.groups.ledger.hartbeat-timeout = 1s",
        "raft.groups.ledger.hartbeat-timeout", "raft.groups.ledger.heartbeat-timeout")]
    [InlineData("raft.groups.ledger.types = []", "raft.groups.ledger.types", "raft.types")]
    [InlineData("raft.groups.ledger.group = other", "raft.groups.ledger.group", "raft.group")]
    [InlineData(
        "raft.groups.ledger.servers = [ { id = n1, adress = a } ]",
        "raft.groups.ledger.servers[0].adress", "raft.groups.ledger.servers[0].address")]
    public void Misspelled_key_in_a_group_section_is_reported_with_the_closest_match(string hocon, string key, string nearest)
    {
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(RaftSettings.DefaultConfig());
        Assert.Equal(new UnknownKey(key, nearest), Assert.Single(ConfigurationKeys.FindUnknown(config)));
    }

    private static (string Group, string Server, double Heartbeat, double Election, double Stall) Summarize(
        RaftSettings settings) => (
        settings.Group,
        settings.ServerId.Value,
        settings.HeartbeatTimeout.TotalSeconds,
        settings.ElectionTimeout.TotalSeconds,
        settings.Journal.StallTimeout.TotalSeconds);
}
