using Microsoft.Extensions.Configuration;
using Raft.Actors.Settings;
using Raft.Actors.Storage;
using Raft.Hosting;

namespace Raft.Tests.Hosting;

/// <summary>Options are the settings that their comments name, also if they come from appsettings.json.</summary>
public sealed class RaftOptionsTests
{
    [Fact]
    public void Each_option_is_the_setting_that_it_names()
    {
        var section = new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ServerId"] = "n2",
            ["Servers:n1"] = "akka.tcp://raft@10.0.0.1:4053",
            ["Servers:n2"] = "akka.tcp://raft@10.0.0.2:4053",
            ["HeartbeatTimeout"] = "00:00:00.4",
            ["ElectionTimeout"] = "00:00:00.5",
            ["LeaderLeaseTimeout"] = "00:00:00.2",
            ["Directory"] = @"C:\data ""raft""",
            ["Journal"] = "Segments",
            ["Hocon"] = "max-observers = 7, heartbeat-timeout = 9s",
        }).Build();
        var config = section.Get<RaftOptions>()!.ToConfig("eu.ledger");

        var settings = RaftSettings.Create(config, "eu.ledger");
        Assert.Equal("n2", settings.ServerId.Value);
        Assert.Equal(["n1", "n2"], settings.InitialConfiguration.Servers.Select(static server => server.Id.Value));
        Assert.Equal(
            [400, 500, 200],
            new[] { settings.HeartbeatTimeout, settings.ElectionTimeout, settings.LeaderLeaseTimeout }
                .Select(static time => time.TotalMilliseconds));
        Assert.Equal(7, settings.MaxObservers);
        var storage = RaftStorageSettings.Create(config.WithFallback("raft.group = eu.ledger"));
        Assert.Equal((@"C:\data ""raft""", JournalKind.Segments), (storage.Directory, storage.Journal));
    }
}
