namespace Raft.Partitions.Client;

/// <summary>
/// Keeps a router's commands for one hash slot in order while the slot moves. A partition's session orders the commands that
/// are sent there, so all commands in flight go to one partition. After a refusal they are sent one at a time, oldest first,
/// until a partition serves the slot again.
/// </summary>
internal sealed class SlotCommands
{
    private static readonly IComparer<RoutedCall> ArrivalOrder =
        Comparer<RoutedCall>.Create(static (left, right) => left.Number.CompareTo(right.Number));

    private readonly SortedSet<RoutedCall> _held = new(ArrivalOrder);
    private int _partition;
    private int _inFlight;
    private bool _isRefused;

    // The numbers of the last command that was sent, and of the newest ones that may have been applied, whose outcome is
    // unknown, and that a partition's session has admitted.
    private long _lastSent;
    private long _newestApplied;
    private long _newestUnknown;
    private long _newestAdmitted;

    /// <summary>The oldest command that waits to be sent; null if there is none.</summary>
    public RoutedCall? Next => _held.Min;

    /// <summary>The commands that wait to be sent, oldest first.</summary>
    public IEnumerable<RoutedCall> Held => _held;

    /// <summary>Whether the commands wait for the router's next round of retries.</summary>
    public bool IsBackingOff { get; set; }

    /// <summary>
    /// The partition that may still apply a command which the router has given up on; null if there is none. The slot could
    /// return there, so the next command goes there too: once its session has admitted that one, it refuses all earlier ones.
    /// </summary>
    public int? UnsettledPartition => _newestUnknown > _newestAdmitted ? _partition : null;

    public void Hold(RoutedCall call) => _held.Add(call);

    public void Release(RoutedCall call) => _held.Remove(call);

    /// <summary>
    /// Returns whether a later command may have been applied. That happens if a move is aborted between two commands in flight.
    /// </summary>
    public bool IsOvertaken(RoutedCall call) => call.Number < _newestApplied;

    /// <summary>Returns whether the oldest unsent command can go to a partition without breaking the order.</summary>
    public bool MaySend(RoutedCall call, int partition) =>
        !IsBackingOff && (_inFlight == 0 || (!_isRefused && partition == _partition && call.Number > _lastSent));

    public void OnSent(RoutedCall call, int partition)
    {
        if (partition != _partition)
        {
            // The previous partition has settled, or no longer exists.
            _newestUnknown = 0;
            _partition = partition;
        }

        // A refused command is sent again, and the refusals so far say nothing about this attempt.
        _newestAdmitted = Math.Min(_newestAdmitted, call.Number - 1);
        _lastSent = call.Number;
        _inFlight++;
    }

    /// <summary>Records that the partition has responded that it does not serve the slot.</summary>
    public void OnRefused(RoutedCall call)
    {
        _inFlight--;
        _isRefused = true;
        OnAdmitted(call);
    }

    /// <summary>Records the final outcome of a command that was sent.</summary>
    public void OnCompleted(RoutedCall call, RaftOutcome outcome)
    {
        _inFlight--;
        if (outcome == RaftOutcome.NotDone)
        {
            return;
        }

        _newestApplied = Math.Max(_newestApplied, call.Number);
        if (outcome == RaftOutcome.Unknown)
        {
            _newestUnknown = Math.Max(_newestUnknown, call.Number);
            return;
        }

        _isRefused = false;
        OnAdmitted(call);
    }

    private void OnAdmitted(RoutedCall call) => _newestAdmitted = Math.Max(_newestAdmitted, call.Number);
}
