using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// Shows what the state machine actor is doing, and since when. An actor that the application's code blocks can send nothing,
/// so the node reads this for its status.
/// </summary>
internal sealed class BusyMarker
{
    private const long Idle = long.MinValue;

    private long _since = Idle;
    private long _querySince = Idle;
    private long _batchEnd;
    private long _commandEndedAt = Idle;
    private long _lastCommand;
    private volatile bool _isEvaluating;

    /// <summary>The time that commands take.</summary>
    public CommandMeter Commands { get; } = new();

    /// <summary>The time that a typed state machine's handlers take on the leader, before their commands are logged.</summary>
    public ServiceTimeMeter HandlerTime { get; } = new();

    /// <summary>The time that committed commands take.</summary>
    public ServiceTimeMeter ApplyTime { get; } = new();

    /// <summary>The request of a stopping node, which may wait behind a backlog of entries. Only the node writes it.</summary>
    public RecordStop? PendingStop
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether the handlers of commands are running. They have a time limit of their own.</summary>
    public bool IsEvaluating
    {
        get => _isEvaluating;
        set => _isEvaluating = value;
    }

    /// <summary>The time on the monotonic clock at which the current message or query began; null while idle.</summary>
    public TimeSpan? Since
    {
        get => Read(ref _since);
        set => Volatile.Write(ref _since, value?.Ticks ?? Idle);
    }

    /// <summary>The time at which the current query began; null while none runs.</summary>
    public TimeSpan? QuerySince
    {
        get => Read(ref _querySince);
        set => Volatile.Write(ref _querySince, value?.Ticks ?? Idle);
    }

    /// <summary>The last index of the batch that is being applied, or that was applied last.</summary>
    public long BatchEnd
    {
        get => Volatile.Read(ref _batchEnd);
        set => Volatile.Write(ref _batchEnd, value);
    }

    /// <summary>The time at which the last command ended. It shows progress within a batch; null before the first.</summary>
    public TimeSpan? CommandEndedAt => Read(ref _commandEndedAt);

    /// <summary>The index of that command.</summary>
    public long LastCommand => Volatile.Read(ref _lastCommand);

    public void OnCommandEnded(long index, TimeSpan now)
    {
        Volatile.Write(ref _lastCommand, index);
        Volatile.Write(ref _commandEndedAt, now.Ticks);
    }

    private static TimeSpan? Read(ref long time) => Volatile.Read(ref time) is not Idle and var ticks ? new(ticks) : null;
}
