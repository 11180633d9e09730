using Raft.Actors.Servers.Maintenance;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>
/// The dependencies of <see cref="ReplicaManagerActor"/>, <see cref="PlannerActor"/> and <see cref="MoverActor"/>, injected
/// so that the same actors run in production and in the simulation.
/// </summary>
/// <param name="Self">The server's ID.</param>
/// <param name="Address">The server's address.</param>
/// <param name="Partitions">The initial number of partitions.</param>
/// <param name="Settings">The placement settings.</param>
/// <param name="Groups">Provides access to the partition map's group and the partitions.</param>
/// <param name="Replicas">This server's replicas.</param>
/// <param name="ChunkBytes">The chunk size for moving slots. A chunk and its header must fit in a command.</param>
internal sealed record ServerEnvironment(
    string Self, string Address, int Partitions, PartitionSettings Settings, GroupAccess Groups, IReplicas Replicas,
    int ChunkBytes)
{
    /// <inheritdoc cref="PartitionMap.IsFixed"/>
    public bool IsFixed { get; init; }

    /// <summary>The size of a partition's log at which it refuses commands.</summary>
    public required long MaxLogBytes { get; init; }

    /// <summary>The repairs that work on this server's files.</summary>
    public required IReplicaRepairs Repairs { get; init; }
}

/// <summary>The partition replicas of one server. Calls may block on disk I/O, and are retried after an exception.</summary>
internal interface IReplicas
{
    /// <summary>The IDs of the partitions whose replicas are running.</summary>
    ImmutableArray<int> Started { get; }

    /// <summary>Throws if the disk holds a replica that belongs to a different partition map.</summary>
    void VerifyOwnership(PartitionMap map);

    /// <summary>Starts a replica from its data on disk, unless it is already running, and passes the map on to it.</summary>
    /// <param name="map">The map that assigns the replica to this server.</param>
    /// <param name="partition">The partition's ID.</param>
    /// <param name="initialConfiguration">The bootstrap configuration; empty if the group is already bootstrapped.</param>
    void Start(PartitionMap map, int partition, Configuration initialConfiguration);

    /// <summary>Stops a replica if it is running, and keeps its data.</summary>
    void Stop(int partition);

    /// <summary>Stops a replica if it is running, and deletes its data, if any.</summary>
    void Discard(PartitionMap map, int partition);
}

/// <summary>The repairs of one server's replicas. Calls may block on disk I/O, and are retried after an exception.</summary>
internal interface IReplicaRepairs
{
    /// <summary>Returns the replicas on the disk that belong to another map than the given one, or null.</summary>
    FoundReplicas? FindOrphans(PartitionMap map);

    /// <summary>
    /// Stops the replica of a partition that <see cref="Partition.IsRecovering"/>, and makes it the only member. Does nothing if
    /// this process has done so already, because the partition may have gained members since the map was read.
    /// </summary>
    void Recover(PartitionMap map, Partition partition);

    /// <summary>Plans the journal events that make a stopped replica the only member of its partition.</summary>
    static RecoveryPlan PlanRecovery(ServerId server, JournalReport journal, PartitionMap map, Partition partition)
    {
        if (partition.Chosen is { } chosen && !chosen.Matches(journal))
        {
            var found = new ChosenReplica(journal.Journal.Value, journal.LastTerm, journal.LastIndex);
            throw new RecoveryRefusedException(
                $"it was chosen with {chosen}, but now has {found}, so writes could be lost. Put the chosen disk back, or "
                + $"accept what a server has now with 'raftctl partition recover {partition.Id} --from SERVER'");
        }

        var self = new Server(server, map.FindServer(server.Value)!.Address);
        var plan = RecoveryPlan.Create(server, journal, new Configuration([self]));
        if (map.IsRebuilding)
        {
            // The replica may have missed that slots have left it, and so may a client. Only the rebuild will find out.
            return plan with { Commands = [PartitionJson.Write<PartitionCommand>(new ClosePartition())] };
        }

        // The commands are part of the same write, so that the replica never serves slots that the map has given away.
        PartitionCommand[] commands = partition.UnfinishedMove is { IsCommitted: { } isCommitted } move
            ? [new ConcludeMove(move.Id, isCommitted), OpenPartition.Of(map, partition)]
            : [OpenPartition.Of(map, partition)];
        return plan with { Commands = [.. commands.Select(PartitionJson.Write)] };
    }
}
