using Raft.Actors.Settings;

namespace Raft.Actors.Membership.Discovery;

/// <summary>The extension point through which the package Raft.Cluster reports the members of an Akka.Cluster.</summary>
public interface ICluster
{
    /// <summary>Whether an actor system is a member of a cluster, or will be.</summary>
    bool Has(ActorSystem system);

    /// <summary>Returns an actor system's current view of its cluster.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="role">The role of the members; empty: all members.</param>
    ClusterView Look(ActorSystem system, string role);

    /// <summary>Downs a member.</summary>
    /// <param name="system">The actor system that says so.</param>
    /// <param name="address">The member's address.</param>
    void Down(ActorSystem system, string address);

    /// <summary>The cluster of an actor system, for a setting that needs it.</summary>
    /// <exception cref="RaftConfigurationException">The package is missing, or the system has no cluster.</exception>
    internal static ICluster Require(ActorSystem system, string setting, string value)
    {
        var cluster = OptionalPackage.Require<ICluster>("Raft.Cluster", "AkkaCluster", $"{setting} = '{value}'");
        RaftSettings.Check(cluster.Has(system), setting, value, "needs akka.actor.provider = cluster");
        return cluster;
    }
}
