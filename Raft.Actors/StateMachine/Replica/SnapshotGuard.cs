namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Wraps the application's snapshots and restores, so that disposing them never throws. They are disposed on many paths, often
/// after another failure, where an exception would restart the node or leak the next resource.
/// </summary>
/// <param name="onDisposeFailed">Reports such an exception. It is called on any thread.</param>
internal sealed class SnapshotGuard(Action<Exception> onDisposeFailed)
{
    public IStateMachineSnapshot Wrap(IStateMachineSnapshot? view) => view switch
    {
        null => throw new InvalidOperationException("the state machine returned null instead of a snapshot"),
        ICanonicalSnapshot canonical => new CanonicalView(this, canonical),
        _ => new View(this, view),
    };

    /// <summary>Wraps a restore.</summary>
    /// <param name="restore">The application's restore.</param>
    /// <param name="onStateInDoubt">Receives an exception after which the restore may not have been rolled back.</param>
    public IStateMachineRestore Wrap(IStateMachineRestore? restore, Action<Exception>? onStateInDoubt = null) => restore is null
        ? throw new InvalidOperationException("the state machine returned null instead of a restore")
        : new Restore(this, restore, onStateInDoubt);

    private Exception? Release(IDisposable resource)
    {
        try
        {
            resource.Dispose();
            return null;
        }
        catch (Exception failure)
        {
            onDisposeFailed(failure);
            return failure;
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> Enumerate(Func<IEnumerable<ReadOnlyMemory<byte>>> getBlocks)
    {
        var blocks = getBlocks().GetEnumerator();
        try
        {
            while (blocks.MoveNext())
            {
                yield return blocks.Current;
            }
        }
        finally
        {
            Release(blocks);
        }
    }

    private class View(SnapshotGuard guard, IStateMachineSnapshot view) : IStateMachineSnapshot
    {
        protected SnapshotGuard Guard => guard;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => guard.Enumerate(view.Blocks);

        public void Dispose() => guard.Release(view);
    }

    private sealed class CanonicalView : View, ICanonicalSnapshot
    {
        private readonly ICanonicalSnapshot _view;

        public CanonicalView(SnapshotGuard guard, ICanonicalSnapshot view)
            : base(guard, view) => _view = view;

        public string Format => _view.Format;

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => Guard.Enumerate(_view.CanonicalBlocks);
    }

    private sealed class Restore(SnapshotGuard guard, IStateMachineRestore restore, Action<Exception>? onStateInDoubt)
        : IStateMachineRestore, IRestoreCheck
    {
        private bool _isComplete;

        public string? FindConflict() => (restore as IRestoreCheck)?.FindConflict();

        public string? FindDoubt() => (restore as IRestoreCheck)?.FindDoubt();

        public void Add(ReadOnlyMemory<byte> block) => restore.Add(block);

        public void Check() => restore.Check();

        public void Complete()
        {
            try
            {
                restore.Complete();
                _isComplete = true;
            }
            catch (Exception failure)
            {
                onStateInDoubt?.Invoke(failure);
                throw;
            }
        }

        public void Dispose()
        {
            if (guard.Release(restore) is { } failure && !_isComplete)
            {
                onStateInDoubt?.Invoke(failure);
            }
        }
    }
}
