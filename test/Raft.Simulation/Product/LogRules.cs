using Raft.Actors.Node;
using Raft.TestKit.Journal;

namespace Raft.Simulation.Product;

/// <summary>
/// Raft's invariants (figure 3.2 of the dissertation) for one group. A forced recovery may abandon committed entries, so the
/// record of committed entries starts again with each.
/// </summary>
internal sealed class LogRules
{
    private readonly Dictionary<long, ServerId> _leaders = [];
    private readonly Dictionary<(long Index, long Term), EntryIdentity> _entries = [];
    private readonly Dictionary<long, List<Commit>> _commitsByRecovery = [];
    private readonly Dictionary<Replica, (RaftNode? Node, NodeObservation State)> _lastObservations = [];

    public int Elections => _leaders.Count;

    /// <summary>Checks a node after it has handled a message.</summary>
    public string? FindViolation(Replica replica, in NodeObservation now)
    {
        var node = replica.Server.Incarnation!.Node;
        var last = _lastObservations.GetValueOrDefault(replica);
        _lastObservations[replica] = (node, now);
        if (last.Node != node)
        {
            return CheckLeader(replica, now);
        }

        var before = last.State;
        if (now.Term < before.Term || now.CommitIndex < before.CommitIndex)
        {
            return $"a node went back; from term {before.Term} and commit index {before.CommitIndex}";
        }

        if (now.Term == before.Term && !before.VotedFor.IsNone && now.VotedFor != before.VotedFor)
        {
            return $"a server voted twice in one term; for {before.VotedFor} and {now.VotedFor}";
        }

        return CheckLeader(replica, now) ?? CheckCommit(before, now);
    }

    private static bool Contradicts(in NodeObservation node, long index, long term) =>
        index >= node.Log.BaseIndex && node.Log.TermAt(index) != term;

    private List<Commit> CommitsOf(long term)
    {
        var recoveries = term >> TermLimits.ElectionBits;
        _commitsByRecovery.TryAdd(recoveries, []);
        return _commitsByRecovery[recoveries];
    }

    private string? CheckLeader(Replica replica, in NodeObservation now)
    {
        if (now.Role != RaftRole.Leader)
        {
            return null;
        }

        if (!_leaders.TryAdd(now.Term, replica.Id))
        {
            return _leaders[now.Term] == replica.Id ? null : "two leaders in one term";
        }

        var term = now.Term;
        return CommitsOf(term).FindLast(commit => commit.Term < term) is { } last && Contradicts(now, last.Index, last.Term)
            ? $"leader completeness; {last.Index}/{last.Term} was committed before"
            : null;
    }

    private string? CheckCommit(in NodeObservation before, in NodeObservation now)
    {
        if (now.CommitIndex == before.CommitIndex)
        {
            return null;
        }

        for (var index = Math.Max(before.CommitIndex, now.Log.BaseIndex) + 1; index <= now.CommitIndex; index++)
        {
            if (now.Log.SlotAt(index).Entry is { } entry && !Matches(entry))
            {
                return $"log matching; two entries {index}/{entry.Term} differ";
            }
        }

        // By log matching, one entry stands for all before it.
        var commitIndex = now.CommitIndex;
        var commits = CommitsOf(now.Term);
        if (commits.FindLast(commit => commit.Index <= commitIndex) is { } known && Contradicts(now, known.Index, known.Term))
        {
            return $"state machine safety; {known.Index}/{known.Term} was committed before";
        }

        if (before.Role != RaftRole.Leader || before.Term != now.Term || commitIndex <= commits.LastOrDefault()?.Index)
        {
            return null;
        }

        commits.Add(new Commit(commitIndex, now.Term));
        return Contradicts(now, commitIndex, now.Term) ? $"a leader committed an entry of another term; {commitIndex}" : null;
    }

    private bool Matches(LogEntry entry)
    {
        var identity = EntryIdentity.Of(entry);
        _entries.TryAdd((entry.Index, entry.Term), identity);
        return _entries[(entry.Index, entry.Term)] == identity;
    }

    /// <summary>An entry with which a leader has advanced its commit index. It is always of that leader's term.</summary>
    private sealed record Commit(long Index, long Term);
}
