namespace Raft.Locks.StateMachine;

/// <summary>Rebuilds the coordinator's state from the blocks of a snapshot.</summary>
/// <param name="complete">Receives the state after the last block.</param>
internal sealed class CoordinationRestore(Action<CoordinationState> complete) : IStateMachineRestore
{
    private CoordinationState _state = CoordinationState.Empty;

    /// <inheritdoc />
    public void Add(ReadOnlyMemory<byte> block)
    {
        var saved = SnapshotJson.Read(block.Span);
        _state = new CoordinationState(
            Math.Max(_state.Now, saved.Now),
            Math.Max(_state.LogTime, saved.LogTime),
            Math.Max(_state.LastToken, saved.LastToken),
            _state.Owners.AddRange(saved.Owners.Select(static owner => KeyValuePair.Create(
                owner.Name,
                Owner.Create(owner.ExpiresAt - owner.TimeToLive, owner.TimeToLive, owner.BegunAt, owner.Address) with
                {
                    LastTicket = owner.LastTicket,
                    HasReceivedToken = owner.HasReceivedToken,
                    RememberedUntil = owner.RememberedUntil,
                    IsRevoked = owner.IsRevoked,
                }))),
            _state.Resources.AddRange(saved.Resources.Select(static resource => KeyValuePair.Create(
                resource.Name,
                new Resource(resource.Permits, [.. resource.Holders], [.. resource.Waiters])
                {
                    Absent = [.. resource.Absent ?? []],
                }))),
            _state.Counters.AddRange(saved.Counters.Select(static counter => KeyValuePair.Create(counter.Name, counter.Value))));
    }

    /// <inheritdoc />
    public void Check()
    {
        var owners = _state.Owners.ToBuilder();
        foreach (var (name, resource) in _state.Resources)
        {
            foreach (var (owner, _) in resource.Holders.Select(static holder => holder.Claim).Concat(resource.Waiters))
            {
                owners[owner] = owners[owner] with { Resources = owners[owner].Resources.Add(name) };
            }
        }

        _state = _state with { Owners = owners.ToImmutable() };
    }

    /// <inheritdoc />
    public void Complete()
    {
        Check();
        complete(_state);
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // An incomplete state holds only managed memory, so there is nothing to release.
    }
}
