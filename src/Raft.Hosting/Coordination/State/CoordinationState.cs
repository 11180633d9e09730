namespace Raft.Coordination.State;

/// <summary>All that a coordinator knows at one moment. It never changes, so that a snapshot can be written while commands go
/// on.</summary>
/// <param name="Now">Its time, in milliseconds.</param>
/// <param name="LogTime">The group's time when it was that.</param>
/// <param name="LastToken">The token of the last grant.</param>
/// <param name="Owners">The living owners.</param>
/// <param name="Resources">The held resources.</param>
/// <param name="Counters">The counters that are not 0.</param>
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
