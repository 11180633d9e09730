using System.Collections.Immutable;
using Raft.Actors.Protocol;
using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>The metadata of an entry in a stored log.</summary>
/// <param name="Index">The entry's log index.</param>
/// <param name="Term">The term of the leader that appended the entry.</param>
/// <param name="Kind">The kind of entry.</param>
/// <param name="DataBytes">The length of the entry's data, in bytes.</param>
/// <param name="ExtensionBytes">The length of the entry's extensions, in bytes.</param>
/// <param name="Timestamp">
/// The time at which the leader appended the entry, in milliseconds since the Unix epoch; 0 if it has no timestamp.
/// </param>
/// <param name="SequenceNr">The sequence number of the journal event that contains the entry.</param>
internal readonly record struct StoredEntry(
    long Index, long Term, EntryKind Kind, int DataBytes, int ExtensionBytes, long Timestamp, long SequenceNr)
{
    /// <summary>
    /// The command or transaction, if the reader has asked for its text; <see langword="null"/> for raw bytes and for
    /// other kinds of entry.
    /// </summary>
    public string? Command { get; init; }
}

/// <summary>A configuration in a stored log.</summary>
/// <param name="Index">The index of the configuration's log entry.</param>
/// <param name="Configuration">The configuration.</param>
internal sealed record StoredConfiguration(long Index, Configuration Configuration);

/// <summary>
/// Damage or an inconsistency in a journal. A node that finds such a problem does not participate in its group.
/// </summary>
/// <param name="SequenceNr">The sequence number of the affected event; 0 if the problem affects the whole journal.</param>
/// <param name="Description">A description of the problem.</param>
internal sealed record JournalProblem(long SequenceNr, string Description);

/// <summary>
/// The readable content of a stopped server's journal and the problems found in it, as returned by
/// <see cref="StoppedServer.Read"/>.
/// </summary>
internal sealed record JournalReport
{
    /// <summary>The sequence number of the first stored event; 0 if the journal is empty.</summary>
    public required long FirstSequenceNr { get; init; }

    /// <summary>The sequence number of the last stored event; 0 if the journal is empty.</summary>
    public required long LastSequenceNr { get; init; }

    /// <summary>The number of stored events.</summary>
    public required long Events { get; init; }

    /// <summary>The total size of the stored events, in bytes.</summary>
    public required long Bytes { get; init; }

    /// <summary>The server's current term.</summary>
    public required long Term { get; init; }

    /// <summary>The candidate that the server voted for in its current term; none if it has not voted.</summary>
    public required ServerId VotedFor { get; init; }

    /// <summary>The journal's identity; none if no event records it.</summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>The identity of the journal's group; none if the server has not learned it.</summary>
    public GroupIdentity Group { get; init; }

    /// <summary>The log entries in index order. Damaged rows may leave gaps.</summary>
    public required ImmutableArray<StoredEntry> Entries { get; init; }

    /// <summary>The configurations in index order. The last one is in effect.</summary>
    public required ImmutableArray<StoredConfiguration> Configurations { get; init; }

    /// <summary>The completed snapshots, newest first. They cover the entries that were compacted from the log.</summary>
    public ImmutableArray<StoredSnapshot> Snapshots { get; init; } = [];

    /// <summary>
    /// The safety violation that keeps the server out of its group until an operator readmits it; <see langword="null"/> if
    /// there is none.
    /// </summary>
    public SafetyBroken? BrokenSafety { get; init; }

    /// <summary>The problems found, in journal order.</summary>
    public required ImmutableArray<JournalProblem> Problems { get; init; }

    /// <summary>
    /// The reasons, other than damage, why a server would refuse to start from this journal, for example because it is a
    /// copy.
    /// </summary>
    public ImmutableArray<string> Refusals { get; init; } = [];

    /// <summary>Whether the server has never participated in a group.</summary>
    public bool IsEmpty => Term == 0 && LastIndex == 0 && Problems.IsEmpty;

    /// <summary>
    /// The index of the last entry, or of the newest snapshot if there are no entries; 0 if there is neither.
    /// </summary>
    public long LastIndex
    {
        get
        {
            if (!Entries.IsEmpty)
            {
                return Entries[^1].Index;
            }

            if (Snapshots.IsEmpty)
            {
                return 0;
            }

            return Snapshots[0].Index;
        }
    }

    /// <summary>
    /// The term of the last entry, or of the newest snapshot if there are no entries; 0 if there is neither.
    /// </summary>
    public long LastTerm
    {
        get
        {
            if (!Entries.IsEmpty)
            {
                return Entries[^1].Term;
            }

            if (Snapshots.IsEmpty)
            {
                return 0;
            }

            return Snapshots[0].Content.Term;
        }
    }

    /// <summary>The latest configuration, committed or not; <see langword="null"/> if there is none.</summary>
    public StoredConfiguration? Configuration => Configurations.IsEmpty ? null : Configurations[^1];
}
