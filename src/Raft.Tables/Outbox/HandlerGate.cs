namespace Raft.Tables.Outbox;

/// <summary>
/// Confines a process's outbox handlers to the time in which its application runs. They may need any of its services and actors,
/// which start after the servers, and stop before them.
/// </summary>
/// <param name="isRunning">Returns whether the application has started, and is not stopping.</param>
internal sealed class HandlerGate(Func<bool> isRunning)
{
    private readonly TaskCompletionSource _drained = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isClosed;
    private int _running;

    public bool IsOpen => !_isClosed && isRunning();

    public void Enter() => Interlocked.Increment(ref _running);

    public void Exit()
    {
        if (Interlocked.Decrement(ref _running) == 0 && _isClosed)
        {
            _drained.TrySetResult();
        }
    }

    /// <summary>Starts no more handlers, and returns a task that completes when the others have returned.</summary>
    public Task CloseAsync()
    {
        Enter();
        _isClosed = true;
        Exit();
        return _drained.Task;
    }
}
