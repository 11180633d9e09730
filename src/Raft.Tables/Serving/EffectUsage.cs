using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>Adds up the timers and messages of all slots, for the outbox's limit, health checks and metrics.</summary>
internal sealed class EffectUsage(ReplicaContext replica, SharedMemory memory)
{
    // A type may take this multiple of the memory that is still free, so some always remains for the other types.
    private const int FairShareFactor = 4;

    private readonly Dictionary<string, OutboxUsage> _byType = new(StringComparer.Ordinal);
    private (OutboxId? Id, TimeSpan Since) _oldest;
    private long _memoryBytes;

    /// <summary>The messages of each type that has reached <c>raft.outbox.max-bytes</c>, or its share of the memory.</summary>
    public ImmutableDictionary<string, OutboxFull> FullTypes { get; private set; } = [];

    /// <summary>The size up to which an outbox handler's commands may send such a type nevertheless.</summary>
    public long MaxBytesForHandlers => memory.Used / 2 < memory.Limit ? 2 * replica.Settings.Outbox.MaxBytes : 0;

    public void SetMemoryUsed(long bytes)
    {
        memory.Add(bytes - _memoryBytes);
        _memoryBytes = bytes;
    }

    /// <summary>Compares the messages with the free memory, which other groups change while this one applies nothing.</summary>
    public void UpdateFullTypes() => FullTypes = FindFullTypes();

    public EffectStatus Measure(IEnumerable<TransactionTarget> targets)
    {
        var status = new EffectStatus();
        var timers = 0;
        (QueuedMessage Message, int Slot)? oldest = null;
        _byType.Clear();
        foreach (var (machine, slot, _) in targets)
        {
            timers += machine.Rows.Timers.Count;
            status = AddProblems(status, machine.Rows, slot);
            if (machine.Rows.Outbox.Oldest is not { } first)
            {
                continue;
            }

            AddUsage(machine.Rows.Outbox);
            if (oldest is not var (other, otherSlot) || (first.Id.Timestamp, slot).CompareTo((other.Id.Timestamp, otherSlot)) < 0)
            {
                oldest = (first, slot);
            }
        }

        SetMemoryUsed(_byType.Count == 0 ? 0 : _byType.Values.Sum(static usage => usage.MemoryBytes));
        UpdateFullTypes();
        status = status with { Timers = timers };
        return oldest is var (message, messageSlot) ? AddMessages(status, message, messageSlot) : status;
    }

    private static EffectStatus AddProblems(EffectStatus status, AppliedRows rows, int slot)
    {
        if (rows.Control.Paused != EffectKinds.None)
        {
            status = status with { Paused = status.Paused | rows.Control.Paused, IsCopy = status.IsCopy || rows.Control.IsCopy };
        }

        if (rows.Outbox.OldestParked is { } message)
        {
            status = status with
            {
                ParkedMessages = status.ParkedMessages + rows.Outbox.ParkedCount,
                ParkedMessage = status.ParkedMessage ?? new EffectSample(message.FormatId(slot), message.Record.LastError),
            };
        }

        if (rows.Timers.FirstFailed is { } timer)
        {
            status = status with
            {
                FailingTimers = status.FailingTimers + rows.Timers.FailingCount,
                ParkedTimers = status.ParkedTimers + rows.Timers.ParkedCount,
                FailedTimer = status.FailedTimer ?? new EffectSample(timer.Name, timer.Record.LastError),
            };
        }

        return status;
    }

    private void AddUsage(OutboxTable outbox)
    {
        foreach (var (type, usage) in outbox.UsageByType)
        {
            _byType[type] = usage.Add(_byType.GetValueOrDefault(type));
        }
    }

    private ImmutableDictionary<string, OutboxFull> FindFullTypes()
    {
        var full = ImmutableDictionary<string, OutboxFull>.Empty;
        foreach (var (type, usage) in _byType)
        {
            if (usage.Bytes >= replica.Settings.Outbox.MaxBytes || IsShortOfMemory(usage))
            {
                full = full.Add(type, new OutboxFull(usage.Count, usage.Bytes));
            }
        }

        return full;
    }

    private bool IsShortOfMemory(OutboxUsage usage) => usage.MemoryBytes / FairShareFactor >= memory.Free;

    private EffectStatus AddMessages(EffectStatus status, QueuedMessage oldest, int slot)
    {
        if (_oldest.Id != oldest.Id)
        {
            // The timestamp covers the time before a restart. It may be ahead of this clock, so the age is at least zero.
            var age = Math.Max(0, replica.Clock.Now.ToUnixTimeMilliseconds() - oldest.Id.Timestamp);
            _oldest = (oldest.Id, replica.Clock.HighResMonotonicClock - TimeSpan.FromMilliseconds(age));
        }

        return status with
        {
            Messages = _byType.Values.Sum(static usage => usage.Count),
            FullestBytes = _byType.Values.Max(static usage => usage.Bytes),
            IsShortOfMemory = _byType.Values.Any(IsShortOfMemory),
            OldestMessage = new EffectSample(oldest.FormatId(slot), oldest.Record.LastError),
            OldestSince = _oldest.Since,
        };
    }
}
