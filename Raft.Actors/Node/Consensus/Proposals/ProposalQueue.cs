using Raft.Actors.Common.Telemetry;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Consensus.Proposals;

/// <summary>A client's request to append a log entry.</summary>
internal sealed record Proposal(EntryKind Kind, EncodedPayload Data, ReadOnlyMemory<byte> Extensions, IActorRef Client)
{
    /// <inheritdoc cref="PendingReply.Decoded"/>
    public object? Decoded { get; init; }

    /// <summary>The client session that the entry belongs to or operates on.</summary>
    public CommandSession? Session { get; init; }

    /// <inheritdoc cref="Apply.Timeout"/>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The lowest command version of the group at which the command is accepted.</summary>
    public int MinimumVersion { get; init; }

    /// <summary>The W3C trace parent of the request; null if it is not traced.</summary>
    public string? TraceParent { get; init; }

    /// <summary>Whether it is the state machine's own timed command, which may always use the disk reserve.</summary>
    public bool IsTimed { get; init; }

    /// <summary>Decided while the command's object is at hand; null for bytes, which wait until a disk is low.</summary>
    public DiskReserveAccess? DiskReserveAccess { get; init; }

    /// <inheritdoc cref="Apply.IsFromEffect"/>
    public bool IsFromEffect { get; init; }

    /// <inheritdoc cref="Apply.IdempotencyKey"/>
    public string? IdempotencyKey { get; init; }

    /// <summary>The last step of a restore, whose conditions are checked when it is appended; otherwise null.</summary>
    public CompleteRestore? Completion { get; init; }

    public int Size => Data.Length + Extensions.Length + LogEntry.Overhead;
}

/// <summary>
/// Tracks the leader's in-flight proposals (accepted but not yet applied) and those waiting for admission. Both are limited
/// in count and bytes, so neither a flood of commands nor a slow disk or state machine can exhaust the leader's memory.
/// </summary>
/// <remarks>
/// Capacity is shared fairly. A sender may use at most <see cref="FairShareFactor"/> times the free capacity (Choudhury and
/// Hahne, "Dynamic queue length thresholds for shared-memory packet switches", 1998): a single sender gets eight ninths,
/// several get equal shares, and some capacity always remains for a new sender.
/// <para>Waiting proposals are admitted by deficit round robin (Shreedhar and Varghese, "Efficient fair queuing using deficit
/// round robin", 1995), so senders get equal bytes whatever their command size. The sender at the head reserves the capacity
/// that it waits for, so small commands cannot starve a large one.</para>
/// </remarks>
internal sealed class ProposalQueue(AdmissionSettings settings, ServerMetrics? metrics = null)
{
    private const int FairShareFactor = 8;
    private const int BytesPerTurn = 16 * 1024;

    private static readonly TimeSpan MinRetryAfter = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(5);

    private readonly Queue<(Proposal Proposal, Accepted Charge)> _evaluating = new();
    private readonly Queue<Accepted> _uncommitted = new();
    private readonly Queue<Accepted> _applying = new();
    private readonly AdmissionUsage _inFlight = new();
    private readonly AdmissionUsage _waitingUsage = new();
    private readonly CommitRate _commitRate = new();

    // Used only for lookups, never enumerated.
    private readonly Dictionary<ActorPath, ProposalSender> _senders = [];

    /// <summary>The senders with waiting proposals, in round-robin order.</summary>
    private readonly LinkedList<ProposalSender> _roundRobin = new();

    /// <summary>
    /// Whether freed capacity is reserved for a waiting command whose sender is within its share, and which waits only
    /// because the overall in-flight limit is reached.
    /// </summary>
    private bool _isReserved;

    private long _uncommittedBytes;

    /// <summary>The latencies of recent commands.</summary>
    public CommandLatencies Latencies { get; } = new();

    /// <summary>The number of commands that are accepted but not yet applied.</summary>
    public int InFlight => _evaluating.Count + _uncommitted.Count + _applying.Count;

    /// <summary>The number of proposals that are admitted, and wait for their handlers.</summary>
    public int Evaluating => _evaluating.Count;

    /// <summary>The number of senders with proposals that are in flight or waiting.</summary>
    public int Senders => _senders.Count;

    /// <summary>When the oldest proposal that is being evaluated was admitted; null if there is none.</summary>
    public TimeSpan? EvaluatingSince => _evaluating.TryPeek(out var oldest) ? oldest.Charge.Since : null;

    /// <summary>Increases whenever the proposals that are being evaluated are refused, which ends an evaluation round.</summary>
    public long Round { get; private set; }

    /// <summary>The number of commands waiting for admission.</summary>
    public int WaitingCount => _waitingUsage.Count;

    /// <summary>
    /// Whether a waiting command may have become admissible since <see cref="TryTakeWaiting"/> last found none. This avoids
    /// repeating a search through possibly thousands of senders.
    /// </summary>
    public bool MayAdmitWaiting { get; private set; }

    /// <summary>The earliest deadline of a waiting command; null if none is waiting.</summary>
    public TimeSpan? NextDeadline => _roundRobin.Count == 0
        ? null
        : _roundRobin.Min(static sender => sender.Waiting.Min(static waiting => waiting.Deadline));

    /// <summary>
    /// Returns whether a proposal can be admitted now: it fits its sender's share and the limits, and no waiting proposal has
    /// priority.
    /// </summary>
    public bool HasCapacityFor(Proposal proposal)
    {
        // Skip the sender lookup while nothing is waiting and the total usage is within a single share.
        var sender = _roundRobin.Count == 0 && IsWithinShare(_inFlight) ? null : Find(proposal.Client);
        return !_isReserved && sender is not { Waiting.Count: > 0 } && IsWithinShare(sender?.InFlight) && Fits(proposal);
    }

    public int CountInFlightOf(IActorRef client) => Find(client)?.InFlight.Count ?? 0;

    /// <inheritdoc cref="CommitRate.Predict"/>
    public TimeSpan PredictCommit(TimeSpan now) => _commitRate.Predict(_uncommittedBytes, now);

    /// <summary>Returns when the oldest proposal was admitted, and whether it waits for its commit. There must be one.</summary>
    public (TimeSpan Since, bool IsUncommitted) FindOldest()
    {
        if (_applying.TryPeek(out var oldest))
        {
            return (oldest.Since, false);
        }

        return _uncommitted.TryPeek(out oldest) ? (oldest.Since, true) : (_evaluating.Peek().Charge.Since, false);
    }

    /// <summary>Records that a proposal was appended to the log.</summary>
    public void Accept(long index, Proposal proposal, TimeSpan now = default)
    {
        _uncommitted.Enqueue(Charge(index, proposal, now));
        _uncommittedBytes += proposal.Size;
        UpdatePendingMetric();
    }

    /// <summary>Records that a proposal was admitted, and is being evaluated.</summary>
    public void BeginEvaluation(Proposal proposal, TimeSpan now)
    {
        _evaluating.Enqueue((proposal, Charge(index: 0, proposal, now)));
        UpdatePendingMetric();
    }

    /// <summary>Removes all proposals that are being evaluated, which ends their round, and returns their clients.</summary>
    public List<IActorRef> TakeEvaluating()
    {
        Round++;
        var clients = new List<IActorRef>();
        while (_evaluating.Count > 0)
        {
            clients.Add(EndEvaluation().Proposal.Client);
        }

        return clients;
    }

    /// <summary>Removes the oldest proposal that is being evaluated, and returns it with the time of its admission.</summary>
    public (Proposal Proposal, TimeSpan Since) EndEvaluation()
    {
        var (proposal, charge) = _evaluating.Dequeue();
        Release(charge);
        UpdatePendingMetric();
        return (proposal, charge.Since);
    }

    /// <summary>
    /// Queues a proposal for admission until its timeout. Returns false if the queue or its sender's share of it is full.
    /// </summary>
    public bool TryEnqueue(Proposal proposal, TimeSpan now, TimeSpan timeout)
    {
        if (!Fits(_waitingUsage, proposal, settings.MaxCommandsWaiting, settings.MaxBytesWaiting)
            || !IsWithinShare(
                Find(proposal.Client)?.WaitingUsage, _waitingUsage, settings.MaxCommandsWaiting, settings.MaxBytesWaiting))
        {
            return false;
        }

        var sender = FindOrAdd(proposal.Client);
        if (sender.Waiting.Count == 0)
        {
            sender.Credit = 0;
            _roundRobin.AddLast(sender);
        }

        sender.Waiting.AddLast(new WaitingProposal(proposal, now, now + timeout));
        sender.WaitingUsage.Add(proposal.Size);
        _waitingUsage.Add(proposal.Size);
        _isReserved |= IsWithinShare(sender.InFlight);
        MayAdmitWaiting |= IsWithinShare(sender.InFlight);
        return true;
    }

    /// <summary>Dequeues the next waiting proposal in round-robin order, if there is capacity for it.</summary>
    public bool TryTakeWaiting(out Proposal proposal)
    {
        _isReserved = false;
        for (var beyondShare = 0; beyondShare < _roundRobin.Count;)
        {
            var sender = _roundRobin.First!.Value;
            var head = sender.Waiting.First!.Value.Proposal;
            if (!IsWithinShare(sender.InFlight))
            {
                beyondShare++;
                EndTurn(sender);
            }
            else if (head.Size > sender.Credit)
            {
                beyondShare = 0;
                EndTurn(sender);
                sender.Credit += BytesPerTurn;
            }
            else if (!Fits(head))
            {
                _isReserved = true;
                break;
            }
            else
            {
                sender.Credit -= head.Size;
                metrics?.Trace("raft.admission", head.TraceParent, sender.Waiting.First!.Value.Since);
                RemoveWaiting(sender, sender.Waiting.First!);
                proposal = head;
                return true;
            }
        }

        proposal = null!;
        MayAdmitWaiting = false;
        return false;
    }

    /// <summary>Removes and returns the commands whose deadline has passed, with the time that each has waited.</summary>
    public IReadOnlyList<(IActorRef Client, TimeSpan Waited)> TakeExpired(TimeSpan now)
    {
        var expired = new List<(IActorRef, TimeSpan)>();
        foreach (var sender in _roundRobin.ToArray())
        {
            for (var node = sender.Waiting.First; node is not null;)
            {
                var next = node.Next;
                if (node.Value.Deadline <= now)
                {
                    expired.Add((node.Value.Proposal.Client, now - node.Value.Since));
                    RemoveWaiting(sender, node);
                }

                node = next;
            }
        }

        return expired;
    }

    /// <summary>
    /// Removes all commands that wait for admission or evaluation, and returns their clients. None is in the log.
    /// </summary>
    public IReadOnlyList<IActorRef> TakeWaiting()
    {
        var clients = TakeEvaluating();
        while (_roundRobin.First is { } turn)
        {
            clients.Add(turn.Value.Waiting.First!.Value.Proposal.Client);
            RemoveWaiting(turn.Value, turn.Value.Waiting.First!);
        }

        _isReserved = false;
        metrics?.RecordRefused(new NotLeader(default, null), clients.Count);
        return clients;
    }

    /// <summary>
    /// Marks the proposals up to an index as committed, and returns the clients that the state machine must respond to.
    /// </summary>
    public ImmutableArray<PendingReply> Commit(long commitIndex, TimeSpan now = default)
    {
        if (!_uncommitted.TryPeek(out var first) || first.Index > commitIndex)
        {
            return [];
        }

        var earlierBytes = _uncommittedBytes;
        var maxCount = (int)Math.Min(_uncommitted.Count, commitIndex - first.Index + 1);
        var replies = ImmutableArray.CreateBuilder<PendingReply>(maxCount);
        while (_uncommitted.TryPeek(out var accepted) && accepted.Index <= commitIndex)
        {
            var committedAt = metrics?.Trace("raft.replicate", accepted.TraceParent, accepted.Since) ?? default;
            _uncommittedBytes -= accepted.Size;
            _applying.Enqueue(_uncommitted.Dequeue() with { CommittedAt = committedAt, Decoded = null });
            replies.Add(new PendingReply(accepted.Index, accepted.Client) { Decoded = accepted.Decoded });
        }

        _commitRate.Record(earlierBytes - _uncommittedBytes, first.Since, now);
        metrics?.RecordCommitted(replies.Count, first.Since);
        return replies.DrainToImmutable();
    }

    /// <summary>Returns whether a committed command at or below an index still counts as in flight.</summary>
    public bool HasInFlightUpTo(long index) => _applying.TryPeek(out var first) && first.Index <= index;

    /// <summary>
    /// Releases the capacity of the commands up to an index, which the state machine has applied and responded to.
    /// </summary>
    public void OnApplied(long index, TimeSpan now = default)
    {
        while (_applying.TryPeek(out var accepted) && accepted.Index <= index)
        {
            Latencies.Add(now - accepted.Since);
            metrics?.Trace("raft.apply", accepted.TraceParent, accepted.CommittedAt);
            Release(_applying.Dequeue());
        }

        UpdatePendingMetric();
    }

    /// <summary>
    /// Removes and returns the commands that are in the log but not known to be committed. Their outcome is unknown.
    /// </summary>
    public IReadOnlyList<PendingReply> TakeUncommitted()
    {
        PendingReply[] taken = [.. _uncommitted.Select(static accepted => new PendingReply(accepted.Index, accepted.Client))];
        while (_uncommitted.TryDequeue(out var accepted))
        {
            Release(accepted);
        }

        _uncommittedBytes = 0;
        metrics?.RecordLost(taken.Length);
        UpdatePendingMetric();
        return taken;
    }

    /// <summary>
    /// Estimates when a rejected client should retry: after the latest command latency, or after the age of the oldest
    /// in-flight command if that is longer. The estimate therefore grows while no progress is made.
    /// </summary>
    public TimeSpan RetryAfter(TimeSpan now)
    {
        var oldest = _applying.TryPeek(out var first) || _uncommitted.TryPeek(out first) ? now - first.Since : TimeSpan.Zero;
        var delay = oldest > Latencies.Last ? oldest : Latencies.Last;
        if (delay < MinRetryAfter)
        {
            return MinRetryAfter;
        }

        if (delay > MaxRetryAfter)
        {
            return MaxRetryAfter;
        }

        return delay;
    }

    private void UpdatePendingMetric()
    {
        if (metrics is not null)
        {
            metrics.ProposalsPending = InFlight;
        }
    }

    private static bool Fits(AdmissionUsage usage, Proposal proposal, int maxCount, long maxBytes) =>
        usage.Count < maxCount && usage.Bytes + proposal.Size <= maxBytes + LogEntry.Overhead;

    private static bool IsWithinShare(AdmissionUsage? senderUsage, AdmissionUsage totalUsage, int maxCount, long maxBytes) =>
        senderUsage is null or { Count: 0 }
        || (senderUsage.Count < (long)FairShareFactor * (maxCount - totalUsage.Count)
            && senderUsage.Bytes / FairShareFactor <= maxBytes - totalUsage.Bytes);

    private bool Fits(Proposal proposal) => Fits(_inFlight, proposal, settings.MaxCommandsInFlight, settings.MaxBytesInFlight);

    private bool IsWithinShare(AdmissionUsage? senderUsage) =>
        IsWithinShare(senderUsage, _inFlight, settings.MaxCommandsInFlight, settings.MaxBytesInFlight);

    private void EndTurn(ProposalSender sender)
    {
        _roundRobin.RemoveFirst();
        _roundRobin.AddLast(sender);
    }

    private void RemoveWaiting(ProposalSender sender, LinkedListNode<WaitingProposal> waiting)
    {
        var size = waiting.Value.Proposal.Size;
        MayAdmitWaiting = true;
        sender.Waiting.Remove(waiting);
        sender.WaitingUsage.Remove(size);
        _waitingUsage.Remove(size);
        if (sender.Waiting.Count == 0)
        {
            _roundRobin.Remove(sender);
            RemoveIfIdle(sender);
        }
    }

    private Accepted Charge(long index, Proposal proposal, TimeSpan now)
    {
        var sender = FindOrAdd(proposal.Client);
        sender.InFlight.Add(proposal.Size);
        _inFlight.Add(proposal.Size);
        return new Accepted(index, proposal.Client, proposal.Size, sender, now, proposal.TraceParent, proposal.Decoded);
    }

    private void Release(Accepted accepted)
    {
        MayAdmitWaiting = true;
        accepted.Sender.InFlight.Remove(accepted.Size);
        _inFlight.Remove(accepted.Size);
        RemoveIfIdle(accepted.Sender);
    }

    private void RemoveIfIdle(ProposalSender sender)
    {
        if (sender.IsIdle)
        {
            _senders.Remove(sender.Path);
        }
    }

    private ProposalSender? Find(IActorRef client) => _senders.GetValueOrDefault(ProposalSender.Of(client));

    private ProposalSender FindOrAdd(IActorRef client)
    {
        var path = ProposalSender.Of(client);
        if (!_senders.TryGetValue(path, out var sender))
        {
            _senders[path] = sender = new ProposalSender(path);
        }

        return sender;
    }

    private readonly record struct Accepted(
        long Index, IActorRef Client, int Size, ProposalSender Sender, TimeSpan Since, string? TraceParent, object? Decoded)
    {
        public TimeSpan CommittedAt { get; init; }
    }
}

/// <summary>The result of <see cref="IDiskReserveRule"/> for one command, or the message of its exception.</summary>
internal readonly record struct DiskReserveAccess(bool IsAllowed, string? Error = null);
