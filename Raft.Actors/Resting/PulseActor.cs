using Raft.Actors.Dispatch;

namespace Raft.Actors.Resting;

/// <summary>
/// One for all groups of a process. It takes the place of the heartbeats of groups that rest: one message for each other process,
/// however many groups the two share (docs/architecture.md, Quiet groups). No read, vote or commit depends on it.
/// </summary>
/// <param name="resolve">Finds the pulse of another process.</param>
internal sealed class PulseActor(Func<Address, IActorRef> resolve) : UntypedActor, IWithTimers
{
    /// <summary>Its name below <c>/system</c>.</summary>
    public const string Name = "raft-pulse";

    private readonly SortedDictionary<Address, (SharedRests Rests, IActorRef Pulse)> _processes = new(Address.Comparer);
    private readonly Dictionary<IActorRef, List<BeginRest>> _byNode = [];

    // The shortest that a rest has asked for; null while the timer is off.
    private TimeSpan? _interval;
    private TimeSpan _lastTick;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    public static Props Props(Func<Address, IActorRef> resolve, string dispatcher) =>
        Akka.Actor.Props.Create(() => new PulseActor(resolve)).On(dispatcher);

    /// <summary>Its successor would know no rest, and never wake these nodes.</summary>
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
                // An outdated address leads here, and no process vouches for itself.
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
