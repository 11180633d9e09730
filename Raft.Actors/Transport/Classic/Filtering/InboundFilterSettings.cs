using System.Collections.Frozen;
using System.Globalization;
using Akka.Configuration;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>The <c>raft.inbound-filter</c> settings.</summary>
internal sealed record InboundFilterSettings
{
    /// <summary>Whether the inbound filter is enabled.</summary>
    public bool Enabled { get; init; } = true;

    /// <summary>The IDs of additional serializers whose messages are all allowed.</summary>
    public FrozenSet<int> Serializers { get; init; } = [];

    /// <summary>Whether all messages for actors other than Raft's are allowed.</summary>
    public bool ApplicationMessages { get; init; }

    /// <summary>Whether a transport adapter, such as Akka.Remote's throttler, sits between the filter and Akka.Remote.</summary>
    public bool HasAdapters { get; init; }

    /// <summary>Whether system messages are allowed, which remote death watch requires.</summary>
    public bool AllowsSystemMessages => Serializers.Contains(AkkaSerializers.SystemMessages);

    /// <summary>Whether the system is an Akka.Cluster member, and must therefore accept cluster messages.</summary>
    public bool InCluster { get; init; }

    /// <summary>Reads an actor system's settings.</summary>
    /// <exception cref="RaftConfigurationException">A setting is malformed; the message names it.</exception>
    public static InboundFilterSettings Create(ActorSystem system) => Create(system.Settings.Config, system.Settings.HasCluster);

    /// <summary>Reads the settings from a configuration.</summary>
    /// <exception cref="RaftConfigurationException">A setting is malformed; the message names it.</exception>
    public static InboundFilterSettings Create(Config config, bool inCluster)
    {
        var section = config.WithFallback(RaftSettings.DefaultConfig()).GetConfig("raft.inbound-filter");
        return new InboundFilterSettings
        {
            Enabled = section.GetBoolean("enabled", true),
            Serializers = section.GetStringList("serializers", []).Select(ParseSerializerId).ToFrozenSet(),
            ApplicationMessages = section.GetBoolean("application-messages"),
            HasAdapters = config.GetStringList("akka.remote.dot-netty.tcp.applied-adapters", []).Count > 0,
            InCluster = inCluster,
        };
    }

    private static int ParseSerializerId(string text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new RaftConfigurationException(
                $"raft.inbound-filter.serializers: '{text}' is not a number; list serializers by their Identifier, as in [ "
                    + "17, 4711 ]");
}
