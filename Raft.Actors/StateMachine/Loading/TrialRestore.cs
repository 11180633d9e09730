using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage.Restore;

namespace Raft.Actors.StateMachine.Loading;

/// <summary>
/// Tries a manual restore of an on-disk state in a second state machine, which has a temporary directory. The real one restores
/// in place and applies no commands meanwhile, so it begins only once the upload is known to work and to fit.
/// </summary>
/// <remarks>
/// Moving the trial's directory into place would save the second restore, but views and queries on other threads still use the
/// running instance.
/// </remarks>
internal sealed class TrialRestore : IStateMachineRestore
{
    private const long BytesPerMeasurement = 1024 * 1024;

    private readonly ReplicaContext _replica;
    private readonly RestoreFiles _files;
    private readonly byte[] _bookmark;
    private IDurableStateMachine? _machine;
    private IStateMachineRestore? _restore;
    private long _unmeasuredBytes = BytesPerMeasurement;

    private TrialRestore(ReplicaContext replica, RestoreFiles files)
    {
        _replica = replica;
        _files = files;
        _bookmark = new Bookmark(default, 0, 0, 0, 0).Write(new SessionTable(replica.Codec));
    }

    /// <exception cref="RestoreObstacleException">No second state machine can run beside the first.</exception>
    public static IStateMachineRestore Begin(ReplicaContext replica, IStateMachine running)
    {
        var files = replica.Resources.Files ?? throw new RestoreObstacleException("it has no directory for a restore");
        var trial = new TrialRestore(replica, files);
        var guarded = replica.Guard.Wrap(trial);
        try
        {
            trial.Open(running);
            return guarded;
        }
        catch (Exception failure)
        {
            guarded.Dispose();
            throw new RestoreObstacleException(
                $"a second state machine failed to start in a temporary directory, to try the restore there: {failure.Message} "
                + "(docs/guide/state-on-disk.md, Back up and restore)");
        }
    }

    public void Add(ReadOnlyMemory<byte> block)
    {
        _unmeasuredBytes += block.Length;
        if (_unmeasuredBytes >= BytesPerMeasurement)
        {
            _unmeasuredBytes = 0;
            RequireRoom(0);
        }

        _restore!.Add(block);
    }

    /// <summary>Takes the trial to its end, because a database may reject a transaction as late as its commit.</summary>
    public void Check()
    {
        _restore!.Check();
        _restore.Complete();
        EndRestore();

        // A database writes a transaction twice: to its write-ahead log, and then to its file. The first copy exists by now.
        RequireRoom(_files.MeasureTrial());
        _machine!.Commit(_bookmark);
        Dispose();
    }

    public void Complete() => throw new InvalidOperationException("a trial never replaces the state");

    public void Dispose()
    {
        EndRestore();
        try
        {
            using var machine = _machine;
            _machine = null;
        }
        finally
        {
            _files.DeleteTrial();
        }
    }

    private void Open(IStateMachine running)
    {
        var machine = (_replica.Resources.CreateTrialMachine ?? _replica.Factory)();
        if (ReferenceEquals(machine, running))
        {
            throw new InvalidOperationException("the factory returned the running instance instead of a new one");
        }

        _machine = (IDurableStateMachine)machine;

        // The trial would replace that state, which is probably the running one.
        if (!_machine.Open(_files.CreateTrial()).IsEmpty)
        {
            throw new InvalidOperationException("Open returned a bookmark for an empty directory, so it uses files elsewhere");
        }

        (_machine as ITrialState)?.MarkAsTrial();
        _machine.Commit(_bookmark);
        _restore = _replica.Guard.Wrap(_machine.BeginRestore());
    }

    private void EndRestore()
    {
        using var restore = _restore;
        _restore = null;
    }

    private void RequireRoom(long bytes)
    {
        if (_replica.Space.FindRestoreShortage(bytes) is { } shortage)
        {
            throw new RestoreObstacleException(shortage);
        }
    }
}
