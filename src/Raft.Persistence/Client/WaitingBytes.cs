namespace Raft.Persistence.Client;

/// <summary>
/// Counts the bytes that are queued for each group; used by a single actor. Each partition may always queue its equal share
/// of <c>max-waiting-bytes</c>, even if an unavailable partition has used up the whole limit. The total is therefore at most
/// twice the setting.
/// </summary>
internal sealed class WaitingBytes(EntityGroups groups)
{
    private readonly long[] _byGroup = new long[groups.All.Length];
    private long _total;

    /// <summary>Adds bytes to the count of the group at an index; a negative value subtracts.</summary>
    public void Add(int groupIndex, long bytes)
    {
        _byGroup[groupIndex] = _byGroup[groupIndex] + bytes;
        _total = _total + bytes;
    }

    public long Of(int groupIndex) => _byGroup[groupIndex];

    /// <summary>Whether the limit for a group would be exceeded after adding the given bytes.</summary>
    public bool ExceedsLimit(int groupIndex, long additional = 0) =>
        _total + additional > groups.Settings.MaxWaitingBytes
        && _byGroup[groupIndex] + additional > groups.Settings.MaxWaitingBytes / _byGroup.Length;
}
