using System.Text;
using Raft.Actors.Transport.Classic.Filtering;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

public sealed class ClusterTrafficTests
{
    [Theory]
    [InlineData("HB", true)]
    [InlineData("Akka.Cluster.GossipStatus, Akka.Cluster", true)]
    [InlineData("akka.cluster.GossipStatus, Akka.Cluster", false)]
    [InlineData("Akka.Cluster.ClusterUserAction+Down, Akka.Cluster", false)]
    [InlineData("", false)]
    public void Only_listed_manifests_count_as_cluster_traffic(string manifest, bool isSent) =>
        Assert.Equal(isSent, ClusterTraffic.IsClusterManifest(Encoding.UTF8.GetBytes(manifest)));

    [Fact]
    public void Lookup_of_a_maximum_length_manifest_does_not_throw() =>
        Assert.False(ClusterTraffic.IsClusterManifest(new byte[PayloadRules.MaxManifestBytes]));

    [Theory]
    [InlineData("/system/cluster/core/daemon", true)]
    [InlineData("/system/cluster/heartbeatReceiver", true)]
    [InlineData("/system/cluster/core", false)]
    [InlineData("/system/cluster/core/daemon/x", false)]
    public void Only_listed_actor_paths_receive_cluster_traffic(string path, bool isClusterActor) =>
        Assert.Equal(isClusterActor, ClusterTraffic.IsClusterPath(path));
}
