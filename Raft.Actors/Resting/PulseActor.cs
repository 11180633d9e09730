using Raft.Actors.Dispatch;

namespace Raft.Actors.Resting;

/// <summary>
/// Sends coalesced heartbeats for all quiescent groups of a process: one message per remote process, however many groups the
/// two share (docs/architecture.md, Quiet groups). No read, vote or commit depends on it.
/// </summary>
/// <param name="resolve">Resolves the corresponding actor of a remote process.</param>
internal sealed class PulseActor(Func<Address, IActorRef> resolve) : UntypedActor, IWithTimers
{
    /// <summary>The actor's name under <c>/system</c>.</summary>
    public const string Name = "raft-pulse";

    private readonly SortedDictionary<Address, (SharedRests Rests, IActorRef Pulse)> _processes = new(Address.Comparer);
    private readonly Dictionary<IActorRef, List<BeginRest>> _byNode = [];

    // The shortest interval that any registration has requested; null while the timer is stopped.
    private TimeSpan? _interval;
    private TimeSpan _lastTick;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    public static Props Props(Func<Address, IActorRef> resolve, string dispatcher) =>
        Akka.Actor.Props.Create(() => new PulseActor(resolve)).On(dispatcher);

    /// <summary>
    /// Wakes all quiescent nodes, because a restarted actor would have no registrations and would never wake them.
    /// </summary>
    protected override void PostStop() => WakeOverdue(Now, ownSilence: TimeSpan.MaxValue);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case BeginRest rest:
                Begin(rest);
                break;
            case EndRests:
                EndRestsOf(Sender);
                break;
            case Terminated terminated:
                EndRestsOf(terminated.ActorRef);
                break;
            case Pulse when Sender.Equals(Self):
                // A stale peer address resolved to this process. A process must not renew its own tokens.
                break;
            case Pulse pulse:
                foreach (var (rests, _) in _processes.Values)
                {
                    rests.Hear(pulse, Now);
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

    private void Begin(BeginRest rest)
    {
        if (!_processes.TryGetValue(rest.Process, out var process))
        {
            _processes[rest.Process] = process = (new SharedRests(), resolve(rest.Process));
        }

        if (!process.Rests.TryAdd(rest, Sender, Now))
        {
            Sender.Tell(new RestEnded(rest.Token, Now), Self);
            return;
        }

        if (!_byNode.TryGetValue(Sender, out var own))
        {
            _byNode[Context.Watch(Sender)] = own = [];
        }

        own.Add(rest);
        if (!(_interval <= rest.Interval))
        {
            (_interval, _lastTick) = (rest.Interval, Now);
            Timers.StartPeriodicTimer(Tick.Interval, Tick.Interval, rest.Interval);
        }
    }

    private void EndRestsOf(IActorRef node)
    {
        if (!_byNode.Remove(node, out var own))
        {
            return;
        }

        Context.Unwatch(node);
        foreach (var rest in own)
        {
            var rests = _processes[rest.Process].Rests;
            rests.Remove(rest.Token);
            if (rests.Count == 0)
            {
                _processes.Remove(rest.Process);
            }
        }
    }

    private void OnTick()
    {
        var now = Now;
        WakeOverdue(now, ownSilence: now - _lastTick);
        _lastTick = now;
        foreach (var (rests, pulse) in _processes.Values)
        {
            pulse.Tell(rests.NextPulse(), Self);
        }

        if (_processes.Count == 0)
        {
            _interval = null;
            Timers.Cancel(Tick.Interval);
        }
    }

    private void WakeOverdue(TimeSpan now, TimeSpan ownSilence)
    {
        foreach (var (node, ended) in _processes.Values.SelectMany(process => process.Rests.Overdue(now, ownSilence)).ToList())
        {
            node.Tell(ended, Self);
            EndRestsOf(node);
        }
    }

    private enum Tick
    {
        Interval,
    }
}
