using Akka.Event;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Tries the snapshots of an application's own state machine in memory: while a view is read, a second instance loads its blocks.
/// If that fails, so does the read. A snapshot that its own build cannot load thus never replaces the log, and is no backup.
/// </summary>
/// <remarks>The state machine's actor wraps the views. Their readers run the trials, on other threads.</remarks>
internal sealed class SnapshotTrials(ReplicaContext replica, AppliedState state)
{
    // A smaller state is tried every time. That costs little, and an almost empty state proves little.
    private const long LargeBytes = 4 * 1024 * 1024;

    private const string Remedy =
        "The log is kept meanwhile. Deploy a build that fixes this (docs/operations/state-faults.md, Unloadable snapshot)";

    // An actor's context is valid only on its own thread.
    private readonly IActorRef _node = replica.Node;
    private readonly ILoggingAdapter _log = replica.Log;

    private volatile Outcome? _last;
    private volatile HandlerWatch? _abandoned;

    /// <summary>Whether the latest trial has failed.</summary>
    public bool HasFailed => _last is { Problem: not null };

    /// <summary>Whether this build has yet to pass a trial.</summary>
    public bool IsUnproven => Applies && (_last is null || HasFailed);

    // A new version may switch to another snapshot format without a restart.
    private bool IsDue => Applies && !(_last is { IsFinal: true } last && last.Version == state.Version);

    // A second instance of a state machine that persists itself would overwrite the first one's data.
    private bool Applies => state is { IsOfApplication: true, Machine: not IDurableStateMachine }
        && replica.Settings.Snapshots.RestoreOnStart && replica.Resources.CreateTrialMachine is not null;

    /// <summary>Takes a view whose blocks end with an exception unless this build can load them.</summary>
    public IStateMachineSnapshot TakeView()
    {
        if (!IsDue)
        {
            return state.TakeView();
        }

        try
        {
            return new TriedView(this, state.TakeView(), state.Machine, state.Version);
        }
        catch (Exception failure)
        {
            OnUnwritable(failure, state.Version);
            throw;
        }
    }

    /// <summary>
    /// Makes the hashing of a snapshot begin with a trial, unless one has passed. The hash of broken bytes would be recorded as
    /// the right one, and the build that fixes them would fail its replay check.
    /// </summary>
    public ICanonicalSnapshot PrecedeHash(ICanonicalSnapshot snapshot)
    {
        try
        {
            return IsUnproven ? new HashAfterTrial(TakeView(), snapshot) : snapshot;
        }
        catch
        {
            snapshot.Dispose();
            throw;
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> Try(IStateMachineSnapshot view, IStateMachine running, int version)
    {
        if (_abandoned is { IsHanging: true })
        {
            throw Fail(TrialLoad.HangReason, version);
        }

        using var load = new TrialLoad(replica, running, onLoadedLate: () => Record(new(version, IsFinal: true, Problem: null)));
        using var blocks = view.Blocks().GetEnumerator();
        while (MoveNext(blocks, version))
        {
            load.Add(blocks.Current);
            ThrowIfFailed(load, version);
            yield return blocks.Current;
        }

        load.Complete();
        ThrowIfFailed(load, version);
        if (load.SkipReason is { } reason)
        {
            OnSkipped(reason);
        }

        Record(new(version, IsFinal: load.Bytes >= LargeBytes, Problem: null) { IsSkipped = load.SkipReason is not null });
    }

    private bool MoveNext(IEnumerator<ReadOnlyMemory<byte>> blocks, int version)
    {
        try
        {
            return blocks.MoveNext();
        }
        catch (Exception failure)
        {
            OnUnwritable(failure, version);
            throw;
        }
    }

    private void ThrowIfFailed(TrialLoad load, int version)
    {
        if (load.Failure is { } failure)
        {
            _abandoned = load.Watch.IsHanging ? load.Watch : _abandoned;
            throw Fail(failure, version);
        }
    }

    private void OnSkipped(string reason)
    {
        // A trial that could not run does not disprove one that has failed.
        if (_last is { Problem: { } problem, IsUnloadable: true })
        {
            throw new InvalidOperationException(problem);
        }

        if (_last is not { IsSkipped: true })
        {
            _log.Warning(
                "{Server} skipped the trial of its snapshot, and compacts its log without knowing that it can load it: {Reason} "
                + "(docs/operations/state-faults.md, Unloadable snapshot)",
                replica.Settings.PersistenceId, reason);
        }
    }

    // Damage has a repair of its own, and a lack of memory is no fault of the build.
    private void OnUnwritable(Exception failure, int version)
    {
        if (failure is not (StateDamagedException or OutOfMemoryException) && _last is not { IsUnloadable: true })
        {
            Record(new(version, IsFinal: false, $"its state machine cannot write a snapshot ({failure.Message}). {Remedy}"));
        }
    }

    private InvalidOperationException Fail(string reason, int version)
    {
        var problem = $"its state machine cannot load its own snapshot ({reason}). {Remedy}";
        Record(new(version, IsFinal: false, problem) { IsUnloadable = true });
        return new InvalidOperationException(problem);
    }

    private void Record(Outcome outcome)
    {
        if (Interlocked.Exchange(ref _last, outcome)?.Problem != outcome.Problem)
        {
            _node.Tell(new SnapshotTried(outcome.Problem), ActorRefs.NoSender);
        }
    }

    /// <param name="Version">The state machine version of the snapshot.</param>
    /// <param name="IsFinal">Whether that version needs no more trials.</param>
    /// <param name="Problem">The cause and the remedy of a failure; null if there was none.</param>
    private sealed record Outcome(int Version, bool IsFinal, string? Problem)
    {
        public bool IsUnloadable { get; init; }

        public bool IsSkipped { get; init; }
    }

    private sealed class TriedView(SnapshotTrials trials, IStateMachineSnapshot view, IStateMachine running, int version)
        : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => trials.Try(view, running, version);

        public void Dispose() => view.Dispose();
    }

    // A view can be read only once, so the trial has its own. Its blocks are emptied, and so leave the hash unchanged.
    private sealed class HashAfterTrial(IStateMachineSnapshot tried, ICanonicalSnapshot hashed) : ICanonicalSnapshot
    {
        public string Format => hashed.Format;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => hashed.Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() =>
            tried.Blocks().Select(static block => block[..0]).Concat(hashed.CanonicalBlocks());

        public void Dispose()
        {
            tried.Dispose();
            hashed.Dispose();
        }
    }
}
