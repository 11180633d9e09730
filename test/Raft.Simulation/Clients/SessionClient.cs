using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A client with a session. It keeps several commands in flight and retries each, on any server, until it gets a response,
/// and sometimes once more afterwards. It checks that every result of a command equals the first.
/// </summary>
internal sealed class SessionClient : ISimulatedClient
{
    private readonly SimulatedWorld _world;
    private readonly ClientLoad _load;
    private readonly History _history;
    private readonly SeededRandom _random;
    private readonly RequestSender _caller;
    private readonly int _number;
    private readonly SortedDictionary<long, Call> _inFlight = [];
    private long _session;
    private readonly double _clockDrift;
    private long _sequence;
    private TimeSpan _timeout;
    private TimeSpan _usedAt;
    private bool _isClosed;
    private bool _isFinishing;

    public SessionClient(
        SimulatedWorld world, CheckedGroup group, ClientLoad load, History history, int number, double clockDrift)
    {
        _world = world;
        _load = load;
        _history = history;
        _number = number;
        _clockDrift = clockDrift;
        _random = SeededRandom.Stream(world.Seed, $"session client {number}");
        _caller = new RequestSender(world, group, history, $"s{number}", _random);
        After(_random.Around(load.ThinkTime), Register);
    }

    public bool IsFinished { get; private set; }

    public string PendingDescription => _session == 0
        ? $"client {_number} has no session"
        : $"client {_number} is waiting for commands {string.Join(", ", _inFlight.Keys)} of session {_session}";

    public void Finish() => _isFinishing = true;

    private void After(TimeSpan time, Action action) => _world.Schedule(time + TimeSpan.FromTicks(1), null, action);

    private void Register()
    {
        if (IsFinished)
        {
            return;
        }

        var isCompleted = false;
        var askedAt = _world.Elapsed;
        Ask(new RegisterSession(), response =>
        {
            if (!isCompleted && response is SessionRegistered registered)
            {
                (_timeout, _usedAt, _isClosed) = (registered.Timeout, askedAt, false);
                Begin(registered.SessionId);
            }
            else if (!isCompleted)
            {
                After(_random.Around(_load.ThinkTime), Register);
            }

            isCompleted = true;
        });
        After(_load.RequestTimeout, () =>
        {
            if (!isCompleted)
            {
                isCompleted = true;
                Register();
            }
        });
    }

    private void Begin(long session)
    {
        (_session, _sequence) = (session, 0);
        for (var slot = 0; slot < _load.CommandsInFlight; slot++)
        {
            After(_random.Around(_load.ThinkTime), () => NextCommand(session));
        }
    }

    private void NextCommand(long session)
    {
        if (IsFinished || session != _session)
        {
            return;
        }

        if (!_isFinishing && _inFlight.Count == 0 && _random.Chance(0.1))
        {
            // The response is ignored, because the next command reveals the outcome.
            var closes = _random.Chance(0.3);
            _isClosed |= closes;
            Ask(closes ? new CloseSession(session) : new KeepSessionAlive(session, _sequence + 1), static _ => { });
        }

        var key = _random.Next(_load.Keys);
        var kind = _random.Pick(
            OperationKind.Write, OperationKind.Write, OperationKind.CompareAndSet, OperationKind.ReadThroughLog);
        var operation = _history.Call(_number, kind, key, _history.LastKnown(key));
        var call = new Call(operation, session, ++_sequence, _isFinishing) { FirstSentAt = _world.Elapsed };
        _inFlight.Add(call.Sequence, call);
        Send(call);
    }

    private void Send(Call call)
    {
        if (call.Session != _session)
        {
            return;
        }

        var operation = call.Operation;
        var command = new RegisterCommand(operation.Id, operation.Kind, operation.Key, operation.Value, operation.Expected);
        var lowest = _inFlight.Count > 0 ? Math.Min(_inFlight.First().Key, call.Sequence) : call.Sequence;
        var attempt = ++call.Attempts;
        var apply = new Apply(command.ToBytes()) { Session = new CommandSession(call.Session, call.Sequence, lowest) };
        Ask(apply, response => OnResponse(call, attempt, response));
        After(_load.RequestTimeout, () => Retry(call, attempt));
    }

    /// <summary>Resends a command, unless it has already been resent or has a result.</summary>
    private void Retry(Call call, int attempt)
    {
        if (call.Attempts == attempt && call.IsWaiting)
        {
            Send(call);
        }
    }

    private void OnResponse(Call call, int attempt, object response)
    {
        switch (response)
        {
            case Applied applied:
                OnApplied(call, applied);
                break;
            case SessionExpired:
                OnExpired(call);
                break;
            case ResultNotRetained when call.IsWaiting && call.Session == _session:
                _history.Report($"{call} is still pending, but got the response {response}");
                break;
            case RaftFailure:
                // Only this attempt failed, so retry the command with the same sequence number.
                After(_random.Around(_load.ThinkTime), () => Retry(call, attempt));
                break;
        }
    }

    private void OnApplied(Call call, Applied applied)
    {
        var result = (applied.Index, applied.Term, Client.DecodeValue(applied.Result));
        if (call.FirstResult is { } first && first != result)
        {
            _history.Report($"{call} first returned {first} and then {result}");
        }

        if (call.FirstResult is not null)
        {
            return;
        }

        call.FirstResult = result;
        call.IsWaiting = false;
        _history.Acknowledge(call.Operation, applied.Index, applied.Term, result.Item3);
        if (_isFinishing && call.IsLast)
        {
            IsFinished = true;
        }

        if (call.Session != _session)
        {
            return;
        }

        _usedAt = call.FirstSentAt > _usedAt ? call.FirstSentAt : _usedAt;
        if (_random.Chance(0.05))
        {
            Send(call);
        }

        _inFlight.Remove(call.Sequence);
        After(_random.Around(_load.ThinkTime), () => NextCommand(call.Session));
    }

    /// <summary>
    /// Handles an expired session. An earlier attempt of the command may have been applied, but no later attempt may be.
    /// </summary>
    private void OnExpired(Call call)
    {
        _history.OnSessionEnded(call.Operation);
        if (call.Session == _session)
        {
            CheckNotExpiredEarly(call);
            _session = 0;
            _inFlight.Clear();
            After(_random.Around(_load.ThinkTime), Register);
        }
    }

    /// <summary>
    /// Checks that a session does not expire early. An applied command extends its session by the session timeout, measured
    /// on the leaders' monotonic clocks regardless of wall clocks.
    /// </summary>
    private void CheckNotExpiredEarly(Call call)
    {
        var idleTime = (_world.Elapsed - _usedAt) * (1 + _clockDrift);
        if (!_isClosed && idleTime + TimeSpan.FromMilliseconds(2) < _timeout)
        {
            _history.Report(
                $"{call} was rejected as expired {idleTime} after its session was last used, but the session timeout is "
                    + $"{_timeout}");
        }
    }

    /// <summary>
    /// Sends a request. After all faults have ended, it always follows the leader hint, because a one-second session would
    /// expire before a client that ignores hints reached the leader twice.
    /// </summary>
    private void Ask(IRaftRequest request, Action<object> onResponse) =>
        _caller.Ask(request, _isFinishing ? 1 : _load.FollowsHintRate, onResponse);

    private sealed class Call(Operation operation, long session, long sequence, bool isLast)
    {
        public Operation Operation => operation;

        public long Session => session;

        public long Sequence => sequence;

        /// <summary>Whether the command was started after all faults had ended.</summary>
        public bool IsLast => isLast;

        public int Attempts { get; set; }

        /// <summary>The time of the first attempt, which is a lower bound on when the command used the session.</summary>
        public required TimeSpan FirstSentAt { get; init; }

        public bool IsWaiting { get; set; } = true;

        public (long Index, long Term, long Result)? FirstResult { get; set; }

        public override string ToString() => $"command {sequence} of session {session} ({operation})";
    }
}
