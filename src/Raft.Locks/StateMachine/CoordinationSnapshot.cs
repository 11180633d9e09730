using Raft.Actors.Protocol.Stored;

namespace Raft.Locks.StateMachine;

/// <summary>
/// Serializes the coordinator's state in blocks of up to <see cref="NamesPerBlock"/> owners, resources or counters.
/// </summary>
internal sealed class CoordinationSnapshot(CoordinationState state) : ICanonicalSnapshot
{
    private const int NamesPerBlock = 256;

    /// <summary>
    /// The snapshot format and its version. Raise the version with any change to <see cref="SavedBlock"/> or
    /// <see cref="NamesPerBlock"/>.
    /// </summary>
    public string Format => $"coordination/{StoredFormats.Locks.WrittenAt(NeededLevel)}";

    private int NeededLevel =>
        state.Resources.Values.All(static resource => resource.Absent.IsEmpty) ? GroupLevel.First : GroupLevel.AbsentWaiters;

    /// <inheritdoc />
    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        yield return SnapshotJson.Write(new SavedBlock { Now = state.Now, LogTime = state.LogTime, LastToken = state.LastToken });
        foreach (var owners in state.Owners.Chunk(NamesPerBlock))
        {
            yield return SnapshotJson.Write(new SavedBlock
            {
                Owners = [.. owners.Select(static owner => new SavedOwner(
                    owner.Key,
                    owner.Value.ExpiresAt,
                    owner.Value.TimeToLive,
                    owner.Value.BegunAt,
                    owner.Value.LastTicket,
                    owner.Value.Address,
                    owner.Value.HasReceivedToken,
                    owner.Value.RememberedUntil,
                    owner.Value.IsRevoked))],
            });
        }

        foreach (var resources in state.Resources.Chunk(NamesPerBlock))
        {
            yield return SnapshotJson.Write(new SavedBlock
            {
                Resources = [.. resources.Select(static resource => new SavedResource(
                    resource.Key, resource.Value.Permits, resource.Value.Holders, resource.Value.Waiters)
                {
                    Absent = resource.Value is { Absent.IsEmpty: false } some ? [.. some.Waiters.Intersect(some.Absent)] : null,
                })],
            });
        }

        foreach (var counters in state.Counters.Chunk(NamesPerBlock))
        {
            yield return SnapshotJson.Write(new SavedBlock
            {
                Counters = [.. counters.Select(static counter => new SavedCounter(counter.Key, counter.Value))],
            });
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // The state holds only managed memory, so there is nothing to release.
    }
}
