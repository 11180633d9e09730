using Raft.Partitions.Client;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>The inputs of a server's three actors, so that the same ones run in production and in the simulation.</summary>
/// <param name="Self">The server's id.</param>
/// <param name="Address">Its address.</param>
/// <param name="Partitions">How many partitions the state begins with.</param>
/// <param name="Settings">The settings.</param>
/// <param name="Groups">The way to the groups.</param>
/// <param name="Replicas">This server's replicas.</param>
/// <param name="PieceBytes">The size of a piece of moving slots. In JSON it grows by a third, and must fit a command.</param>
internal sealed record ServerEnvironment(
    string Self, string Address, int Partitions, PartitionSettings Settings, GroupAccess Groups, IReplicas Replicas,
    int PieceBytes)
{
    /// <inheritdoc cref="PartitionMap.IsFixed"/>
    public bool IsFixed { get; init; }
}

/// <summary>The replicas of one server. Calls may wait for the disk, and are repeated after an exception.</summary>
internal interface IReplicas
{
    /// <summary>Throws if the disk has a replica of another map.</summary>
    void RequireOwn(PartitionMap map);

    /// <summary>Starts a replica with what its disk has, unless it runs.</summary>
    /// <param name="map">The map that asks for it.</param>
    /// <param name="partition">The partition.</param>
    /// <param name="founders">The group's first configuration; empty if the group has begun.</param>
    void Start(PartitionMap map, int partition, Configuration founders);

    /// <summary>Stops a replica if it runs, and deletes its data if there is any.</summary>
    void Discard(PartitionMap map, int partition);
}
