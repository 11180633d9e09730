namespace Raft.Actors.Client;

/// <summary>
/// The client side of a session: assigns sequence numbers and tracks the pending commands in order (dissertation 6.3).
/// </summary>
/// <remarks>
/// The group retains a result until the client has no pending command at or below its sequence number, and it retains at most
/// <c>SessionRegistered.MaxResults</c> per session. The client therefore keeps its sequence numbers within a window of that
/// size, which it learns at registration. The group may still reject a command, and then also rejects the commands in flight
/// behind it, each at the cost of a log entry. The client then halves the window, and grows it by one after each successful
/// round, like TCP's congestion control.
/// </remarks>
/// <param name="clientPath">The name under which the leader's admission control gives the session its share.</param>
internal sealed class ClientSessionState(ActorPath clientPath)
{
    private const int MaxIdleResults = 256;

    // A renewal waits behind the commands in flight, on the link and in the leader's journal. This fills a link of 100 MiB/s
    // whose round trip takes 80 ms.
    private const long MaxPendingBytes = 8 * 1024 * 1024;

    private static readonly IComparer<ClientCall> OperatorsFirst = Comparer<ClientCall>.Create(static (left, right) =>
        (left.OnOverload != OverloadPolicy.Overtake, left.Number)
            .CompareTo((right.OnOverload != OverloadPolicy.Overtake, right.Number)));

    private readonly LinkedList<ClientCall> _pending = new();
    private long _sequence;
    private long _pendingBytes;
    private int _maxWindow;
    private int _window;
    private int _completedInRound;

    // The last sequence number assigned when the window was halved. Rejections of commands up to it do not halve it again,
    // until they are resent.
    private long _halvedAt;

    // The last sequence number assigned when a command needed a retry. A new command that was sent behind those would be
    // rejected too, and so on without end, so it waits until they have completed.
    private long _retriedAt;

    // The highest LowestPendingSequence that was sent in a new command or a keep-alive.
    private long _reportedSequence;

    /// <summary>The session id; 0 while there is no session.</summary>
    public long Id { get; private set; }

    public ActorPath ClientPath => clientPath;

    public SlowStart SlowStart { get; } = new();

    /// <summary>The commands that have no sequence number yet, in the order in which they get one.</summary>
    public SortedSet<ClientCall> Waiting { get; } = new(OperatorsFirst);

    /// <summary>Whether a registration is pending, or has just failed.</summary>
    public bool IsRegistering { get; set; }

    /// <summary>The latest registration; null if there was none.</summary>
    public ClientCall? Registration { get; set; }

    /// <summary>Why there is no session; null if there is one, or if no attempt has failed.</summary>
    public RaftFailure? RegistrationFailure => Id == 0 ? Registration?.LastFailure : null;

    /// <summary>The number of pending commands.</summary>
    public int Count => _pending.Count;

    /// <summary>The size of the pending commands.</summary>
    public long PendingBytes => _pendingBytes;

    /// <summary>The oldest pending command; null if there is none. It may belong to a session that has ended.</summary>
    public ClientCall? Oldest => _pending.First?.Value;

    /// <summary>The newest pending command; null if there is none.</summary>
    public ClientCall? Newest => _pending.Last?.Value;

    /// <summary>Whether a session exists and can take another command.</summary>
    public bool HasCapacity => Id > 0 && IsInWindow(_sequence + 1) && LowestPendingSequence > _retriedAt
        && Count < SlowStart.Window && _pendingBytes < MaxPendingBytes;

    /// <summary>
    /// Whether the client is idle while the group retains many of its results. They count towards the byte limit of all
    /// sessions, so they should not wait for the next periodic keep-alive.
    /// </summary>
    public bool HasResultsToRelease => Id > 0 && Oldest is null && LowestPendingSequence - _reportedSequence > MaxIdleResults;

    /// <summary>The lowest pending sequence number, or the next one to assign if none is pending.</summary>
    private long LowestPendingSequence => Oldest?.Session!.Sequence ?? _sequence + 1;

    /// <summary>Starts using a newly registered session. No command may be pending.</summary>
    /// <param name="id">The session id.</param>
    /// <param name="maxResults">The number of results that the session retains.</param>
    public void Begin(long id, int maxResults)
    {
        Id = id;
        _sequence = 0;
        _reportedSequence = 1;
        _maxWindow = _window = Math.Max(1, maxResults);
        _completedInRound = 0;
        _halvedAt = 0;
        _retriedAt = 0;
    }

    /// <summary>Records that the session has ended. Its commands stay pending until each is removed.</summary>
    public void End() => Id = 0;

    /// <summary>Assigns the next sequence number to a command.</summary>
    public void Add(ClientCall call)
    {
        _reportedSequence = LowestPendingSequence;
        _sequence++;
        _pendingBytes += call.PayloadBytes;
        call.Position = _pending.AddLast(call);
        call.Session = CreateStamp(call, _sequence, _reportedSequence);
    }

    /// <summary>Creates a keep-alive, which also releases the results of completed commands.</summary>
    public KeepSessionAlive CreateKeepAlive()
    {
        _reportedSequence = LowestPendingSequence;
        return new KeepSessionAlive(Id, LowestPendingSequence);
    }

    /// <summary>Updates a command's numbers before it is resent, so that it no longer waits for abandoned commands.</summary>
    public void Restamp(ClientCall call)
    {
        _halvedAt = 0;
        call.Session = CreateStamp(call, call.Session!.Sequence, LowestPendingSequence);
    }

    /// <summary>Returns the command after another one, if it is parked and the window has room for it; otherwise null.</summary>
    public ClientCall? FindParkedAfter(ClientCall call) =>
        call.Position?.Next?.Value is { IsParked: true } next && IsInWindow(next.Session!.Sequence) ? next : null;

    /// <summary>
    /// Releases the sequence number of a command that has completed or was abandoned. It will never be sent again.
    /// </summary>
    public void Remove(ClientCall call)
    {
        _pending.Remove(call.Position!);
        call.Position = null;
        _pendingBytes -= call.PayloadBytes;
        if (_window < _maxWindow && ++_completedInRound >= _window)
        {
            _completedInRound = 0;
            _window++;
        }
    }

    /// <summary>Holds new commands back, because a pending one needs a retry.</summary>
    public void OnRetryNeeded() => _retriedAt = _sequence;

    /// <summary>Halves the window after the group rejected a command because too many were in flight.</summary>
    public void OnRefused(CommandSession command)
    {
        if (command.Sequence > _halvedAt)
        {
            _halvedAt = _sequence;
            _window = Math.Max(1, _window / 2);
            _completedInRound = 0;
        }
    }

    private bool IsInWindow(long sequence) => sequence - LowestPendingSequence < _window;

    private CommandSession CreateStamp(ClientCall call, long sequence, long lowestPending) =>
        new(Id, sequence, lowestPending) { PreviousSequence = call.Position!.Previous?.Value.Session!.Sequence ?? 0 };
}
