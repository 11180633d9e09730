namespace Raft.Actors.Protocol;

/// <summary>
/// An event that a node writes to its journal. The journal is the node's only source of truth
/// (docs/internals/storage.md, Durability).
/// </summary>
internal interface IJournalEvent;

/// <summary>Records a new term or a vote: Raft's persistent state apart from the log (figure 2).</summary>
/// <param name="Term">The node's current term.</param>
/// <param name="VotedFor">The candidate that the node voted for in that term; none if it has not voted.</param>
internal sealed record HardStateChanged(long Term, ServerId VotedFor) : IJournalEvent;

/// <summary>
/// Records the identities of the journal and its group. It is the first event of every journal, and is written again
/// when the server learns its group's identity.
/// </summary>
/// <param name="Journal">The journal's identity, which never changes.</param>
/// <param name="Group">The group's identity; none until it is known, and constant afterwards.</param>
internal sealed record JournalIdentified(JournalIdentity Journal, GroupIdentity Group) : IJournalEvent;

/// <summary>Records that an empty server has learned of a server with its group's data, so that the group exists.</summary>
/// <param name="Server">The server with the data.</param>
internal sealed record SurvivorSeen(ServerId Server) : IJournalEvent;

/// <summary>
/// Records appended entries. They replace any entries from the first one's index onward, so truncating a conflicting suffix
/// needs no event of its own.
/// </summary>
/// <param name="Entries">One or more entries with consecutive indexes.</param>
internal sealed record EntriesAppended(ImmutableArray<LogEntry> Entries) : IJournalEvent
{
    /// <summary>The index of the first entry, from which the log is replaced.</summary>
    public long FirstIndex => Entries[0].Index;

    /// <summary>The index of the last entry, which is the log's last index after this event.</summary>
    public long LastIndex => Entries[^1].Index;
}

/// <summary>
/// A journal event that records a violation of Raft's safety guarantees. The server does not participate in its group until
/// an operator readmits it.
/// </summary>
/// <param name="CommitIndex">The server's commit index when it detected the violation.</param>
/// <param name="Reason">A description of the violation.</param>
internal sealed record SafetyBroken(long CommitIndex, string Reason) : IJournalEvent;

/// <summary>
/// Records that an operator has readmitted the server after a safety violation, even if its group has lost entries that the
/// server knew to be committed.
/// </summary>
internal sealed record SafetyRestored : IJournalEvent;
