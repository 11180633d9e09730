using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>One committed version of a durable state machine's files.</summary>
/// <param name="Bookmark">
/// The library's opaque metadata that is stored with the commit, which records the log position that the state reflects.
/// </param>
/// <param name="Content">The state machine's data, which is immutable.</param>
internal sealed record StateCommit(ReadOnlyMemory<byte> Bookmark, object Content);

/// <summary>
/// The simulated files of a durable state machine. A crash rolls them back to any commit since the last sync.
/// </summary>
internal sealed class SimulatedState(SeededRandom random)
{
    // The last synced commit and all later ones. Null represents an empty state.
    private readonly List<StateCommit?> _commits = [null];
    private bool _isDeleted;

    /// <summary>The last commit that is guaranteed to survive a power failure.</summary>
    public StateCommit? Synced => _commits[0];

    /// <summary>The last commit; null if there is none.</summary>
    public StateCommit? Last => _commits[^1];

    /// <summary>Whether the directory has files. Opening creates them, even without a commit.</summary>
    public bool HasFiles { get; private set; }

    /// <summary>Opens the state and returns its last commit.</summary>
    public StateCommit? Open()
    {
        if (_isDeleted)
        {
            _isDeleted = false;
            _commits.Clear();
            _commits.Add(null);
        }

        HasFiles = true;
        return _commits[^1];
    }

    public void Commit(StateCommit commit) => _commits.Add(commit);

    public void Sync() => _commits.RemoveRange(0, _commits.Count - 1);

    /// <summary>Simulates external deletion of the files. A state machine that has them open is unaffected.</summary>
    public void Delete()
    {
        _isDeleted = true;
        HasFiles = false;
    }

    /// <summary>Replaces the files of a stopped server with a copy of their data that lacks the bookmark.</summary>
    public void LoseBookmark()
    {
        var last = _commits[^1];
        _commits.Clear();
        _commits.Add(last is null ? null : last with { Bookmark = default });
    }

    /// <summary>
    /// Handles a crash by discarding a random suffix of the unsynced commits. The surviving commits remain unsynced, because
    /// the crash may have killed only the process and not the machine.
    /// </summary>
    public void OnCrash(bool losesAll)
    {
        var survivors = losesAll ? 1 : random.Pick(1, _commits.Count, 1 + random.Next(_commits.Count));
        _commits.RemoveRange(survivors, _commits.Count - survivors);
    }
}
