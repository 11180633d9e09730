using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>One call of an outbox handler.</summary>
internal sealed record Attempt(
    Replica Replica, KeyHistory Key, string Id, (string Kind, long Write) Message, string OrderingKey, CancellationToken Token)
{
    /// <summary>The message that must be delivered or dropped first.</summary>
    public (string Kind, long Write)? Predecessor { get; init; }

    public Incarnation Process { get; } = Replica.Server.Incarnation!;

    /// <summary>Stands for the relay's memory, which a restart of the node loses together with the state machine.</summary>
    public IStateMachine Machine { get; } = Replica.Server.StateMachine!;

    /// <summary>The node's term; 0 if the state machine was blocked or paused so recently that it may not know it.</summary>
    public long Term { get; } = IsCatchingUp(Replica) ? 0 : Replica.Node?.Term ?? 0;

    public bool IsNotice => Message.Kind == Couriers.NoticeKind;

    private static bool IsCatchingUp(Replica replica)
    {
        var blockedUntil = Math.Max(replica.Server.Incarnation!.BlockedUntil, replica.Server.Incarnation.PausedUntil);
        return blockedUntil > 0 && replica.Cluster.Now.Ticks < blockedUntil + TimeSpan.TicksPerSecond;
    }
}

/// <summary>Judges the calls of a <see cref="TypedService"/>'s outbox handlers.</summary>
/// <remarks>
/// Handlers throw, hang or end late. Every message must still be delivered in its key's order, and always with the same ID.
/// Nothing may run that is parked, paused, restored into a new cluster, or recovered by force.
/// </remarks>
internal sealed class DeliveryRules(TypedService service)
{
    // Twice the leader lease, because clocks drift.
    private static readonly TimeSpan MaxOverlap = TimeSpan.FromSeconds(1);

    private readonly Dictionary<(ReplicaGroup Group, long Term), TimeSpan> _firstAttempts = [];
    private readonly List<Attempt> _running = [];
    private readonly HashSet<(string Kind, long Write)> _delivered = [];
    private readonly Dictionary<string, (string Kind, long Write)> _messagesById = [];
    private readonly Dictionary<long, string> _noticeIds = [];
    private readonly Dictionary<string, Attempt> _succeeded = [];
    private readonly Dictionary<string, Attempt> _confirmed = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Returns whether all messages of a write were delivered or dropped.</summary>
    public bool IsSettled(long write) =>
        IsSettled((Couriers.NoticeKind, write)) && (!Memo.IsSentBy(write) || IsSettled((Couriers.MemoKind, write)));

    public void OnStarted(Attempt attempt)
    {
        // A rewind may bring a confirmed message back, or lose a command whose retry then sends its message anew.
        if ((FindWrongStart(attempt) ?? (service.Rewinds.Count == 0 ? FindRepeat(attempt) : null)) is { } violation)
        {
            Cluster.Report($"{violation}; {attempt.Id} for {attempt.Message} of {attempt.Key.Name} on {attempt.Replica.Id}");
        }

        _running.Add(attempt);
    }

    public void OnSucceeded(Attempt attempt)
    {
        _delivered.Add(attempt.Message);
        _succeeded[attempt.Id] = attempt;
        Cluster.Coverage.Add(attempt.Token.IsCancellationRequested ? "message delivered late" : "message delivered");
        Cluster.World.Schedule(TimeSpan.FromMilliseconds(50), attempt.Process, () => NoteConfirmation(attempt));
    }

    public void OnEnded(Attempt attempt) => _running.Remove(attempt);

    /// <summary>Checks in a healthy, idle group that a transfer lets a running attempt finish, and logs its success.</summary>
    public async Task CheckTransferAsync()
    {
        service.Couriers.Duration = TimeSpan.FromMilliseconds(800);
        await Cluster.TryAsync(service.AppendAsync(caller: 0, service.Keys[0]));
        if (_running.Find(static one => one is { IsNotice: true, Token.IsCancellationRequested: false }) is { } attempt)
        {
            Cluster.Coverage.Count("transfer during a delivery");
            await TypedSteps.AskAsync(attempt.Replica, new TransferLeadership(default));
            await Cluster.DelayAsync(TimeSpan.FromSeconds(2));
            if (attempt.Token.IsCancellationRequested || _succeeded.GetValueOrDefault(attempt.Id) != attempt)
            {
                Cluster.Report($"a planned transfer interrupted or repeated a delivery; {attempt.Id}");
            }
        }

        service.Couriers.Duration = null;
    }

    private bool IsSettled((string Kind, long Write) message) =>
        _delivered.Contains(message) || service.Operator.DroppedMessages.Contains(message);

    private string? FindWrongStart(Attempt attempt)
    {
        if (!_messagesById.TryAdd(attempt.Id, attempt.Message) && _messagesById[attempt.Id] != attempt.Message)
        {
            return "two messages have the same ID";
        }

        if (attempt.Predecessor is { } predecessor && !IsSettled(predecessor))
        {
            return "a message overtook an earlier one with its ordering key";
        }

        if (!attempt.IsNotice
            && _running.Count(one => one.Machine == attempt.Machine && !one.IsNotice) >= Couriers.MemoConcurrency)
        {
            return "a handler exceeded its concurrency";
        }

        var rows = ((TypedStateMachine)attempt.Machine).Rows;
        if (rows.Control.Paused.HasFlag(EffectKinds.Outbox))
        {
            return "a message was delivered during a pause";
        }

        return rows.Outbox.Find(OutboxId.Parse(attempt.Id)!.Value) is { Record.IsParked: false }
            ? null
            : "a parked or removed message was delivered";
    }

    private string? FindRepeat(Attempt attempt)
    {
        if (IsReplaced(attempt.Replica))
        {
            return "a former leader began a delivery after its lease";
        }

        var write = attempt.Message.Write;
        if (attempt.IsNotice && !_noticeIds.TryAdd(write, attempt.Id) && _noticeIds[write] != attempt.Id)
        {
            return "a message's ID has changed";
        }

        // A key does not wait for a message that the operator has dropped, or that another leader has delivered.
        if (_running.Exists(other => other.Machine == attempt.Machine && other.OrderingKey == attempt.OrderingKey
            && (other.Id == attempt.Id || !IsSettled(other.Message))))
        {
            return "two attempts of an ordering key overlapped";
        }

        if (_succeeded.TryGetValue(attempt.Id, out var success) && success.Machine == attempt.Machine)
        {
            return "a server repeated a message that it had delivered";
        }

        // A deposed leader cannot know what its successor has confirmed.
        return _confirmed.TryGetValue(attempt.Id, out var confirmed) && confirmed.Replica.Group == attempt.Replica.Group
            && confirmed.Term <= attempt.Term
                ? "a confirmed message was delivered again"
                : null;
    }

    private bool IsReplaced(Replica replica)
    {
        if (replica.Node is not { } node || service.IsRewinding)
        {
            return false;
        }

        _firstAttempts.TryAdd((replica.Group, node.Term), Cluster.Now);
        return node.Role != RaftRole.Leader || _firstAttempts.Any(
            first => first.Key.Group == replica.Group && first.Key.Term > node.Term && Cluster.Now - first.Value > MaxOverlap);
    }

    private void NoteConfirmation(Attempt attempt)
    {
        if (attempt.Replica.Node is { Role: RaftRole.Leader } node && node.Term == attempt.Term
            && TypedService.FindMachine(attempt.Replica) is { } machine
            && machine.Rows.Outbox.Find(OutboxId.Parse(attempt.Id)!.Value) is null)
        {
            _confirmed[attempt.Id] = attempt;
        }
    }
}
