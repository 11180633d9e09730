using Akka.Event;
using Raft.Actors.Common.Dispatch;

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
    private readonly ClientSessionState _mainSession = CreateSession(Context.Self.Path.Name);
    private readonly ClientSessionState _bypassSession = CreateSession($"{Context.Self.Path.Name}-bypass");

    private static ClientSessionState CreateSession(string name) => new(ResponseRef.GetClientPath(Context.Self, name));

    /// <summary>Sends a new command, or queues it until the session can take it.</summary>
    private void StartCommand(ClientCall call)
    {
        var session = call.Owner;
        if (session.Count == 0 && session.Waiting.Count == 0)
        {
            session.SlowStart.OnIdle(Now);
        }

        if (session.HasCapacity)
        {
            session.Add(call);
            SendAttempt(call);
        }
        else
        {
            Enqueue(call, session.Waiting);
        }
    }

    /// <summary>
    /// Retries a command that has a sequence number: after a delay if it is the oldest, otherwise after that one.
    /// </summary>
    private void RetryCommand(ClientCall call, TimeSpan delay)
    {
        var session = call.Owner;
        session.OnRetryNeeded();
        if (call.Unsupported is { } unsupported && call != session.Newest)
        {
            Finish(call, call.ToFinalFailure(unsupported));
        }
        else if (call == session.Oldest && delay > TimeSpan.Zero)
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
    private void SendWaitingCommands(ClientSessionState session)
    {
        // An upgrade can take hours, and the later commands do not depend on it.
        if (session.Waiting.Count > 0 && session.Newest is { Unsupported: { } unsupported } blocking)
        {
            Finish(blocking, blocking.ToFinalFailure(unsupported));
        }

        while (session.Oldest is { IsParked: true } oldest)
        {
            if (!TryShed(oldest))
            {
                ResendFrom(oldest);
            }
        }

        while (session.HasCapacity && session.Waiting.Min is { } next)
        {
            Dequeue(next, session.Waiting);
            if (!TryShed(next))
            {
                StartCommand(next);
            }
        }

        // A command of the expired session may still start over, and must then precede the waiting ones.
        if (session.Id == 0 && session.Oldest is null && session.Waiting.Count > 0 && !session.IsRegistering)
        {
            session.IsRegistering = true;
            session.Registration = Start(new RegisterSession(), SendMode.Immediate, _settings.Timeout, session);
        }

        if (session.HasResultsToRelease)
        {
            SendKeepAlive(session);
        }
    }

    /// <summary>Resends the oldest command, and the parked commands that directly follow it.</summary>
    private void ResendFrom(ClientCall oldest)
    {
        var session = oldest.Owner;
        if (session.Id == 0)
        {
            RestartOrFail(oldest);
            return;
        }

        for (var call = oldest; call is not null; call = call.IsAwaitingResponse ? session.FindParkedAfter(call) : null)
        {
            session.Restamp(call);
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

        call.Owner.Remove(call);
        call.Reset();
        Enqueue(call, call.Owner.Waiting);
    }

    private void SendKeepAlive(ClientSessionState session) =>
        Start(session.CreateKeepAlive(), SendMode.Immediate, _settings.Timeout, session);

    private void OnRegistered(ClientSessionState session, SessionRegistered registered)
    {
        session.IsRegistering = false;
        session.Begin(registered.SessionId, registered.MaxResults);
        Timers.StartPeriodicTimer(new KeepAliveDue(session), new KeepAliveDue(session), registered.Timeout / 3);
        _logger.Info("The client of group {Group} registered session {SessionId}", _settings.Group, registered.SessionId);
    }

    private void OnRegistrationFailed(ClientSessionState session, object response)
    {
        // A client whose certificate may not write never gets a session, and its callers must learn why.
        while (response is InvalidRequest && session.Waiting.Min is { } waiting)
        {
            Finish(waiting, response);
        }

        session.IsRegistering = session.Waiting.Count > 0;
        if (session.IsRegistering)
        {
            Timers.StartSingleTimer(new RegistrationDue(session), new RegistrationDue(session), _settings.MaxBackoff);
        }
    }

    private void OnSessionExpired(ClientSessionState session, long sessionId)
    {
        if (sessionId == session.Id && sessionId > 0)
        {
            _logger.Warning("Session {SessionId} of the client of group {Group} expired; the client will register a new one",
                sessionId, _settings.Group);
            session.End();
            Timers.Cancel(new KeepAliveDue(session));
        }
    }

    private sealed record KeepAliveDue(ClientSessionState Session) : INoSerializationVerificationNeeded;

    private sealed record RegistrationDue(ClientSessionState Session) : INoSerializationVerificationNeeded;
}
