using Akka.Event;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services.Archive;

/// <summary>From this process's archiver to its server. The response is <see cref="AppliedEntries"/>, or a failure.</summary>
/// <param name="RetainAfter">The entries after this index should not be compacted yet; null to leave that as it is.</param>
internal sealed record ReadAppliedEntries(long? RetainAfter) : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    /// <summary>The index after which entries are wanted; null for none.</summary>
    public long? After { get; init; }

    /// <summary>The maximum size of those entries, in bytes. It does not apply to the first.</summary>
    public int MaxBytes { get; init; }

    /// <summary>
    /// Receives one <see cref="Akka.Done"/> when the archiver should not wait for its interval; null to leave that as it is.
    /// </summary>
    public IActorRef? Subscriber { get; init; }
}

/// <summary>The applied part of a server's log.</summary>
/// <param name="Group">The group's identity.</param>
/// <param name="Term">The server's term.</param>
/// <param name="LastApplied">The index of the last applied entry.</param>
internal sealed record AppliedEntries(GroupIdentity Group, long Term, long LastApplied)
    : IDeadLetterSuppression, INoSerializationVerificationNeeded
{
    /// <summary>The last entry that is compacted.</summary>
    public (long Index, long Term) Compacted { get; init; }

    /// <summary>The <see cref="Command.LogTime"/> of the last applied entry.</summary>
    public long LogTime { get; init; }

    /// <summary>The leader's current <see cref="LogEntry.ClockOffset"/>; null on other servers.</summary>
    public long? ClockOffset { get; init; }

    /// <summary>Identifies the code that runs the commands; 0 for a typed state machine, whose log has only rows.</summary>
    public uint Build { get; init; }

    /// <summary>The number of <see cref="WakeArchiver"/> requests that the node has received.</summary>
    public long WakeRequests { get; init; }

    /// <summary>The one with the highest <see cref="WakeArchiver.BaseAfter"/> among them.</summary>
    public WakeArchiver BaseRequest { get; init; } = new();

    /// <summary>Whether the server leads, and has applied everything that earlier leaders have committed.</summary>
    public bool IsLeader { get; init; }

    /// <summary>Whether the server has led the term of <see cref="LastAcknowledged"/>. It may have stepped down since.</summary>
    public bool IsLastLeader { get; init; }

    /// <summary>
    /// The highest index that this server may have acknowledged. It can exceed <see cref="LastApplied"/>, because the state
    /// machine responds to its clients before it reports to the node.
    /// </summary>
    public long LastAcknowledged { get; init; }

    /// <summary>Whether the server has left its group, because its files are gone.</summary>
    public bool HasLostFiles { get; init; }

    /// <summary>For how long another leader may have acknowledged writes that this one does not know of.</summary>
    public TimeSpan Staleness { get; init; }

    /// <summary>The address of the leader, if that is another server; otherwise null.</summary>
    public string? LeaderAddress { get; init; }

    /// <inheritdoc cref="Configuration.IsWaiting"/>
    public bool IsWaiting { get; init; }

    /// <summary>Whether only an operator may open a group that waits.</summary>
    public bool NeedsInit { get; init; }

    /// <summary>The term of the entry at <see cref="ReadAppliedEntries.After"/>; null if the log does not know it.</summary>
    public long? PreviousTerm { get; init; }

    /// <summary>The applied entries after that index. They are missing if they are compacted or unreadable.</summary>
    public ImmutableArray<LogEntry> Entries { get; init; } = [];

    /// <summary>The committed skips that the log still has.</summary>
    public ImmutableArray<SkippedEntry> Skips { get; init; } = [];
}
