using System.Collections.Frozen;

namespace Raft.Actors.Transport.Classic.Filtering;

/// <summary>The message types and actor paths that Akka.Cluster members use to communicate.</summary>
internal static class ClusterTraffic
{
    /// <summary>
    /// The allowed manifests. Leave and Down are excluded because a member receives them only from its own process, and
    /// router pools because they can wrap payloads of any serializer.
    /// </summary>
    private static readonly FrozenSet<string> Manifests = new[]
    {
        "Akka.Cluster.InternalClusterAction+Join, Akka.Cluster",
        "Akka.Cluster.InternalClusterAction+Welcome, Akka.Cluster",
        "Akka.Cluster.InternalClusterAction+InitJoin, Akka.Cluster",
        "Akka.Cluster.InternalClusterAction+InitJoinAck, Akka.Cluster",
        "Akka.Cluster.InternalClusterAction+InitJoinNack, Akka.Cluster",
        "Akka.Cluster.InternalClusterAction+ExitingConfirmed, Akka.Cluster",
        "Akka.Cluster.ClusterHeartbeatSender+Heartbeat, Akka.Cluster",
        "Akka.Cluster.ClusterHeartbeatSender+HeartbeatRsp, Akka.Cluster",
        "HB",
        "HBR",
        "Akka.Cluster.GossipStatus, Akka.Cluster",
        "Akka.Cluster.GossipEnvelope, Akka.Cluster",
    }.ToFrozenSet(StringComparer.Ordinal);

    private static readonly FrozenSet<string> Paths =
        new[] { "/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver" }.ToFrozenSet(StringComparer.Ordinal);

    /// <summary>Returns whether cluster members send messages with this manifest.</summary>
    /// <param name="manifest">The manifest, at most <see cref="PayloadRules.MaxManifestBytes"/> bytes long.</param>
    public static bool IsClusterManifest(ReadOnlySpan<byte> manifest)
    {
        Span<char> name = stackalloc char[PayloadRules.MaxManifestBytes];
        for (var i = 0; i < manifest.Length; i++)
        {
            name[i] = (char)manifest[i];
        }

        return Manifests.GetAlternateLookup<ReadOnlySpan<char>>().Contains(name[..manifest.Length]);
    }

    /// <summary>Returns whether cluster members send messages to this actor path.</summary>
    public static bool IsClusterPath(ReadOnlySpan<char> path) => Paths.GetAlternateLookup<ReadOnlySpan<char>>().Contains(path);
}
