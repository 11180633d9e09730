namespace Raft.Actors.Client;

/// <summary>
/// Load shedding (docs/reference/clients.md, Load shedding). An overloaded leader admits about a second of work, and the other
/// commands wait here. A command that is sent too late ends with an unknown outcome, so the client refuses it instead.
/// </summary>
internal sealed partial class RaftClientActor
{
    // A command is not sent in the last tenth of its timeout.
    private const double UsableShareOfTimeout = 0.9;

    // While the overload lasts, the leader refuses some of the client's commands about every second.
    private static readonly TimeSpan OverloadMemory = TimeSpan.FromSeconds(3);

    private (Overloaded Refusal, TimeSpan At)? _overload;
    private TimeSpan _lastAppliedAt;

    /// <summary>The leader's last refusal, if it is shedding load; otherwise null.</summary>
    private Overloaded? Overload => _overload is var (refusal, at) && Now - at < OverloadMemory ? refusal : null;

    /// <summary>Returns the refusal of a new command that cannot be served in time behind the earlier ones, or null.</summary>
    private Overloaded? GetOverloadRefusal(ClientRequest request)
    {
        if (Overload is not { } overload || request is not { OnOverload: OverloadPolicy.Shed, Request: Apply { Session: null } }
            || request.IsIdempotent)
        {
            return null;
        }

        var wait = overload.ServiceTime * (_mainSession.Count + _mainSession.Waiting.Count);
        return wait > (request.Timeout ?? _settings.Timeout) * UsableShareOfTimeout ? overload : null;
    }

    /// <summary>Fails a command that is about to be sent, if too little of its time is left. Returns whether it did.</summary>
    private bool TryShed(ClientCall call)
    {
        if (GetFinalOverload(call) is not { } overload || call.Deadline - Now > call.Timeout * (1 - UsableShareOfTimeout))
        {
            return false;
        }

        Finish(call, overload);
        return true;
    }

    /// <summary>Returns the overload with which a command may fail; null if there is none, or if it may be logged.</summary>
    private Overloaded? GetFinalOverload(ClientCall call) =>
        call is { Mode: SendMode.InSession, OnOverload: OverloadPolicy.Shed, MayHaveBeenApplied: false } ? Overload : null;

    /// <summary>Lets a stream's command wait for as long as the client's other commands are being applied.</summary>
    private void ExtendIfWaiting(ClientCall call)
    {
        if (call.OnOverload == OverloadPolicy.Wait)
        {
            call.RestartTimeoutAt(_lastAppliedAt);
        }
    }
}
