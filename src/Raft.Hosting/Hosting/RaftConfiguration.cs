using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Actors.Settings;

namespace Raft.Hosting;

/// <summary>Settings from appsettings.json, environment variables and .NET's other sources (docs/settings.md).</summary>
public static class RaftConfiguration
{
    /// <summary>The section that <c>AddRaftGroup</c> reads.</summary>
    public const string SectionName = "Raft";

    /// <summary>
    /// Gives a section as HOCON, for <c>WithRaft</c>, <c>AddRaftServer</c> and <c>AddHocon</c>. Each setting of reference.conf is
    /// a key: <c>raft.snapshots.threshold-entries</c> is <c>Snapshots:ThresholdEntries</c>.
    /// </summary>
    /// <param name="section">The section, such as <c>builder.Configuration.GetSection("Raft")</c>.</param>
    /// <param name="systemName">The name of the servers' actor systems, for addresses that are only host and port.</param>
    /// <exception cref="RaftConfigurationException">
    /// A key is no setting, or its value has the wrong form; the message names its path. The server checks ranges at its start.
    /// </exception>
    public static Config Read(IConfigurationSection section, string systemName = OwnSystemServer.DefaultName)
    {
        ArgumentNullException.ThrowIfNull(section);
        ArgumentException.ThrowIfNullOrEmpty(systemName);
        var reader = new SectionReader(section, systemName, groups: null);
        RaftSettings.Check(
            !reader.IsClientOnly, $"{section.Path}:ClientOnly", true, "only AddRaftGroup takes it; use WithRaftClient here");
        return reader.Read();
    }
}
