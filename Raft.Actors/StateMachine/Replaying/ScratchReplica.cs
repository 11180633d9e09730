using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Applying;
using Raft.Actors.StateMachine.Exporting;
using Raft.Actors.StateMachine.Proposing;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.StateMachine.Verifying;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.StateMachine.Replaying;

/// <summary>The exception that is thrown when a state machine fails in a <see cref="ScratchReplica"/>.</summary>
internal sealed class ReplayException(string message, Exception? cause = null) : Exception(message, cause);

/// <summary>
/// A replica that belongs to no group. It loads a <see cref="ReplicaImage"/>, and applies archived entries with the ordinary
/// <see cref="EntryApplier"/>, because sessions, the transaction chain and skips decide which committed entries take effect.
/// It never leads, so it fires no timers and delivers no messages. Only its <see cref="ScratchActor"/> may call it.
/// </summary>
internal sealed class ScratchReplica : IReplicaControl, IDisposable
{
    private readonly ReplicaContext _replica;
    private readonly StateCondition _condition = new();
    private readonly EntryApplier _applier;
    private readonly IStateMachineRestore _sessions;
    private IStateMachineRestore? _machine;
    private ImageHead? _head;
    private bool _hasSessions;

    public ScratchReplica(ReplicaEnvironment environment, IActorContext actor, ITimerScheduler timers)
    {
        _replica = new ReplicaContext(environment, actor, timers, this);
        State = new AppliedState(_replica, _condition);
        State.OpenLayer();
        var marks = new StoredMarks(_replica);
        var readers = new BackgroundReaders(_replica, State);
        var scrubs = new StateScrubs(_replica, _condition, State, readers);
        var quarantine = new StateQuarantine(_replica, _condition, State, marks, readers);
        var exports = new StateExports(_replica, _condition, State, readers);
        _applier = new EntryApplier(
            _replica,
            _condition,
            State,
            new TimedCommands(_replica, _condition, State),
            new ReplicaChecks(_replica, _condition, State, marks, readers, scrubs, quarantine),
            new ReplayHashes(_replica, _condition, State, marks, readers),
            new StateWitnesses(_replica, _condition, State, marks, readers, exports),
            new LogReader(environment.Settings, actor.Parent, actor.ActorOf),
            new TransactionChain(_replica, _condition, State));
        _sessions = SessionBlocks.BeginRestore(_replica.Codec, State.ReplaceSessions);
    }

    public AppliedState State { get; }

    /// <summary>Prepares the state machine for the blocks of an image.</summary>
    public void Open()
    {
        if (State.Machine is not IDurableStateMachine disk)
        {
            return;
        }

        State.UseDisk(disk);
        if (!disk.Open(_replica.Directory()).IsEmpty)
        {
            throw new ReplayException(
                $"{disk.GetType().Name}.Open returned a bookmark for an empty directory, so it may have opened a server's "
                + "state; it must keep all its data in the directory that it is given");
        }

        disk.Commit(State.WriteBookmark());
    }

    /// <summary>Loads the next block of an image.</summary>
    public void Load(ReadOnlyMemory<byte> block)
    {
        if (_machine is not null)
        {
            _machine.Add(block);
        }
        else if (_head is null)
        {
            _head = ImageHead.Read(block);
        }
        else if (!_hasSessions)
        {
            _sessions.Add(block);
            _hasSessions = block.IsEmpty;
        }
        else if (block.IsEmpty)
        {
            _machine = State.BeginRestore();
        }
        else
        {
            State.Replacement.Read(block);
        }
    }

    /// <summary>Installs the image whose blocks have been loaded.</summary>
    public void CompleteLoad()
    {
        using (var machine = _machine ?? throw new MalformedMessageException("the image ends before its state machine"))
        {
            _machine = null;
            machine.Complete();
        }

        _sessions.Complete();
        State.AdvanceTo(_head!.Index, _head.Term);
        State.SetVersion(_head.Version);
        State.SetLevel(_head.Level);
        RequireSupport(_head.Level, _head.Version);
        State.NotifyRestored();
        State.ScheduleCommit();
    }

    /// <summary>Applies the entries that follow the last applied one.</summary>
    /// <param name="entries">Consecutive entries.</param>
    /// <param name="skips">The skips that concern them.</param>
    /// <param name="expected">A hash that the state must have when it reaches that hash's entry; null if there is none.</param>
    /// <param name="replies">The receivers of the entries' responses, in order.</param>
    /// <exception cref="ReplayException">The state machine has thrown, or does not have the expected hash.</exception>
    public void Apply(
        ImmutableArray<LogEntry> entries, ImmutableArray<SkippedEntry> skips, RecordedHash? expected,
        ImmutableArray<PendingReply> replies)
    {
        foreach (var entry in entries.Where(static entry => entry.Kind == EntryKind.Configuration))
        {
            var configuration = ConfigurationCodec.Decode(entry.Data);
            RequireSupport(configuration.Level, configuration.StateMachineVersion);
        }

        LogSlot[][] slots = [.. entries.Select(static entry => new LogSlot(entry)).Chunk(LogView.SegmentLength)];
        var log = new LogView(slots, entries[0].Index, State.LastApplied, State.LastAppliedTerm, entries[^1].Index);
        var nextReply = 0;
        _applier.ApplyBatches(
            new ApplyCommitted(log, log.LastIndex, replies) { Skips = skips, Expected = expected }, ref nextReply);
        if (_condition.Fault is { } fault)
        {
            var remedy = fault switch
            {
                { IsReplayMismatch: true } =>
                    "Use the build that wrote the log, or accept this build's result with raft.integrity.check-replay = off",
                { IsOfReplayCheck: true } =>
                    "Fix the cause and try again, or accept an unchecked result with raft.integrity.check-replay = off",
                _ => $"Use a build that can apply it, or choose an index below {fault.Index}",
            };
            throw new ReplayException($"{fault.Description}. {remedy}", fault.Cause);
        }
    }

    public void Dispose()
    {
        using (State.Disk)
        {
            _machine?.Dispose();
            State.Replacement.Dispose();
            State.Layer?.Dispose();
        }
    }

    void IReplicaControl.Fail(StateMachineFault fault) => _condition.SetFault(fault);

    void IReplicaControl.ReportDamage(StateDamagedException damage) => throw Unusable(damage.Message);

    void IReplicaControl.IsolateDamaged(string reason) => throw Unusable(reason);

    void IReplicaControl.Isolate(StateIsolated isolation) => throw Unusable(isolation.Reason);

    void IReplicaControl.ApplyDeferred()
    {
        // Entries are never deferred, because they are applied only after the load.
    }

    private static ReplayException Unusable(string reason) => new($"the replayed state is unusable: {reason}");

    private void RequireSupport(int level, int version)
    {
        if (level > _replica.SupportedLevel)
        {
            throw new ReplayException(
                $"the log needs level {level} of RaftAkka, but this release supports {_replica.SupportedLevel}; run the release "
                + "that wrote it");
        }

        if (version > State.SupportedVersion)
        {
            throw new ReplayException(
                $"the log needs state machine version {version}, but this release supports {State.SupportedVersion}; run the "
                + "release that wrote it");
        }
    }
}
