using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>Opens views of the state, and tracks the child actors that read them on other threads.</summary>
internal sealed class BackgroundReaders(ReplicaContext replica, AppliedState state)
{
    // The child actors that read the state in the background. Each is removed when it terminates.
    private readonly HashSet<IActorRef> _readers = [];
    private long _readersStarted;

    public bool IsReading => _readers.Count > 0;

    /// <summary>
    /// Whether the state corresponds exactly to the applied index. A state machine that persists its own state without
    /// implementing <see cref="IDurableStateMachine"/> may be ahead of that index.
    /// </summary>
    private bool IsAtAppliedIndex => state.Disk is not null || replica.Settings.Snapshots.RestoreOnStart;

    /// <summary>Takes a canonical snapshot for hashing. Returns null if the state machine provides none.</summary>
    /// <param name="failure">Why taking a snapshot has failed; null if it has not.</param>
    /// <param name="verb">What the log says has failed, if taking the snapshot does.</param>
    /// <param name="isRecorded">Whether a later replay will be compared with the hash.</param>
    public ICanonicalSnapshot? TakeCanonicalSnapshot(out Exception? failure, string verb = "hash", bool isRecorded = false)
    {
        state.Commit();
        failure = null;
        try
        {
            var snapshot = TakeCanonicalSnapshotOrThrow();
            return isRecorded && snapshot is not null ? state.Trials.PrecedeHash(snapshot) : snapshot;
        }
        catch (Exception exception)
        {
            failure = exception;
            OnReadFailed(verb, exception);
            return null;
        }
    }

    /// <summary>Takes a canonical snapshot of a committed state. Returns null if the state machine provides none.</summary>
    public ICanonicalSnapshot? TakeCanonicalSnapshotOrThrow()
    {
        if (!IsAtAppliedIndex)
        {
            return null;
        }

        var snapshot = state.TakeView();
        if (snapshot is not ICanonicalSnapshot)
        {
            snapshot.Dispose();
        }

        return snapshot as ICanonicalSnapshot;
    }

    public IActorRef Start(IEnumerable<long> steps, IDisposable? resource, long bytesPerSecond)
    {
        var props = Props.Create(() => new PacedReader(steps, resource, bytesPerSecond)).On(DiskWorkers.Dispatcher);
        return SpawnNumbered(props, "reader");
    }

    public IActorRef SpawnNumbered(Props props, string kind) => Spawn(props, $"{kind}-{++_readersStarted}");

    public IActorRef Spawn(Props props, string name)
    {
        var reader = replica.Actor.Watch(replica.Actor.ActorOf(props, name));
        _readers.Add(reader);
        return reader;
    }

    public IEnumerable<IActorRef> Named(string prefix) =>
        _readers.Where(reader => reader.Path.Name.StartsWith(prefix, StringComparison.Ordinal));

    public bool TryForget(IActorRef ended) => _readers.Remove(ended);

    /// <summary>Reports the end of a check to the node, whose health fails until a check that could not run has run.</summary>
    public void OnCheckEnded(BackgroundCheck check, Exception? failure) =>
        replica.Node.Tell(new BackgroundCheckEnded(check, failure is StateDamagedException ? null : failure?.Message));

    public void OnReadFailed(string verb, Exception? failure)
    {
        if (failure is StateDamagedException damage)
        {
            replica.Control.ReportDamage(damage);
        }
        else if (failure is not null)
        {
            replica.Log.Warning(failure, "{Server} failed to {Verb} its state", replica.Settings.PersistenceId, verb);
        }
    }
}
