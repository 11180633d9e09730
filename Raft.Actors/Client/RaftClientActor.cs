using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport;

namespace Raft.Actors.Client;

/// <summary>
/// Tracks a group's leader and sends requests to it. Each request is a <see cref="ClientCall"/>, which decides on retries.
/// Requests beyond the in-flight limit are queued here, in order of arrival, instead of being rejected.
/// </summary>
internal sealed partial class RaftClientActor : UntypedActor, IWithTimers
{
    // The maximum number of in-flight requests without a session. A leader admits this many from each of several clients
    // (raft.admission, raft.node-mailbox).
    private const int MaxInFlight = 4096;

    // 2 Mbit/s.
    private const int ThinLinkBytesPerSecond = 256 * 1024;

    private static readonly TimeSpan MinTimerDelay = TimeSpan.FromMilliseconds(1);

    private static readonly IComparer<ClientCall> ArrivalOrder =
        Comparer<ClientCall>.Create(static (left, right) => left.Number.CompareTo(right.Number));

    private readonly RaftClientSettings _settings;
    private readonly Func<string, IActorRef> _resolve;
    private readonly Random _random;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly KnownServers _servers;
    private readonly CallSchedule _calls = new();
    private readonly SortedSet<ClientCall> _queued = new(ArrivalOrder);
    private readonly long _frameBytes = FrameSizeCheck.GetMaxFrameSize(Context.System) - FrameSizeCheck.Overhead;
    private readonly long _firstReadId;
    private (string Address, IActorRef Server)? _lastServer;
    private long _lastNumber;
    private int _inFlight;
    private TimeSpan _timerDueAt = TimeSpan.MaxValue;

    /// <summary>Creates the actor.</summary>
    /// <param name="settings">The client's settings.</param>
    /// <param name="resolve">Resolves a server's address to the group's actor on that server.</param>
    /// <param name="seed">The seed for backoff jitter and for the choice of the first server.</param>
    /// <param name="contacts">
    /// Returns the current servers if they are tracked externally; requests wait while there are none. If null, the client
    /// starts with the configured contacts and follows the group's membership.
    /// </param>
    public RaftClientActor(
        RaftClientSettings settings, Func<string, IActorRef> resolve, int seed, Func<ImmutableArray<string>>? contacts = null)
    {
        _settings = settings.Validate();
        _resolve = resolve;
        _random = new Random(seed);
        _firstReadId = new Random(seed).NextInt64(long.MaxValue / 8);
        _servers = new KnownServers(
            contacts ?? (() => settings.Contacts),
            _random.Next(Math.Max(1, settings.Contacts.Length)),
            ((ExtendedActorSystem)Context.System).Provider.DefaultAddress)
        {
            FollowsMembership = contacts is null,
        };
    }

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    /// <summary>Creates the props of a client actor.</summary>
    public static Props Props(
        RaftClientSettings settings, Func<string, IActorRef> resolve, int seed, Func<ImmutableArray<string>>? contacts = null) =>
        Akka.Actor.Props.Create(() => new RaftClientActor(settings, resolve, seed, contacts));

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        Handle(message);
        SendWaitingCommands(_mainSession);
        SendWaitingCommands(_bypassSession);
        while (_inFlight < MaxInFlight && _queued.Min is { } next)
        {
            Dequeue(next, _queued);
            Send(next);
        }
    }

    private void Handle(object message)
    {
        switch (message)
        {
            case ClientRequest request when CountAhead(request) >= _settings.MaxRequests:
                Refuse(request, new Overloaded(_calls.All.Count, _settings.MinBackoff));
                break;
            case ClientRequest request when GetOverloadRefusal(request) is { } overload:
                Refuse(request, overload);
                break;
            case ClientRequest request:
                var caller = request.ResponseRefOf(Sender);
                var session = request.OnOverload == OverloadPolicy.Bypass ? _bypassSession : _mainSession;
                Start(request.Request, GetSendMode(request), request.Timeout ?? _settings.Timeout, session, caller, request);
                break;
            case ServerRequest request when _servers.At(request.Position) is { } address:
                _resolve(address).Forward(
                    request.Request is GroupBoundRequest bound ? bound with { Group = _servers.Identity } : request.Request);
                break;
            case AddressedRequest request:
                _resolve(request.Address).Forward(request.Request);
                break;
            case ServerRequest:
                break;
            case ForgetCluster:
                _servers.Forget();
                MarkViewSuspect();
                break;
            case ReplyReceived { Request: Probe probe } received:
                OnProbeEnded(probe, received.Response);
                break;
            case Probe timedOut:
                OnProbeEnded(timedOut, null);
                break;
            case PeerUnreachable hint:
                OnPeerUnreachable(hint.Address);
                break;
            case ConnectionReset reset:
                OnConnectionReset(reset.Address);
                break;
            case Tick.Check:
                OnCheck();
                break;
            case Tick.Refresh:
                Refresh();
                break;
            case Tick.Detour:
                CheckDetour();
                break;
            case ReplyReceived received:
                OnResponse((ClientCall)received.Request, received.Response);
                break;
            case IWatchRequest watch:
                OnWatch(watch);
                break;
            case IRaftRequest request:
                Handle(new ClientRequest(request));
                break;
            case Tick.Due:
                OnDue();
                break;
            case RegistrationDue due:
                due.Session.IsRegistering = false;
                break;
            case KeepAliveDue { Session.Id: > 0 } due:
                SendKeepAlive(due.Session);
                break;
            case KeepAliveDue:
                break;
            case Terminated terminated:
                OnWatchStopped(terminated.ActorRef);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        Remoting.Of(Context.System).Unwatch(Self);
        foreach (var call in _calls.All)
        {
            if (call.WasSeenRunning)
            {
                CancelAtServer(call);
            }

            call.ReplyTo?.Close();
        }

        foreach (var probe in _probes.Values)
        {
            probe.ReplyTo!.Close();
        }

        foreach (var session in new[] { _mainSession, _bypassSession })
        {
            if (session.Id > 0 && (_servers.Detour.Member ?? _servers.Leader) is { } server)
            {
                var close = new CloseSession(session.Id) { Group = _servers.Identity, MayBeForwarded = true };
                _resolve(server).Tell(close, ActorRefs.NoSender);
            }
        }
    }

    private void Refuse(ClientRequest request, RaftFailure failure)
    {
        var now = Now;
        RequestTelemetry.Start(_settings.Group, request, Sender, now)?.OnResponse(failure, now);
        request.ResponseRefOf(Sender).Tell(failure, Self);
    }

    /// <summary>Counts the pending requests that share a new one's limit. Other requests must not crowd a renewal out.</summary>
    private int CountAhead(ClientRequest request) => request switch
    {
        { IsIdempotent: true } => 0,
        { OnOverload: OverloadPolicy.Bypass } => _bypassSession.Count + _bypassSession.Waiting.Count,
        _ => _calls.All.Count,
    };

    // A watch polls continuously, and each poll mostly waits at the server, so polls bypass the in-flight limit.
    private static SendMode GetSendMode(ClientRequest request) => request switch
    {
        { IsIdempotent: true } or { Request: ReadChanges } => SendMode.Immediate,
        { Request: Apply { Session: null } } => SendMode.InSession,
        _ => SendMode.Sessionless,
    };

    /// <summary>Creates a call for a request and sends or queues it.</summary>
    /// <param name="request">The request.</param>
    /// <param name="mode">How the request is queued and sent.</param>
    /// <param name="timeout">The time limit, including retries.</param>
    /// <param name="session">The session that the request is sent in, or is for.</param>
    /// <param name="caller">The actor that receives the response; null for this actor's own requests.</param>
    /// <param name="options">The caller's message; null for this actor's own requests.</param>
    private ClientCall Start(
        IRaftRequest request, SendMode mode, TimeSpan timeout, ClientSessionState session, IActorRef? caller = null,
        ClientRequest? options = null)
    {
        var now = Now;
        var telemetry = options is null ? null : RequestTelemetry.Start(_settings.Group, options, Sender, now);
        var call = new ClientCall(++_lastNumber, telemetry?.Propagate(request) ?? request, mode, caller, now + timeout)
        {
            Telemetry = telemetry,
            Owner = session,
            Timeout = timeout,
            OnOverload = options?.OnOverload ?? default,
            Poll = options?.Poll,
            ReadId = _firstReadId + _lastNumber,
            Cancellation = options?.Cancellation ?? default,
        };
        if (call.PayloadBytes > _frameBytes)
        {
            // Reject the request here: Akka.Remote would silently drop every oversized attempt, and the outcome would be
            // unknown.
            var failure = new TooLarge(call.PayloadBytes, _frameBytes);
            telemetry?.OnResponse(failure, now);
            caller?.Tell(failure, Self);
            return call;
        }

        // The response to a poll must pass through this actor, which checks its source.
        call.ReplyTo = new ResponseRef(Self, call, session.ClientPath, call.Poll is null ? caller as ResponseTask : null);
        Send(call);
        return call;
    }

    /// <summary>Sends a call's next attempt, or queues the call if its in-flight limit is reached.</summary>
    private void Send(ClientCall call)
    {
        switch (call.Mode)
        {
            case SendMode.InSession when call.Session is null:
                StartCommand(call);
                break;
            case SendMode.InSession:
                RetryCommand(call, TimeSpan.Zero);
                break;
            case SendMode.Sessionless when call.Attempts == 0 && _inFlight >= MaxInFlight:
                Enqueue(call, _queued);
                break;
            case SendMode.Sessionless when call.Attempts == 0:
                _inFlight++;
                SendAttempt(call);
                break;
            default:
                SendAttempt(call);
                break;
        }
    }

    private void SendAttempt(ClientCall call)
    {
        var now = Now;
        if (call.Attempts > 0)
        {
            call.Telemetry?.OnRetry(call.Attempts, call.Address, call.AttemptFailure);
        }

        var address = _servers.SelectServer(call, now);
        call.IsAtStandIn = _servers.IsStandIn(call, address);
        call.UploadTime = GetUploadTime(call.Session is null ? call.PayloadBytes : call.Owner.PendingBytes);
        call.OnSent(address ?? string.Empty, now);
        ExtendIfWaiting(call);
        if (address is null)
        {
            OnFailure(call, new Unavailable(_servers.ForeignAddress is { } foreign
                ? $"a server of another cluster responds at {foreign}. If that cluster has replaced the one that this process "
                    + "has used, restart the process"
                : "no server of the group is currently known"));
            return;
        }

        Schedule(call, now + _settings.AttemptTimeout + call.UploadTime);
        ScheduleCheck();
        WatchLeader();
        ResolveForCalls(address).Tell(call.CreateAttempt(now, _servers.Identity), call.ReplyTo);
    }

    /// <summary>Returns how long a thin link needs for many bytes. Sending them again meanwhile would only flood it.</summary>
    private static TimeSpan GetUploadTime(long bytes) =>
        TimeSpan.FromSeconds(Math.Max(0, ((double)bytes / ThinLinkBytesPerSecond) - 1));

    /// <summary>Resolves a server, and keeps the reference for the next calls until that server has stopped.</summary>
    private IActorRef ResolveForCalls(string address)
    {
        if (_lastServer is { } last && last.Address == address && !ActorResolution.IsTerminated(last.Server))
        {
            return last.Server;
        }

        var server = _resolve(address);
        if (server is ActorRefWithCell or IActorRefScope { IsLocal: false })
        {
            _lastServer = (address, server);
        }

        return server;
    }

    private void Enqueue(ClientCall call, SortedSet<ClientCall> queue)
    {
        call.IsQueued = true;
        queue.Add(call);
        Schedule(call, call.Deadline);
    }

    private static void Dequeue(ClientCall call, SortedSet<ClientCall> queue)
    {
        queue.Remove(call);
        call.IsQueued = false;
    }

    private void Schedule(ClientCall call, TimeSpan at)
    {
        _calls.Set(call, at);
        SetTimer(call.DueAt);
    }

    private void SetTimer(TimeSpan next)
    {
        if (next < _timerDueAt)
        {
            _timerDueAt = next;
            var delay = next - Now;
            Timers.StartSingleTimer(Tick.Due, Tick.Due, delay > MinTimerDelay ? delay : MinTimerDelay);
        }
    }

    private void OnDue()
    {
        _timerDueAt = TimeSpan.MaxValue;
        var now = Now;
        foreach (var call in _calls.Due(now))
        {
            ExtendIfWaiting(call);
            if (now >= call.Deadline)
            {
                // The call may have timed out before the periodic check noticed that it was overdue, so mark the view as
                // stale here.
                _isViewSuspect |= call.IsAwaitingResponse;
                Finish(call, GetFinalOverload(call) ?? (RaftFailure)call.CreateDeadlineFailure(call.Owner.RegistrationFailure));
            }
            else if (call.IsQueued || call.IsParked)
            {
                Schedule(call, call.Deadline);
            }
            else if (call.IsBackingOff)
            {
                Send(call);
            }
            else
            {
                OnAttemptTimeout(call);
            }
        }

        SetTimer(_calls.FindNext());
    }

    /// <summary>
    /// Handles an attempt timeout: the server may be unreachable. A request that is unsafe to resend keeps waiting until its
    /// deadline.
    /// </summary>
    private void OnAttemptTimeout(ClientCall call)
    {
        _servers.RecordTimeout(call.Address, Now);
        if (call.IsSafeToResend)
        {
            Send(call);
        }
        else
        {
            Schedule(call, call.Deadline);
        }
    }

    private void OnResponse(ClientCall call, object response)
    {
        switch (response)
        {
            case var _ when call.ReplyTo is null:
                break;
            case RaftFailure failure:
                OnFailure(call, failure);
                break;
            case MalformedMessage:
                // Anyone can send a malformed message, so keep waiting for the real response.
                Unhandled(response);
                break;
            default:
                _servers.RecordResponse(call, Sender);
                Finish(call, call.ToFinalResult(response));
                break;
        }
    }

    private void OnFailure(ClientCall call, RaftFailure failure)
    {
        if (call.IsQueued)
        {
            // Ignore a late failure of an obsolete attempt.
            return;
        }

        _servers.RecordFailure(call.Address, failure);
        if (call is { IsAtStandIn: true, IsDefaultRead: true, Attempts: 1 } && _servers.IsLocal(call.Address)
            && failure is (NotLeader or Unavailable or ShuttingDown) and { IsPermanent: false })
        {
            // That the local server is cut off or down says nothing about the leader, and must not delay the read.
            call.OnFailure(failure, _settings, _random);
            Send(call);
            return;
        }

        if (failure is NotLeader or Unavailable or ShuttingDown or LeadershipLost or LeaderGone)
        {
            MarkViewSuspect();
        }

        // A leader that sheds load keeps its own backlog short, and a smaller window would only leave it idle afterwards.
        if (failure is Overloaded { Cause: not OverloadCause.Limit } overload)
        {
            _overload = (overload, Now);
        }
        else if (failure is SessionLimitReached or Overloaded or EnqueueTimedOut or CommandOutOfOrder
            && call.Session is { } refused)
        {
            call.Owner.OnRefused(refused);
        }

        var retryAfter = call.OnFailure(failure, _settings, _random);
        if (failure is SessionExpired && call.Session is { } expired)
        {
            OnSessionExpired(call.Owner, expired.SessionId);
            RestartOrFail(call);
        }
        else if (retryAfter is not { } delay)
        {
            Finish(call, call.ToFinalFailure(failure));
        }
        else if (call.Session is not null)
        {
            RetryCommand(call, delay);
        }
        else if (delay > TimeSpan.Zero)
        {
            Schedule(call, Now + delay);
        }
        else
        {
            Send(call);
        }
    }

    private void EndCancelledReads()
    {
        foreach (var call in _calls.All.Where(static call => call.Cancellation.IsCancellationRequested).ToArray())
        {
            CancelAtServer(call);
            Finish(call, new DeadlineExceeded(RaftOutcome.NotDone, call.Attempts, "its caller has cancelled it"));
        }
    }

    private void CancelAtServer(ClientCall call)
    {
        var addresses = call.ReadAddresses;

        // A follower may have forwarded the read.
        if (call is { IsForLeader: true, Attempts: > 0 } && _servers.Leader is { } leader)
        {
            addresses = addresses.Union([leader]);
        }

        foreach (var address in addresses)
        {
            _resolve(address).Tell(new CancelRead(call.ReadId), call.ReplyTo);
        }
    }

    private void Finish(ClientCall call, object response)
    {
        if (call.Attempts > 1 && call.WasSeenRunning)
        {
            // Another attempt of this slow read may still run.
            CancelAtServer(call);
        }

        _calls.Remove(call);
        call.Owner.Waiting.Remove(call);
        _inFlight -= call.Mode == SendMode.Sessionless && !_queued.Remove(call) ? 1 : 0;
        call.ReplyTo!.Close();
        call.ReplyTo = null;
        if (call.Session is not null)
        {
            call.Owner.Remove(call);
        }

        if (call.Session is not null && response is Applied or CommandFailed)
        {
            _lastAppliedAt = Now;
            call.Owner.SlowStart.OnCompleted(_lastAppliedAt);
        }

        if (response is SessionExpired expired)
        {
            OnSessionExpired(call.Owner, expired.SessionId);
        }

        if (call.Caller is not null)
        {
            call.Telemetry?.OnResponse(response, Now);
            call.Caller.Tell(response, Self);
        }
        else if (response is SessionRegistered registered)
        {
            OnRegistered(call.Owner, registered);
        }
        else if (call.Request is RegisterSession)
        {
            OnRegistrationFailed(call.Owner, response);
        }
    }

    private enum Tick
    {
        Due,
        Check,
        Refresh,
        Detour,
    }
}
