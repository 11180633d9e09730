namespace Raft.Coordination.State;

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
}
