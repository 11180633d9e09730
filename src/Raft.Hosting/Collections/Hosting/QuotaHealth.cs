using Raft.Actors.Node;
using Raft.Actors.Serialization;
using Raft.Collections.KeyValue;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Collections.Hosting;

/// <summary>
/// Warns when this server's replica of a key-value store approaches its quota. It uses only local stale reads, which need no
/// quorum and do not wake a quiescent group. A replica that does not respond is reported by the readiness check or, for a
/// partition, by the replication check.
/// </summary>
/// <param name="system">The server's actor system.</param>
/// <param name="group">The group's name.</param>
internal sealed class QuotaHealth(ActorSystem system, string group)
{
    private const int WarningPercent = 75;

    /// <summary>Checks an unpartitioned group. Returns a description of the problem, or null.</summary>
    public async Task<string?> FindProblemAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        Describe(await ReadAsync(group, KeyValueQuery.Usage().Encode(), timeout, cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Checks the hash slots of those dictionaries of a partitioned group that have a replica on this server. Returns a
    /// description of each problem, or null.
    /// </summary>
    public async Task<string?> FindSlotProblemsAsync(
        ServerId server, IEnumerable<string> dictionaries, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var result = await ReadAsync(group, PartitionJson.Write(new ReadMap(Known: -1)), timeout / 2, cancellationToken)
            .ConfigureAwait(false);
        if (PartitionJson.TryRead<MapResult>(result)?.Map is not { Owners.IsEmpty: false } map)
        {
            return null;
        }

        var query = RaftSerialization.CodecOf(system).Encode(KeyValueQuery.Usage().Encode());
        var problems = await Task.WhenAll(dictionaries.Select(CheckAsync)).ConfigureAwait(false);
        return string.Join("; ", problems.OfType<string>()) is { Length: > 0 } all ? all : null;

        async Task<string?> CheckAsync(string dictionary)
        {
            var slot = Slots.Of(dictionary);
            if (map.Find(map.Owners[slot]) is not { } owner || !owner.Replicas.Contains(server.Value))
            {
                return null;
            }

            var usage = await ReadAsync(
                Partition.GroupOf(group, owner.Id), SlotEnvelope.WrapQuery(slot, query), timeout / 2, cancellationToken)
                .ConfigureAwait(false);
            return Describe(SlotEnvelope.ResultOf(usage)) is { } problem ? $"dictionary '{dictionary}': {problem}" : null;
        }
    }

    private static string? Describe(object? result) =>
        SlotEnvelope.BytesOf(result) is { } bytes && KeyValueQueryResult.Decode(bytes) is KeyValueQueryResult.Usage usage
        && 100 * (Int128)usage.UsedBytes / usage.QuotaBytes is var percent && percent >= WarningPercent
            ? $"{usage.UsedBytes} bytes of the quota of {usage.QuotaBytes} are in use ({percent}%); remove keys, or raise the "
                + "quota ('raftctl quota --set' or SetQuotaAsync) if every server has the memory"
            : null;

    /// <summary>Returns the result of a query to a local replica, or null if the replica does not serve it in time.</summary>
    private async Task<object?> ReadAsync(string replica, byte[] query, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            var response = await system.ActorSelection($"/user/{RaftSupervisor.NameOf(replica)}")
                .Ask<object>(new Read(query, ReadConsistency.Stale), timeout, cancellationToken).ConfigureAwait(false);
            return (response as ReadResult)?.Result;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
