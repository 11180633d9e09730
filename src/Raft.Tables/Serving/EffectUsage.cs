using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>Measures the timers and messages, for the outbox's limit, health checks and metrics.</summary>
internal sealed class EffectUsage(ReplicaContext replica, AppliedRows rows, SharedMemory memory)
{
    // A type may take this multiple of the memory that is still free, so some always remains for the other types.
    private const int FairShareFactor = 4;

    private (OutboxId? Id, TimeSpan Since) _oldest;
    private long _memoryBytes;

    /// <summary>The messages of each type that has reached <c>raft.outbox.max-bytes</c>, or its share of the memory.</summary>
    public ImmutableDictionary<string, OutboxFull> FullTypes { get; private set; } = [];

    /// <summary>The size up to which an outbox handler's commands may send such a type nevertheless.</summary>
    public long MaxBytesForHandlers => memory.Used / 2 < memory.Limit ? 2 * replica.Settings.Outbox.MaxBytes : 0;

    private IReadOnlyDictionary<string, OutboxUsage> ByType => rows.Outbox.UsageByType;

    public void SetMemoryUsed(long bytes)
    {
        memory.Add(bytes - _memoryBytes);
        _memoryBytes = bytes;
    }

    /// <summary>Compares the messages with the free memory, which other groups change while this one applies nothing.</summary>
    public void UpdateFullTypes() => FullTypes = FindFullTypes();

    public EffectStatus Measure()
    {
        SetMemoryUsed(ByType.Count == 0 ? 0 : ByType.Values.Sum(static usage => usage.MemoryBytes));
        UpdateFullTypes();
        var status = AddProblems(new EffectStatus { Timers = rows.Timers.Count });
        return rows.Outbox.Oldest is { } oldest ? AddMessages(status, oldest) : status;
    }

    private EffectStatus AddProblems(EffectStatus status)
    {
        if (rows.Control.Paused != EffectKinds.None)
        {
            status = status with { Paused = rows.Control.Paused, IsCopy = rows.Control.IsCopy };
        }

        if (rows.Outbox.OldestParked is { } message)
        {
            status = status with
            {
                ParkedMessages = rows.Outbox.ParkedCount,
                ParkedMessage = new EffectSample(message.FormatId(), message.Record.LastError),
            };
        }

        if (rows.Timers.FirstFailed is { } timer)
        {
            status = status with
            {
                FailingTimers = rows.Timers.FailingCount,
                ParkedTimers = rows.Timers.ParkedCount,
                FailedTimer = new EffectSample(timer.Name, timer.Record.LastError),
            };
        }

        return status;
    }

    private ImmutableDictionary<string, OutboxFull> FindFullTypes()
    {
        var full = ImmutableDictionary<string, OutboxFull>.Empty;
        foreach (var (type, usage) in ByType)
        {
            if (usage.Bytes >= replica.Settings.Outbox.MaxBytes || IsShortOfMemory(usage))
            {
                full = full.Add(type, new OutboxFull(usage.Count, usage.Bytes));
            }
        }

        return full;
    }

    private bool IsShortOfMemory(OutboxUsage usage) => usage.MemoryBytes / FairShareFactor >= memory.Free;

    private EffectStatus AddMessages(EffectStatus status, QueuedMessage oldest)
    {
        if (_oldest.Id != oldest.Id)
        {
            // The timestamp covers the time before a restart. It may be ahead of this clock, so the age is at least zero.
            var age = Math.Max(0, replica.Clock.Now.ToUnixTimeMilliseconds() - oldest.Id.SentAt(oldest.Group));
            _oldest = (oldest.Id, replica.Clock.HighResMonotonicClock - TimeSpan.FromMilliseconds(age));
        }

        return status with
        {
            Messages = rows.Outbox.Count,
            FullestBytes = ByType.Values.Max(static usage => usage.Bytes),
            IsShortOfMemory = ByType.Values.Any(IsShortOfMemory),
            OldestMessage = new EffectSample(oldest.FormatId(), oldest.Record.LastError),
            OldestSince = _oldest.Since,
        };
    }
}
