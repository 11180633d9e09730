using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Node.Consensus.State;

/// <summary>
/// The configurations in the log. The latest one takes effect as soon as it is appended, committed or not (dissertation 4.1).
/// If its entry is truncated, the previous one takes effect again.
/// </summary>
internal sealed class ConfigurationHistory
{
    private readonly List<(long Index, Configuration Configuration)> _appended = [];
    private long _commitIndex;

    /// <summary>The configuration in effect.</summary>
    public Configuration Latest => _appended.Count == 0 ? Configuration.Empty : _appended[^1].Configuration;

    /// <summary>The log index of the latest configuration; 0 if there is none.</summary>
    public long LatestIndex => _appended.Count == 0 ? 0 : _appended[^1].Index;

    /// <summary>
    /// The highest level of any entry that was appended or replayed. A truncated entry counts, because it stays in the journal,
    /// where a release without that level cannot read it.
    /// </summary>
    public int HighestStoredLevel { get; private set; } = GroupLevel.First;

    /// <summary>Whether the latest configuration is known to be committed.</summary>
    public bool IsLatestCommitted => LatestIndex <= _commitIndex;

    /// <summary>
    /// Returns whether a server with this journal may start an election. It must be a voter in the latest configuration, or
    /// in the previous one while the latest is uncommitted: it may be the only server with that entry, and is needed until
    /// others have it (dissertation 4.2.2).
    /// </summary>
    public bool MayCampaign(ServerId server, JournalIdentity journal) =>
        Latest.IsVoter(server, journal)
        || (!IsLatestCommitted && _appended.Count > 1 && _appended[^2].Configuration.IsVoter(server, journal));

    /// <summary>Records an appended entry if it is a configuration.</summary>
    /// <returns>Whether the entry is a configuration.</returns>
    public bool Append(LogEntry entry)
    {
        if (entry.Kind != EntryKind.Configuration)
        {
            return false;
        }

        _appended.Add((entry.Index, ConfigurationCodec.Decode(entry.Data)));
        HighestStoredLevel = Math.Max(HighestStoredLevel, Latest.Level);
        return true;
    }

    /// <summary>Removes the configurations at or after an index when the log is truncated.</summary>
    /// <returns>Whether the latest configuration changed.</returns>
    public bool TruncateFrom(long index) => _appended.RemoveAll(appended => appended.Index >= index) > 0;

    /// <summary>
    /// Returns the configuration in effect at a log index, and the index of its entry. Returns an empty configuration and 0
    /// if that configuration has been discarded.
    /// </summary>
    public (long Index, Configuration Configuration) At(long index)
    {
        var at = _appended.FindLastIndex(appended => appended.Index <= index);
        return at < 0 ? (0, Configuration.Empty) : _appended[at];
    }

    /// <summary>Returns the index of the first configuration that is not supported, or null if there is none.</summary>
    public long? FindFirstUnsupported(Func<Configuration, bool> isSupported)
    {
        var first = _appended.FindIndex(appended => !isSupported(appended.Configuration));
        return first < 0 ? null : _appended[first].Index;
    }

    /// <summary>
    /// Installs the configuration of a snapshot. Later configurations are kept unless the whole log was discarded.
    /// </summary>
    public void Install(long snapshotIndex, long index, Configuration configuration, bool discardsLog)
    {
        _appended.RemoveAll(appended => discardsLog || appended.Index <= snapshotIndex);
        _commitIndex = Math.Max(_commitIndex, snapshotIndex);
        if (index > 0)
        {
            _appended.Insert(0, (index, configuration));
        }
    }

    /// <summary>
    /// Discards the configurations that precede the one in effect at the applied index. Discarding up to the commit index
    /// would lose the configuration that a snapshot at the applied index needs.
    /// </summary>
    public void CompactTo(long index)
    {
        while (_appended.Count > 1 && _appended[1].Index <= index)
        {
            _appended.RemoveAt(0);
        }
    }

    /// <summary>Advances the commit index.</summary>
    /// <returns>The newly committed configurations, in log order.</returns>
    public IReadOnlyList<(long Index, Configuration Configuration)> Commit(long index)
    {
        if (IsLatestCommitted)
        {
            _commitIndex = Math.Max(_commitIndex, index);
            return [];
        }

        (long Index, Configuration Configuration)[] committed =
            [.. _appended.Where(appended => appended.Index > _commitIndex && appended.Index <= index)];
        _commitIndex = Math.Max(_commitIndex, index);
        return committed;
    }
}
