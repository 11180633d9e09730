using Akka.Event;

namespace Raft.Actors.Client;

/// <summary>
/// Session handling. The session is registered for the first command that needs one, and kept alive from then on.
/// </summary>
/// <remarks>
/// Each command names the pending command before it, and the group's session table applies it only after that one. So that
/// retries succeed, they are sent in order too: only the oldest command retries on a timer, and the others are parked until it
/// is sent or has completed.
/// </remarks>
internal sealed partial class RaftClientActor
{
    private static readonly IComparer<ClientCall> OperatorsFirst = Comparer<ClientCall>.Create(static (left, right) =>
        (left.OnOverload != OverloadPolicy.Overtake, left.Number)
            .CompareTo((right.OnOverload != OverloadPolicy.Overtake, right.Number)));

    private readonly SortedSet<ClientCall> _waitingForSession = new(OperatorsFirst);
    private readonly ClientSessionState _session = new();
    private bool _isRegistering;
    private ClientCall? _registration;

    private RaftFailure? RegistrationFailure => _session.Id == 0 ? _registration?.LastFailure : null;

    /// <summary>Sends a new command, or queues it until the session can take it.</summary>
    private void StartCommand(ClientCall call)
    {
        if (_session.Count == 0 && _waitingForSession.Count == 0)
        {
            _session.SlowStart.OnIdle(Now);
        }

        if (_session.HasCapacity)
        {
            _session.Add(call);
            SendAttempt(call);
        }
        else
        {
            Enqueue(call, _waitingForSession);
        }
    }

    /// <summary>
    /// Retries a command that has a sequence number: after a delay if it is the oldest, otherwise after that one.
    /// </summary>
    private void RetryCommand(ClientCall call, TimeSpan delay)
    {
        _session.OnRetryNeeded();
        if (call.Unsupported is { } unsupported && call != _session.Newest)
        {
            Finish(call, call.ToFinalFailure(unsupported));
        }
        else if (call == _session.Oldest && delay > TimeSpan.Zero)
        {
            call.Unpark();
            Schedule(call, Now + delay);
        }
        else
        {
            call.Park();
            Schedule(call, call.Deadline);
        }
    }

    /// <summary>Sends the commands that no longer have to wait, and registers a session if they need one.</summary>
    private void SendWaitingCommands()
    {
        // An upgrade can take hours, and the later commands do not depend on it.
        if (_waitingForSession.Count > 0 && _session.Newest is { Unsupported: { } unsupported } blocking)
        {
            Finish(blocking, blocking.ToFinalFailure(unsupported));
        }

        while (_session.Oldest is { IsParked: true } oldest)
        {
            if (!TryShed(oldest))
            {
                ResendFrom(oldest);
            }
        }

        while (_session.HasCapacity && _waitingForSession.Min is { } next)
        {
            Dequeue(next, _waitingForSession);
            if (!TryShed(next))
            {
                StartCommand(next);
            }
        }

        // A command of the expired session may still start over, and must then precede the waiting ones.
        if (_session.Id == 0 && _session.Oldest is null && _waitingForSession.Count > 0 && !_isRegistering)
        {
            _isRegistering = true;
            _registration = Start(new RegisterSession(), SendMode.Immediate, _settings.Timeout, null);
        }

        if (_session.HasResultsToRelease)
        {
            SendKeepAlive();
        }
    }

    /// <summary>Resends the oldest command, and the parked commands that directly follow it.</summary>
    private void ResendFrom(ClientCall oldest)
    {
        if (_session.Id == 0)
        {
            RestartOrFail(oldest);
            return;
        }

        for (var call = oldest; call is not null; call = call.IsAwaitingResponse ? _session.FindParkedAfter(call) : null)
        {
            _session.Restamp(call);
            SendAttempt(call);
        }
    }

    /// <summary>Queues a command of an expired session for the next one, unless it may have been applied.</summary>
    private void RestartOrFail(ClientCall call)
    {
        if (call.MayHaveBeenApplied)
        {
            Finish(call, new SessionExpired(call.Session!.SessionId));
            return;
        }

        _session.Remove(call);
        call.Reset();
        Enqueue(call, _waitingForSession);
    }

    private void SendKeepAlive() => Start(_session.CreateKeepAlive(), SendMode.Immediate, _settings.Timeout, null);

    private void OnRegistered(SessionRegistered registered)
    {
        _isRegistering = false;
        _session.Begin(registered.SessionId, registered.MaxResults);
        Timers.StartPeriodicTimer(Tick.KeepAlive, Tick.KeepAlive, registered.Timeout / 3);
        _logger.Info("The client of group {Group} registered session {SessionId}", _settings.Group, registered.SessionId);
    }

    private void OnRegistrationFailed(object response)
    {
        // A client whose certificate may not write never gets a session, and its callers must learn why.
        while (response is InvalidRequest && _waitingForSession.Min is { } waiting)
        {
            Finish(waiting, response);
        }

        _isRegistering = _waitingForSession.Count > 0;
        if (_isRegistering)
        {
            Timers.StartSingleTimer(Tick.Register, Tick.Register, _settings.MaxBackoff);
        }
    }

    private void OnSessionExpired(long sessionId)
    {
        if (sessionId == _session.Id && sessionId > 0)
        {
            _logger.Warning("Session {SessionId} of the client of group {Group} expired; the client will register a new one",
                sessionId, _settings.Group);
            _session.End();
            Timers.Cancel(Tick.KeepAlive);
        }
    }
}
