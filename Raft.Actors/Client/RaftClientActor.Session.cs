using Akka.Event;

namespace Raft.Actors.Client;

/// <summary>
/// Session handling. The session is registered for the first command that needs one, and kept alive from then on.
/// </summary>
internal sealed partial class RaftClientActor
{
    private readonly SortedSet<ClientCall> _waitingForSession = new(ArrivalOrder);
    private readonly ClientSessionState _session = new();
    private bool _isRegistering;

    private void Register()
    {
        if (!_isRegistering && _session.Id == 0)
        {
            _isRegistering = true;
            Start(new RegisterSession(), SendMode.Immediate, _settings.Timeout, null);
        }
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
        _isRegistering = false;

        // A client whose certificate may not write never gets a session, and its callers must learn why.
        while (response is InvalidRequest && _waitingForSession.Min is { } waiting)
        {
            Finish(waiting, response);
        }

        if (_waitingForSession.Count > 0)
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
