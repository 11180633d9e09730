using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>A commit of a state on disk.</summary>
/// <param name="Bookmark">The library's part.</param>
/// <param name="Content">The state machine's part, which never changes.</param>
internal sealed record StateCommit(ReadOnlyMemory<byte> Bookmark, object Content);

/// <summary>The files of a state on disk. A crash takes them back to any commit since the last sync.</summary>
internal sealed class SimulatedState(SeededRandom random)
{
    // The synced commit and all later ones. Null stands for a new state.
    private readonly List<StateCommit?> _commits = [null];
    private bool _isDeleted;

    /// <summary>The commit that a power failure leaves for certain.</summary>
    public StateCommit? Synced => _commits[0];

    /// <summary>The last commit, for a state machine that opens the state.</summary>
    public StateCommit? Open()
    {
        if (_isDeleted)
        {
            _isDeleted = false;
            _commits.Clear();
            _commits.Add(null);
        }

        return _commits[^1];
    }

    public void Commit(StateCommit commit) => _commits.Add(commit);

    public void Sync() => _commits.RemoveRange(0, _commits.Count - 1);

    /// <summary>Somebody deletes the files. A state machine that has them open notices nothing.</summary>
    public void Delete() => _isDeleted = true;

    /// <summary>The commits that survive are not synced for that: perhaps only the process has died.</summary>
    public void OnCrash(bool losesAll)
    {
        var left = losesAll ? 1 : random.Pick(1, _commits.Count, 1 + random.Next(_commits.Count));
        _commits.RemoveRange(left, _commits.Count - left);
    }
}
