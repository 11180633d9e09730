using Akka.Configuration;
using Raft.Actors;
using Raft.Actors.Settings;
using Raft.Persistence.Client;

namespace Raft.Tests.Settings;

public sealed class RenamedSettingsTests
{
    [Theory]
    [InlineData("raft.rest-after = 0s", "raft.rest-after", "raft.quiesce-after")]
    [InlineData("raft.intake-mailbox { mailbox-type = x }", "raft.intake-mailbox", "raft.node-mailbox")]
    [InlineData("raft.groups.a.intake.max-command-bytes = 1MiB", "raft.groups.a.intake", "raft.groups.a.admission")]
    public async Task Old_setting_name_is_rejected_and_the_error_gives_the_new_name(string hocon, string old, string current)
    {
        var system = ActorSystem.Create("renamed", ConfigurationFactory.ParseString(hocon));
        try
        {
            var error = Assert.Throws<RaftConfigurationException>(() => RaftExtension.Get(system));

            Assert.Equal($"{old} was renamed in version 0.2; use {current}", error.Message);
        }
        finally
        {
            await system.Terminate();
        }
    }

    [Fact]
    public void Reference_configuration_has_every_new_setting_name_and_no_old_one()
    {
        var reference = EntitySettings.Reference.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft");

        Assert.All(RenamedSettings.All, setting => Assert.True(reference.HasPath(setting.New), setting.New));
        Assert.All(RenamedSettings.All, setting => Assert.False(reference.HasPath(setting.Old), setting.Old));
    }
}
