namespace Raft.Messages;

/// <summary>The kinds of effects: timers and outbox messages. The values are part of the log and snapshot formats.</summary>
[Flags]
internal enum EffectKinds : byte
{
    None = 0,
    Timers = 1,
    Outbox = 2,
    All = Timers | Outbox,
}

/// <summary>A message or a timer, with the error of its last attempt; the error is null if none has failed.</summary>
internal sealed record EffectSample(string Name, string? LastError);

/// <summary>A replica's timers and outbox, as health checks and metrics see them.</summary>
internal sealed record EffectStatus
{
    /// <summary>The number of undelivered messages, including parked ones.</summary>
    public int Messages { get; init; }

    /// <summary>The size of the messages of the type that has the most, as <c>raft.outbox.max-bytes</c> counts it.</summary>
    public long FullestBytes { get; init; }

    /// <summary>Whether a type has used up its share of the memory for the process's outboxes.</summary>
    public bool IsShortOfMemory { get; init; }

    public EffectSample? OldestMessage { get; init; }

    /// <summary>When that message began to wait, on the monotonic clock.</summary>
    public TimeSpan OldestSince { get; init; }

    public int ParkedMessages { get; init; }

    public EffectSample? ParkedMessage { get; init; }

    /// <summary>The number of timers, including those that fail or are parked.</summary>
    public int Timers { get; init; }

    public int FailingTimers { get; init; }

    public int ParkedTimers { get; init; }

    /// <summary>A timer that is parked or fails.</summary>
    public EffectSample? FailedTimer { get; init; }

    /// <summary>The kinds of effects that are paused in the replicated state.</summary>
    public EffectKinds Paused { get; init; }

    /// <summary>Whether that pause began with the restore of another group's backup, or a forced recovery.</summary>
    public bool IsCopy { get; init; }

    public TimeSpan AgeAt(TimeSpan now) => OldestMessage is null ? TimeSpan.Zero : now - OldestSince;
}
