using Raft.Messages;
using Raft.Partitions;

namespace Raft.AspNetCore.Gateway;

/// <summary>Consecutive slots that one Raft group owns, so that one query reads all of them.</summary>
/// <param name="First">The first slot.</param>
/// <param name="Last">The last slot, inclusive.</param>
/// <param name="ReadAsync">Sends a query to their owner.</param>
internal sealed record OwnedSlots(int First, int Last, Func<byte[], CancellationToken, Task<ReadResult>> ReadAsync);

/// <summary>Reaches the data of a group by slot, whether or not the group is partitioned.</summary>
internal interface IDataClient
{
    int SlotCount { get; }

    /// <summary>Returns the client for a slot's commands. It follows the slot when that moves.</summary>
    RaftClient ClientOf(int slot);

    /// <summary>Returns all slots in ascending order, divided by their current owners.</summary>
    /// <exception cref="RaftRequestException">The owners are unknown.</exception>
    Task<IReadOnlyList<OwnedSlots>> GetOwnersAsync(CancellationToken cancellationToken);
}

/// <summary>Presents a group without partitions as the owner of a single slot.</summary>
internal sealed class SingleDataClient(RaftClient client) : IDataClient
{
    public int SlotCount => 1;

    public RaftClient ClientOf(int slot) => client;

    public Task<IReadOnlyList<OwnedSlots>> GetOwnersAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<OwnedSlots>>([new OwnedSlots(First: 0, Last: 0, ReadAsync)]);

    private Task<ReadResult> ReadAsync(byte[] query, CancellationToken cancellationToken) =>
        client.ReadAsync(query, cancellationToken: cancellationToken);
}

/// <summary>Finds the owners of a partitioned group's slots in its map.</summary>
internal sealed class PartitionedDataClient(string group, PartitionClient client) : IDataClient
{
    public int SlotCount => Slots.Count;

    public RaftClient ClientOf(int slot) => client.ForSlot(slot);

    public async Task<IReadOnlyList<OwnedSlots>> GetOwnersAsync(CancellationToken cancellationToken)
    {
        var map = await client.GetMapAsync(cancellationToken);
        if (map.Owners.IsEmpty)
        {
            throw new RaftRequestException(new Unavailable($"group '{group}' has no partitions yet; see 'raftctl partition'"));
        }

        var owners = new List<OwnedSlots>();
        for (var first = 0; first < SlotCount; first = owners[^1].Last + 1)
        {
            var partition = map.Owners[first];
            var count = map.Owners.Skip(first).TakeWhile(owner => owner == partition).Count();
            owners.Add(new OwnedSlots(first, first + count - 1, (query, token) => ReadAsync(map, partition, query, token)));
        }

        return owners;
    }

    private async Task<ReadResult> ReadAsync(PartitionMap map, int partition, byte[] query, CancellationToken cancellationToken)
    {
        using var connection = client.Connect(map, partition);
        return await connection.Client.ReadAsync(query, cancellationToken: cancellationToken);
    }
}
