namespace Raft.Persistence.Client;

/// <summary>
/// The bytes that wait for the groups, for one actor. A partition that is away may take all of <c>max-waiting-bytes</c>, so each
/// other one still has its share of it. That makes at most twice the setting.
/// </summary>
internal sealed class WaitingBytes(EntityGroups groups)
{
    private readonly long[] _byGroup = new long[groups.All.Length];
    private long _all;

    /// <summary>Counts bytes for the group at a place; negative ones have left.</summary>
    public void Add(int place, long bytes) => (_byGroup[place], _all) = (_byGroup[place] + bytes, _all + bytes);

    public long Of(int place) => _byGroup[place];

    /// <summary>Whether too much would wait for a group, with so many bytes more.</summary>
    public bool IsOver(int place, long more = 0) =>
        _all + more > groups.Settings.MaxWaitingBytes
        && _byGroup[place] + more > groups.Settings.MaxWaitingBytes / _byGroup.Length;
}
