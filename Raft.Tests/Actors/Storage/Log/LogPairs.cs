using CsCheck;
using Raft.Actors.Storage.Log;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Storage.Log;

/// <summary>
/// Generates pairs of logs that crashes and elections could produce. They satisfy the Log Matching property (figure 3.2).
/// </summary>
internal static class LogPairs
{
    /// <summary>
    /// Histories with one step per term: which of three servers was the leader, how many entries it appended, which followers
    /// it replicated to, and how many trailing entries they missed.
    /// </summary>
    public static readonly Gen<List<(int Leader, int Appended, int Reached, int Missing)>> Histories =
        Gen.Select(Gen.Int[0, 2], Gen.Int[0, 5], Gen.Int[0, 3], Gen.Int[0, 5]).List[1, 25];

    /// <summary>
    /// Replays a history. Any server may become the leader of a new term, because Log Matching holds without the election
    /// restriction.
    /// </summary>
    public static (RaftLog Leader, RaftLog Follower) Build(List<(int Leader, int Appended, int Reached, int Missing)> history)
    {
        RaftLog[] logs = [new(), new(), new()];
        for (var i = 0; i < history.Count; i++)
        {
            var (leader, appended, reached, missing) = history[i];
            logs[leader].Append(Entries(logs[leader].LastIndex + 1, Times(appended, i + 1)));
            for (var other = 0; other < 3; other++)
            {
                if (other != leader && (reached & (1 << (other < leader ? other : other - 1))) != 0)
                {
                    Copy(logs[leader].View, logs[other], Math.Max(0, logs[leader].LastIndex - missing));
                }
            }
        }

        return (logs[0], logs[1]);
    }

    /// <summary>Returns the distinct terms in a log.</summary>
    public static IEnumerable<long> Distinct(this RaftLog log) => TermsOf(log.View).Distinct();

    /// <summary>
    /// Reference implementation of AppendEntries: makes the logs equal up to an index, and truncates only at a conflict.
    /// </summary>
    private static void Copy(LogView from, RaftLog to, long upTo)
    {
        for (var index = 1L; index <= upTo; index++)
        {
            if (to.TermAt(index) == from.TermAt(index))
            {
                continue;
            }

            if (index <= to.LastIndex)
            {
                to.TruncateFrom(index);
            }

            to.Append(from[index]);
        }
    }
}
