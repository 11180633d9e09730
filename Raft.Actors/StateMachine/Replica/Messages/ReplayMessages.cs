namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>The hash that the state had after an entry, which a replay of the log must reproduce.</summary>
internal sealed record RecordedHash(long Index, long Term, StateHash Hash)
{
    /// <summary>The journal of the server that stored the hash; none for a hash from the log.</summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>Whether clients have seen this state's results, so that no other replica's hash overrules it.</summary>
    public bool IsAcknowledged { get; init; }

    /// <summary>Whether only other replicas had this state, which may run a build with another format.</summary>
    public bool IsOfOthers { get; init; }

    /// <summary>This server's own hash, which counts instead of the others' if the build has another format.</summary>
    public RecordedHash? Overruled { get; init; }
}

/// <summary>From the node, at a graceful stop: store the hash of a state in memory, or commit a state on disk.</summary>
internal sealed record RecordStop(JournalIdentity Journal, bool IsAcknowledged, TimeSpan DueAt)
{
    public GroupIdentity Group { get; init; }

    /// <summary>Whether the stop has the time and the space to save a copy of the state too.</summary>
    public bool SavesCopy { get; init; }
}

/// <summary>The response to <see cref="RecordStop"/>.</summary>
/// <param name="NeedsSnapshot">Whether no hash was stored, so that only a snapshot protects the state from a new build.</param>
internal sealed record StopRecorded(bool NeedsSnapshot);

/// <summary>The cause of a <see cref="StateMachineFault"/> for which the build is to blame, and no single entry.</summary>
internal sealed class ReplayMismatchException(RecordedHash expected, StateHash actual) : Exception(
    $"its replay of the log differs from what was acknowledged: after entry {expected.Index}, the state's hash is {actual} "
    + $"instead of {expected.Hash}. The state machine has changed without a new version, or is not deterministic");

/// <summary>The cause of a <see cref="StateMachineFault"/> after a replay by a build that hashes its state differently.</summary>
internal sealed class ReplayFormatException(RecordedHash expected, string obstacle) : Exception(
    $"its replay of the log cannot be checked: this build's snapshot lacks the Format in which entry {expected.Index} was "
    + $"hashed, and {obstacle}");

/// <summary>The cause of a <see cref="StateMachineFault"/> after a replay that may or may not be right.</summary>
internal sealed class ReplayUncheckedException(RecordedHash expected, Exception failure) : Exception(
    $"its replay of the log could not be checked: it failed to hash its state after entry {expected.Index}: {failure.Message}",
    failure);
