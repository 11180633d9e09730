using Raft.Actors.Servers.Maintenance;

namespace Raft.Partitions.Model;

/// <summary>A survivor's journal, and the end of its log, when it was chosen for a recovery.</summary>
internal sealed record ChosenReplica(ulong Journal, long Term, long Index)
{
    public static ChosenReplica Of(RaftStatus status) =>
        new(status.Journal.Value, status.LastLogTerm, Math.Min(status.DurableIndex, status.LastLogIndex));

    /// <summary>Returns false for another journal, and for an older copy of this one.</summary>
    public bool Matches(JournalReport found) =>
        found.Journal.Value == Journal && (found.LastTerm, found.LastIndex).CompareTo((Term, Index)) >= 0;

    public override string ToString() => $"journal {new JournalIdentity(Journal)} up to entry {Index} of term {Term}";
}
