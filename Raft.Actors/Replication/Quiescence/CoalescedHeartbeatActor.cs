using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Replication.Quiescence;

/// <summary>
/// Sends coalesced heartbeats for all quiescent groups of a process: one message per remote process, however many groups the
/// two share (docs/internals/architecture.md, Quiescence). No read, vote or commit depends on it.
/// </summary>
/// <param name="resolve">Resolves the corresponding actor of a remote process.</param>
internal sealed class CoalescedHeartbeatActor(Func<Address, IActorRef> resolve) : UntypedActor, IWithTimers
{
    /// <summary>The actor's name under <c>/system</c>.</summary>
    public const string Name = "raft-heartbeats";

    private static readonly TimeSpan MinClockStep = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<Address, (QuiescenceTokenSet Tokens, IActorRef CoalescedHeartbeat)> _processes =
        new(Address.Comparer);
    private readonly Dictionary<IActorRef, List<RegisterQuiescence>> _byNode = [];

    // The shortest interval that any registration has requested; null while the timer is stopped.
    private TimeSpan? _interval;
    private TimeSpan _lastTick;
    private DateTimeOffset _knownClockOrigin;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    /// <summary>The time of day at which the monotonic clock was zero. It changes when the wall clock is set.</summary>
    private static DateTimeOffset ClockOrigin => Context.System.Scheduler.Now - Now;

    public static Props Props(Func<Address, IActorRef> resolve, string dispatcher) =>
        Akka.Actor.Props.Create(() => new CoalescedHeartbeatActor(resolve)).On(dispatcher);

    /// <summary>
    /// Wakes all quiescent nodes, because a restarted actor would have no registrations and would never wake them.
    /// </summary>
    protected override void PostStop() => WakeExpired(Now, timeSinceLastSend: TimeSpan.MaxValue);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case RegisterQuiescence registration:
                Register(registration);
                break;
            case UnregisterQuiescence:
                UnregisterNode(Sender);
                break;
            case Terminated terminated:
                UnregisterNode(terminated.ActorRef);
                break;
            case CoalescedHeartbeat when Sender.Equals(Self):
                // A stale peer address resolved to this process. A process must not renew its own tokens.
                break;
            case CoalescedHeartbeat coalescedHeartbeat:
                foreach (var (tokens, _) in _processes.Values)
                {
                    tokens.Renew(coalescedHeartbeat, Now);
                }

                break;
            case Tick.Interval:
                OnTick();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Register(RegisterQuiescence registration)
    {
        if (!_processes.TryGetValue(registration.Process, out var process))
        {
            _processes[registration.Process] = process = (new QuiescenceTokenSet(), resolve(registration.Process));
        }

        if (!process.Tokens.TryAdd(registration, Sender, Now))
        {
            Sender.Tell(new QuiescenceExpired(registration.Token, Now), Self);
            return;
        }

        if (!_byNode.TryGetValue(Sender, out var registrations))
        {
            _byNode[Context.Watch(Sender)] = registrations = [];
        }

        registrations.Add(registration);
        if (!(_interval <= registration.Interval))
        {
            _interval = registration.Interval;
            _lastTick = Now;
            _knownClockOrigin = ClockOrigin;
            Timers.StartPeriodicTimer(Tick.Interval, Tick.Interval, registration.Interval);
        }
    }

    private void UnregisterNode(IActorRef node)
    {
        if (!_byNode.Remove(node, out var registrations))
        {
            return;
        }

        Context.Unwatch(node);
        foreach (var registration in registrations)
        {
            var tokens = _processes[registration.Process].Tokens;
            tokens.Remove(registration.Token);
            if (tokens.Count == 0)
            {
                _processes.Remove(registration.Process);
            }
        }
    }

    private void OnTick()
    {
        var now = Now;
        if ((ClockOrigin - _knownClockOrigin).Duration() > MinClockStep)
        {
            // Only a group that is awake compares its servers' clocks.
            _knownClockOrigin = ClockOrigin;
            WakeExpired(now, timeSinceLastSend: TimeSpan.MaxValue);
        }

        WakeExpired(now, timeSinceLastSend: now - _lastTick);
        _lastTick = now;
        foreach (var (tokens, remoteActor) in _processes.Values)
        {
            remoteActor.Tell(tokens.CreateHeartbeat(), Self);
        }

        if (_processes.Count == 0)
        {
            _interval = null;
            Timers.Cancel(Tick.Interval);
        }
    }

    private void WakeExpired(TimeSpan now, TimeSpan timeSinceLastSend)
    {
        foreach (var (node, ended) in _processes.Values.SelectMany(process => process.Tokens.GetExpired(now, timeSinceLastSend))
            .ToList())
        {
            node.Tell(ended, Self);
            UnregisterNode(node);
        }
    }

    private enum Tick
    {
        Interval,
    }
}
