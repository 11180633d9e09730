using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Outbox;

/// <summary>A message that the state machine actor passes to its <see cref="OutboxRelay"/>.</summary>
internal abstract record RelayMessage : INoSerializationVerificationNeeded, IDeadLetterSuppression;

/// <summary>The node's response to a batch of outcomes, or the end of the wait for one.</summary>
internal sealed record OutcomesProposed(long Batch, bool IsApplied) : RelayMessage;

/// <summary>
/// Writes the outcomes of attempts to the log, and keeps each until the applied rows show it. They outlast the leadership, so a
/// late success counts if this server leads again.
/// </summary>
internal sealed class OutcomeLog(ReplicaContext replica, ServedOutbox outbox, SharedMemory memory)
{
    private const int MaxRemovalsPerCommand = 256;
    private const int MaxRecordsPerCommand = 16;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly OutcomesProposed TimedOut = new(0, IsApplied: false);

    private readonly Dictionary<OutboxId, (DeliveryAttempt Attempt, EffectChange Change)> _pending = [];
    private long _batches;

    public bool IsEmpty => _pending.Count == 0;

    public bool IsPending(OutboxId id) => _pending.ContainsKey(id);

    public bool IsDelivered(OutboxId id) => _pending.GetValueOrDefault(id).Change?.Action == EffectAction.Remove;

    public void AddDelivery(DeliveryAttempt attempt) => Add(attempt, EffectAction.Remove);

    public void AddRecord(DeliveryAttempt attempt, AttemptRecord record)
    {
        if (memory.Free < 0)
        {
            record = record.Abbreviate();
        }

        var version = Math.Max(attempt.Record.Version, outbox.Find(attempt.Id)?.Record.Version ?? 0);
        attempt.Record = record with { Version = version + 1 };
        Add(attempt, EffectAction.Record);
    }

    /// <summary>
    /// Forgets the outcomes that are applied or obsolete, and returns the attempts of the records among them.
    /// </summary>
    public List<DeliveryAttempt> TakeSettled()
    {
        var settled = new List<DeliveryAttempt>();
        foreach (var (id, (attempt, change)) in _pending)
        {
            var isRecord = change.Action == EffectAction.Record;
            if (outbox.Find(id) is { Record: var applied }
                && !(isRecord && (applied.IsParked || applied.Version >= change.Record.Version)))
            {
                continue;
            }

            _pending.Remove(id);
            attempt.Bulkhead.Unconfirmed--;
            if (isRecord)
            {
                settled.Add(attempt);
            }
        }

        return settled;
    }

    /// <summary>Proposes the outcomes. One batch is in flight at a time; after a refusal, its timeout allows the next.</summary>
    public void Propose()
    {
        if (IsEmpty || replica.Timers.IsTimerActive(TimedOut))
        {
            return;
        }

        var commands =
            from pending in _pending
            group pending.Value.Change by pending.Value.Change.Action into alike
            from changes in alike.Chunk(alike.Key == EffectAction.Remove ? MaxRemovalsPerCommand : MaxRecordsPerCommand)
            select new Apply(EffectChangeFormat.WriteChanges(changes));
        var batch = ++_batches;
        var replyTo = new WrappingRef(replica.Self, "outbox", response => new OutcomesProposed(batch, response is Applied));
        CommandDue.SendAll(replica.Node, [.. commands], replyTo);
        replica.Timers.StartSingleTimer(TimedOut, TimedOut, RetryInterval);
    }

    public void OnProposed(OutcomesProposed proposed)
    {
        if (proposed.IsApplied && proposed.Batch == _batches)
        {
            replica.Timers.Cancel(TimedOut);
        }
    }

    private void Add(DeliveryAttempt attempt, EffectAction action)
    {
        if (IsDelivered(attempt.Id))
        {
            return;
        }

        if (_pending.TryGetValue(attempt.Id, out var earlier))
        {
            earlier.Attempt.Bulkhead.Unconfirmed--;
        }

        var change = new EffectChange(MessageRows.MessageKey(attempt.Id), action) { Record = attempt.Record };
        _pending[attempt.Id] = (attempt, change);
        attempt.Bulkhead.Unconfirmed++;
    }
}
