namespace Raft.Actors.Transport.Peers;

/// <summary>The extension point through which the package Raft.AkkaCluster reports the members of an Akka.Cluster.</summary>
internal interface ICluster
{
    /// <summary>Returns whether an actor system uses Akka.Cluster, even if it has not joined a cluster yet.</summary>
    /// <param name="system">The actor system.</param>
    bool IsEnabled(ActorSystem system);

    /// <summary>Returns an actor system's current view of its cluster.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="role">The role that members must have, or an empty string for all members.</param>
    /// <returns>The members with that role and their reachability.</returns>
    ClusterView GetView(ActorSystem system, string role);

    /// <summary>Marks a cluster member as down.</summary>
    /// <param name="system">The actor system that performs the downing.</param>
    /// <param name="address">The member's Akka address.</param>
    void Down(ActorSystem system, string address);

    /// <summary>Returns the Akka.Cluster integration on behalf of a setting that requires it.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The Raft.AkkaCluster package is missing, or the actor system does not use Akka.Cluster.
    /// </exception>
    internal static ICluster Require(ActorSystem system, string setting, string value)
    {
        var cluster = OptionalPackage.Require<ICluster>("Raft.AkkaCluster", "ClusterMembership", $"{setting} = '{value}'");
        RaftSettings.Check(cluster.IsEnabled(system), setting, value, "needs akka.actor.provider = cluster");
        return cluster;
    }
}
