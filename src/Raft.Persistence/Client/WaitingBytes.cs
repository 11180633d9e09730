namespace Raft.Persistence.Client;

/// <summary>
/// Counts the bytes that are queued for each group; used by a single actor. An unavailable partition may use up all of
/// <c>max-waiting-bytes</c>, so every other partition is still guaranteed its share of it. The total is therefore at most
/// twice the setting.
/// </summary>
internal sealed class WaitingBytes(EntityGroups groups)
{
    private readonly long[] _byGroup = new long[groups.All.Length];
    private long _all;

    /// <summary>Adds bytes to the count of the group at an index; a negative value subtracts.</summary>
    public void Add(int place, long bytes) => (_byGroup[place], _all) = (_byGroup[place] + bytes, _all + bytes);

    public long Of(int place) => _byGroup[place];

    /// <summary>Whether the limit for a group would be exceeded after adding the given bytes.</summary>
    public bool IsOver(int place, long more = 0) =>
        _all + more > groups.Settings.MaxWaitingBytes
        && _byGroup[place] + more > groups.Settings.MaxWaitingBytes / _byGroup.Length;
}
