using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Replica;
using Raft.Partitions.Messages;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The state machine of a partition. Its own log determines which slots it serves, and slot ownership is checked when a
/// command is applied. The leader cannot check it on append, because an unapplied freeze may precede the command in the log.
/// </summary>
internal sealed partial class PartitionMachine
    : IStateMachine, IConfigurationObserver, IVersionedStateMachine, ITypedSource, IRestoreObserver, IStateMachineWrapper,
        IDiskReserveRule, IQuotaReporter, IOperatorRule, ICommandFilter, IQueryEnvelope, IRevisionSource, IStagingStateMachine,
        IGuardedStateMachine
{
    private readonly Func<IStateMachine> _factory;
    private readonly PayloadCodec _codec;

    // An empty state machine that serves queries for slots that have no state yet. It never receives a command.
    private readonly IStateMachine _blank;
    private Slot?[] _slots = new Slot?[Slots.Count];
    private Members _members = new(0, []);
    private bool _isOpen;

    /// <summary>Creates a partition whose slots each get their own state machine from the factory.</summary>
    /// <exception cref="RaftConfigurationException">The state machine does not support partitioning.</exception>
    public PartitionMachine(Func<IStateMachine> factory, PayloadCodec codec)
    {
        _factory = () => InitializeLazily(factory());
        _codec = codec;
        _blank = _factory();
        var reason = _blank is IDurableStateMachine ? "it keeps its state on disk"
            : _blank is IConfigurationObserver ? "it observes the members of one group"
            : ReferenceEquals(_blank, factory()) ? "the factory returns one instance, and each slot needs its own"
            : HasVaryingInitialState() ? "its initial state has a random value or a time, so a query could see one that its "
                + "slot never gets; set those in a command"
            : FindUniqueIndex() is { } index ? $"the unique index {index} would hold only within each slot; make that value "
                + "the partition key and the table's key, or keep the table in an ordinary group"
            : null;
        if (reason is not null)
        {
            throw new RaftConfigurationException($"{_blank.GetType()} cannot be partitioned: {reason}");
        }

        var rotation = new SlotRotation(() => _slots, Serves);
        Timers = ITimerQueue.Of(_blank) is null ? null : new SlotTimers(rotation);
    }

    public SnapshotGuard Guard { get; set; } = SnapshotGuard.None;

    /// <summary>
    /// The slots' change feeds, if the slots' state machines are created with them; null if the group cannot be watched.
    /// </summary>
    public SlotFeeds? Feeds { get; init; }

    public IStateMachine Inner => _blank;

    public int SupportedVersion => (_blank as IVersionedStateMachine)?.SupportedVersion ?? 0;

    public ITimerQueue? Timers { get; }

    public ICommandFilter? Filter => _blank is ICommandFilter ? this : null;

    public QuotaLevel? Quota
    {
        get
        {
            if ((_blank as IQuotaReporter)?.Quota is not { } fullest)
            {
                return null;
            }

            var total = 0L;
            var fullestSlot = default(int?);
            for (var number = 0; number < _slots.Length; number++)
            {
                if (_slots[number]?.Machine is IQuotaReporter { Quota: { } level })
                {
                    total += level.UsedBytes;
                    (fullest, fullestSlot) = level.Utilization > fullest.Utilization ? (level, number) : (fullest, fullestSlot);
                }
            }

            return fullest with { TotalBytes = total, Slot = fullestSlot };
        }
    }

    public bool Serves(int slot) => _isOpen && Holds(slot);

    public object? Apply(in Command command) => SlotEnvelope.SlotOf(command.Extensions.Span) is { } slot
        ? ApplyTo(slot, command with { Extensions = command.Extensions[SlotEnvelope.Length..] })
        : PartitionJson.TryRead<PartitionCommand>(command.Bytes) switch
        {
            OpenPartition { Fence: > 0 } open => PartitionJson.Write(new StepResult(Reopen(open, command))),
            OpenPartition open => PartitionJson.Write(new StepResult(Open(open))),
            ClosePartition => PartitionJson.Write(Close()),
            FreezeSlots freeze => PartitionJson.Write(new StepResult(Freeze(freeze, command))),
            InstallSlotChunk install => PartitionJson.Write(InstallChunk(install, command.Version)),
            ConcludeMove conclude => PartitionJson.Write(new StepResult(Conclude(conclude, command))),
            _ => SlotEnvelope.Refusal,
        };

    public object? Query(object query)
    {
        if (SlotEnvelope.BytesOf(query) is { } bytes && SlotEnvelope.SlotOf(bytes.Span) is { } slot)
        {
            return Serves(slot)
                ? SlotEnvelope.WrapResult((_slots[slot]!.Machine ?? _blank).Query(SlotEnvelope.QueryOf(bytes, _codec)))
                : SlotEnvelope.Refusal;
        }

        return PartitionJson.Read<PartitionQuery>(query) switch
        {
            ReadSlotChunk read => PartitionJson.Write(ReadChunk(read)),
            ReadOwnership => PartitionJson.Write(GetOwnership()),
            ReadSchemas when HasTransactions => PartitionJson.Write(GetSchemas()),
            CheckSlotCopy check => PartitionJson.Write(CheckCopy(check.Copy)),
            ReadSlotChanges read when !Serves(read.Slot) => SlotEnvelope.Refusal,
            ReadSlotChanges read => SlotEnvelope.WrapResult(SlotChanges.Write(
                Feeds?.Read(_slots[read.Slot]!.Machine ?? _blank, _slots[read.Slot]!.LastIndex, read)
                    ?? new InvalidRequest("the state machine of this group does not publish changes (ChangeFeed)"),
                _codec)),
            _ => PartitionJson.Write(_members),
        };
    }

    /// <summary>Admits the steps of a move, except for incoming data, so that slots can leave a full disk.</summary>
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        SlotEnvelope.SlotOf(extensions.Span) is null
            ? PartitionJson.TryRead<PartitionCommand>(command) is not (null or InstallSlotChunk)
            : _blank is IDiskReserveRule rule && rule.MayUseDiskReserve(command, extensions[SlotEnvelope.Length..]);

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions) =>
        SlotEnvelope.RequiresOperator(Inner, command, extensions);

    string? ICommandFilter.GetRejection(object command, ReadOnlySpan<byte> extensions) => SlotEnvelope.SlotOf(extensions) is null
        ? null
        : ((ICommandFilter)_blank).GetRejection(command, extensions[SlotEnvelope.Length..]);

    EncodedPayload? IQueryEnvelope.Unwrap(object? query) =>
        SlotEnvelope.BytesOf(query) is { Length: > SlotEnvelope.Length } bytes && SlotEnvelope.SlotOf(bytes.Span) is not null
            ? SlotEnvelope.PayloadOfQuery(bytes)
            : null;

    long? IRevisionSource.GetRevision(object query) =>
        SlotEnvelope.BytesOf(query) is { } bytes && SlotEnvelope.SlotOf(bytes.Span) is { } slot && Serves(slot)
            ? _slots[slot]!.LastIndex
            : null;

    public void OnConfiguration(long index, Configuration configuration) => _members = Members.Of(index, configuration);

    private static IEnumerable<(int Number, Slot Slot)> Numbered(Slot?[] slots) =>
        Enumerable.Range(0, slots.Length).Where(number => slots[number] is not null).Select(number => (number, slots[number]!));

    private bool Holds(int slot) => Slots.Exists(slot) && _slots[slot] is not null && _frozen?.Slots.Contains(slot) != true;

    private object? ApplyTo(int number, in Command command)
    {
        if (!Serves(number))
        {
            return SlotEnvelope.Refusal;
        }

        var slot = _slots[number] is { Machine: not null } filled ? filled : _slots[number] = StartSlot(command);
        Feeds?.Signal(number, command.Revision);
        var feed = Feeds?.CatchUp(slot.Machine!, slot.LastIndex);

        // A move continues from the index of its freeze, which is below that of an epoch that started in between.
        slot.LastIndex = Math.Max(slot.LastIndex + 1, command.Index + slot.IndexOffset);
        var result = slot.Machine!.Apply(
            command with { Index = slot.LastIndex, RevisionOffset = 0, LogTime = command.LogTime + slot.TimeOffset });

        // The state machine need not report a command that changes nothing.
        feed?.Applied(slot.LastIndex, change: null);
        return SlotEnvelope.WrapResult(result);
    }

    /// <summary>Creates a slot's state for its first command, in a new epoch, because a lost group may have had it.</summary>
    private Slot StartSlot(in Command command)
    {
        var epoch = new Epoch(EpochCause.Bootstrap, 0, command.Timestamp, command.LogTime)
        {
            Index = command.Index - 1,
            Term = command.Term,
        };
        var slot = new Slot(_factory(), 0, 0).StartEpoch(epoch);
        Feeds?.FeedOf(slot.Machine!).StartEpoch(epoch with { Revision = slot.LastIndex });
        return slot;
    }

    private bool Open(OpenPartition open)
    {
        if (!_isOpen && !Numbered(_slots).Any() && open.Slots.All(Slots.Exists))
        {
            _isOpen = true;
            foreach (var number in open.Slots)
            {
                _slots[number] = Slot.Empty;
            }
        }

        return _isOpen;
    }

    private StepResult Close()
    {
        _isOpen = false;
        return new StepResult(IsDone: true);
    }
}
