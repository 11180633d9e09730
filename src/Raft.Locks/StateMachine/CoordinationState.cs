namespace Raft.Locks.StateMachine;

/// <summary>
/// The complete state of a coordinator. It is immutable, so a snapshot can be written while further commands are applied.
/// </summary>
/// <param name="Now">The coordinator's clock, in milliseconds.</param>
/// <param name="LogTime">The group's log time that corresponds to that clock value.</param>
/// <param name="LastToken">The fencing token of the last grant.</param>
/// <param name="Owners">The registered owners.</param>
/// <param name="Resources">The held resources.</param>
/// <param name="Counters">The nonzero counters.</param>
internal sealed record CoordinationState(
    long Now,
    long LogTime,
    long LastToken,
    ImmutableSortedDictionary<string, Owner> Owners,
    ImmutableSortedDictionary<string, Resource> Resources,
    ImmutableSortedDictionary<string, long> Counters)
{
    public static CoordinationState Empty { get; } = new(
        0,
        0,
        0,
        ImmutableSortedDictionary.Create<string, Owner>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, Resource>(StringComparer.Ordinal),
        ImmutableSortedDictionary.Create<string, long>(StringComparer.Ordinal));

    /// <summary>
    /// Revokes all owners after a rewind, because each may have acquired or released locks that this state does not show. A
    /// holder may have renewed a moment ago, so its grants stay for one more time to live. Waiters must queue again.
    /// </summary>
    public CoordinationState RevokeOwners()
    {
        var owners = Owners.ToBuilder();
        foreach (var (name, owner) in Owners)
        {
            var awaited = owner.Resources.Where(
                resource => Resources[resource].Holders.All(holder => holder.Claim.Owner != name));
            owners[name] = owner.Renew(Now) with { IsRevoked = true, Resources = owner.Resources.Except(awaited) };
        }

        var resources = Resources.Clear().ToBuilder();
        foreach (var (name, resource) in Resources.Where(static pair => !pair.Value.Holders.IsEmpty))
        {
            resources[name] = resource with { Waiters = [], Absent = [] };
        }

        return this with { Owners = owners.ToImmutable(), Resources = resources.ToImmutable() };
    }
}
