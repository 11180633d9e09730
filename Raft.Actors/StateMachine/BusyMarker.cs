namespace Raft.Actors.StateMachine;

/// <summary>
/// Shows since when the state machine actor has been handling its current message. An actor that the application's code blocks
/// can send nothing, so the node reads this for its status. Only the actor writes it.
/// </summary>
internal sealed class BusyMarker
{
    private const long Idle = long.MinValue;

    private long _since = Idle;

    /// <summary>The time on the monotonic clock at which the current message or query began; null while idle.</summary>
    public TimeSpan? Since
    {
        get => Volatile.Read(ref _since) is not Idle and var ticks ? new TimeSpan(ticks) : null;
        set => Volatile.Write(ref _since, value?.Ticks ?? Idle);
    }
}
