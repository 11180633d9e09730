using Akka.Event;
using Raft.Actors.Dispatch;
using Raft.Actors.Remoting;
using Raft.Actors.Serialization;

namespace Raft.Actors.Client;

/// <summary>
/// Knows where a group's leader is, as far as its servers say, and sends it requests, in the order in which they came. Each is a
/// <see cref="ClientCall"/>, which says what is tried again. Those for which there is no room wait here, and nobody is refused
/// for it.
/// </summary>
internal sealed partial class RaftClientActor : UntypedActor, IWithTimers
{
    // Outside of sessions. A leader's intake has room for this many of some clients (raft.intake, raft.intake-mailbox).
    private const int MostUnderWay = 4096;

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(1);

    private static readonly IComparer<ClientCall> InOrder =
        Comparer<ClientCall>.Create(static (one, other) => one.Number.CompareTo(other.Number));

    private readonly RaftClientSettings _settings;
    private readonly Func<string, IActorRef> _resolve;
    private readonly Random _random;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly ActorPath _name = AnswerRef.NameClient(Context.Self, Context.Self.Path.Name);
    private readonly KnownServers _servers;
    private readonly CallTimes _calls = new();
    private readonly SortedSet<ClientCall> _waiting = new(InOrder);
    private readonly long _frameBytes = FrameSizeCheck.LargestOf(Context.System);
    private long _lastNumber;
    private int _underWay;
    private TimeSpan _alarm = TimeSpan.MaxValue;

    /// <summary>Makes a client.</summary>
    /// <param name="settings">Its settings.</param>
    /// <param name="resolve">Finds the actor of the group at a server's address.</param>
    /// <param name="seed">Begins its randomness.</param>
    /// <param name="contacts">The current servers, if something else tracks them; requests wait while there are none. Null: the
    /// client starts with the contacts of the settings and follows the group's membership.</param>
    public RaftClientActor(
        RaftClientSettings settings, Func<string, IActorRef> resolve, int seed, Func<ImmutableArray<string>>? contacts = null)
    {
        _settings = settings.Validate();
        _resolve = resolve;
        _random = new Random(seed);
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

    /// <summary>The props of a client of the group over Akka.Remote.</summary>
    public static Props Props(
        RaftClientSettings settings, Func<string, IActorRef> resolve, int seed, Func<ImmutableArray<string>>? contacts = null) =>
        Akka.Actor.Props.Create(() => new RaftClientActor(settings, resolve, seed, contacts));

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ClientRequest request when _calls.All.Count >= _settings.MaxRequests && !request.IsIdempotent:
                Sender.Tell(new Overloaded(_calls.All.Count, _settings.MinBackoff));
                break;
            case ClientRequest request when request.RefusalBy(_servers.Identity) is { } forgotten:
                Sender.Tell(forgotten);
                break;
            case ClientRequest request:
                Start(request.Request, WayOf(request), request.Timeout ?? _settings.Timeout, Sender, request.Poll);
                break;
            case ServerRequest request when _servers.At(request.Position) is { } address:
                _resolve(address).Forward(request.Request);
                break;
            case ServerRequest:
                break;
            case Answered { Question: Probe probe } answered:
                OnProbeEnded(probe, answered.Answer);
                break;
            case Probe timedOut:
                OnProbeEnded(timedOut, null);
                break;
            case Tick.Check:
                OnCheck();
                break;
            case Tick.Refresh:
                Refresh();
                break;
            case Answered answered:
                OnAnswered((ClientCall)answered.Question, answered.Answer);
                break;
            case Watch watch:
                OnWatch(watch);
                break;
            case IRaftRequest request:
                OnReceive(new ClientRequest(request));
                break;
            case Tick.Due:
                OnDue();
                break;
            case Tick.Register:
                Register();
                break;
            case Tick.KeepAlive when _session.Id > 0:
                Start(new KeepSessionAlive(_session.Id, _session.LowestUnanswered), CallWay.AtOnce, _settings.Timeout, null);
                break;
            case Tick.KeepAlive:
                break;
            case Terminated:
                _watches--;
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        foreach (var call in _calls.All)
        {
            call.Answers?.Close();
        }

        foreach (var probe in _probes.Values)
        {
            probe.Responses!.Close();
        }

        if (_session.Id > 0 && _servers.Leader is { } leader)
        {
            _resolve(leader).Tell(new CloseSession(_session.Id), ActorRefs.NoSender);
        }
    }

    // A watcher asks all the time, and spends most of it waiting at the server.
    private CallWay WayOf(ClientRequest request) => request switch
    {
        { IsIdempotent: true } or { Request: ReadChanges } => CallWay.AtOnce,
        { Request: Apply { Session: null } } when _settings.ExactlyOnce => CallWay.InSession,
        _ => CallWay.Plain,
    };

    /// <param name="request">The request.</param>
    /// <param name="way">By which way it goes.</param>
    /// <param name="timeout">How long it may take.</param>
    /// <param name="user">The actor that gets the answer; null: this client.</param>
    /// <param name="poll">Set if the request belongs to a watch.</param>
    private void Start(IRaftRequest request, CallWay way, TimeSpan timeout, IActorRef? user, WatchPoll? poll = null)
    {
        var call = new ClientCall(++_lastNumber, request, way, user, Now + timeout) { Poll = poll };
        if (call.CommandBytes > _frameBytes)
        {
            // Akka.Remote would drop each copy without a word, and the outcome would be unknown.
            user?.Tell(new TooLarge(call.CommandBytes, _frameBytes), Self);
            return;
        }

        // A watch needs the identity before the group is replaced, and a client with external contacts probes only in doubt.
        _isViewSuspect |= poll is not null && _servers.Identity is null;

        // The response to a poll must pass through this actor, which adds the group's identity.
        call.Answers = new AnswerRef(Self, call, _name, poll is null ? user as AnswerTask : null);
        Send(call);
    }

    /// <summary>Sends a request as soon as there is room for it: now, or when it is its turn.</summary>
    private void Send(ClientCall call)
    {
        if (call.Session is { } old && old.SessionId != _session.Id)
        {
            Finish(call, new SessionExpired(old.SessionId));
            return;
        }

        switch (call.Way)
        {
            case CallWay.InSession when call.Session is null && !_session.HasRoom:
                Wait(call, _waitingForSession);
                Register();
                return;
            case CallWay.InSession:
                call.Session = call.Session is { } known ? _session.Stamp(known) : _session.Next();
                break;
            case CallWay.Plain when call.Sent == 0 && _underWay >= MostUnderWay:
                Wait(call, _waiting);
                return;
            case CallWay.Plain when call.Sent == 0:
                _underWay++;
                break;
        }

        var now = Now;
        var address = _servers.For(call, now);
        call.OnSent(address ?? string.Empty, now);
        if (address is null)
        {
            OnFailure(call, new Unavailable("no server of the group is known just now"));
            return;
        }

        Schedule(call, now + _settings.AttemptTimeout);
        ScheduleCheck();
        _resolve(address).Tell(call.Request, call.Answers);
    }

    private void Wait(ClientCall call, SortedSet<ClientCall> line)
    {
        call.IsWaiting = true;
        line.Add(call);
        Schedule(call, call.Deadline);
    }

    /// <summary>There may be room for those who wait.</summary>
    private void SendWaiting()
    {
        while (_session.HasRoom && _waitingForSession.Min is { } next)
        {
            Leave(next, _waitingForSession);
        }

        while (_underWay < MostUnderWay && _waiting.Min is { } next)
        {
            Leave(next, _waiting);
        }

        void Leave(ClientCall next, SortedSet<ClientCall> line)
        {
            line.Remove(next);
            next.IsWaiting = false;
            Send(next);
        }
    }

    private void Schedule(ClientCall call, TimeSpan at)
    {
        _calls.Set(call, at);
        SetAlarm(call.DueAt);
    }

    private void SetAlarm(TimeSpan next)
    {
        if (next < _alarm)
        {
            _alarm = next;
            var pause = next - Now;
            Timers.StartSingleTimer(Tick.Due, Tick.Due, pause > ShortestPause ? pause : ShortestPause);
        }
    }

    private void OnDue()
    {
        _alarm = TimeSpan.MaxValue;
        var now = Now;
        foreach (var call in _calls.Due(now))
        {
            if (now >= call.Deadline)
            {
                // The call may have timed out before any check could find it late.
                _isViewSuspect |= call.IsAwaitingResponse;
                Finish(call, call.OnDeadline());
            }
            else if (call.IsPausing)
            {
                Send(call);
            }
            else
            {
                OnSilence(call);
            }
        }

        SetAlarm(_calls.FindNext());
    }

    /// <summary>No answer: the server may be cut off. A request that may not be sent twice goes on waiting.</summary>
    private void OnSilence(ClientCall call)
    {
        _servers.LearnFromSilence(call.Address, Now);
        if (call.IsRepeatable)
        {
            Send(call);
        }
        else
        {
            Schedule(call, call.Deadline);
        }
    }

    private void OnAnswered(ClientCall call, object answer)
    {
        switch (answer)
        {
            case var _ when call.Answers is null:
                break;
            case RaftFailure failure:
                OnFailure(call, failure);
                break;
            case MalformedMessage:
                // Anybody can send it. The real answer may yet come.
                Unhandled(answer);
                break;
            default:
                _servers.LearnFromAnswer(call, Sender);
                Finish(call, call.Poll is null ? answer : WatchPoll.Stamp(answer, _servers.Identity));
                break;
        }
    }

    private void OnFailure(ClientCall call, RaftFailure failure)
    {
        if (call.IsWaiting)
        {
            // A late word about a copy that counts no more.
            return;
        }

        _servers.LearnFromFailure(call.Address, failure);
        if (failure is NotLeader or Unavailable or ShuttingDown or LeadershipLost)
        {
            SuspectView();
        }

        if (failure is SessionExpired expired && call is { Way: CallWay.InSession, Sent: 1 })
        {
            OnSessionExpired(expired.SessionId);
            call.BeginAnew();
            Send(call);
            return;
        }

        if (failure is SessionLimitReached && call.Session is { } refused)
        {
            _session.OnRefused(refused);
        }

        if (call.OnFailure(failure, _settings, _random) is not { } pause)
        {
            Finish(call, call.OnLastFailure(failure));
        }
        else if (pause > TimeSpan.Zero)
        {
            Schedule(call, Now + pause);
        }
        else
        {
            Send(call);
        }
    }

    private void Finish(ClientCall call, object answer)
    {
        _calls.Remove(call);
        _waitingForSession.Remove(call);
        _underWay -= call.Way == CallWay.Plain && !_waiting.Remove(call) ? 1 : 0;
        call.Answers!.Close();
        call.Answers = null;
        if (call.Session is not null)
        {
            _session.Finish(call.Session);
        }

        if (answer is SessionExpired expired)
        {
            OnSessionExpired(expired.SessionId);
        }

        if (call.User is not null)
        {
            call.User.Tell(answer, Self);
        }
        else if (answer is SessionRegistered registered)
        {
            OnRegistered(registered);
        }
        else if (call.Request is RegisterSession)
        {
            OnNotRegistered();
        }

        SendWaiting();
    }

    private enum Tick
    {
        Due,
        Register,
        KeepAlive,
        Check,
        Refresh,
    }
}
