using Raft.Actors.StateMachine;
using Raft.Actors.Watching;

namespace Raft.Simulation.Liveness;

/// <summary>
/// A watchable register with one timer. A write returns the previous value, so the history reveals a lost or repeated write.
/// </summary>
/// <param name="feed">The server's change feed.</param>
/// <param name="written">A callback that receives the index of each write.</param>
internal sealed class TimedRegister(ChangeFeed feed, Action<long> written) : IStateMachine, ITimedStateMachine, IRestoreObserver
{
    private long _value;
    private long? _firesAt;

    public bool HasFired { get; private set; }

    public TimedCommand? Next => _firesAt is { } at ? new TimedCommand(at, "fire"u8.ToArray()) : null;

    /// <summary>Applies a write (<c>long</c>), starts the timer (<c>int</c>, milliseconds), or fires it if it is due.</summary>
    public object? Apply(in Command command)
    {
        var before = _value;
        KeyChange? change = null;
        if (command.Value is long value)
        {
            _value = value;
            change = new KeyChange(command.Index, "register"u8.ToArray(), BitConverter.GetBytes(value));
            written(command.Index);
        }
        else if (command.Value is int delay)
        {
            _firesAt = command.LogTime + delay;
        }
        else if (_firesAt <= command.LogTime)
        {
            (_firesAt, HasFired) = (null, true);
        }

        feed.Applied(command, change is null ? [] : [change]);
        return before;
    }

    public object? Query(object query) => _value;

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(new Saved(_value, _firesAt, HasFired));

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => (_value, _firesAt, HasFired) = saved);

    public void OnRestored(long index) => feed.Restored(index);

    internal sealed record Saved(long Value, long? FiresAt, bool HasFired);
}
