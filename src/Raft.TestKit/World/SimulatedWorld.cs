using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node;

namespace Raft.TestKit.World;

/// <summary>
/// A deterministic, single-threaded actor system that runs in virtual time. This class chooses each next event (a timer, a
/// message delivery, a disk completion, a mailbox run), and derives every choice from one seed, so the same seed always
/// produces exactly the same history.
/// </summary>
/// <remarks>
/// All servers of a group share the actor system, because creating one is the most expensive step. The actors of each
/// incarnation live under <c>/user/{incarnation}</c>, and time, timers and the journal are resolved for the calling
/// incarnation.
/// </remarks>
internal sealed class SimulatedWorld
{
    private const long PauseRecheckInterval = 100 * TimeSpan.TicksPerMillisecond;

    // The limit is far above what a healthy simulation needs. It makes a message storm fail the run with an error before it
    // exhausts memory.
    private const int MaxPendingEvents = 1_000_000;

    [ThreadStatic]
    private static SimulatedWorld? _current;

    private readonly PriorityQueue<Event, (long Due, long Sequence)> _events = new();
    private readonly List<ReadyMailbox> _ready = [];
    private readonly Dictionary<string, Incarnation> _incarnations = new(StringComparer.Ordinal);
    private readonly SeededRandom _random;
    private int _thread = Environment.CurrentManagedThreadId;
    private long _sequence;

    /// <summary>Creates a simulation at virtual time zero.</summary>
    /// <param name="seed">The seed of every random choice.</param>
    /// <param name="trace">Records the history of the run.</param>
    /// <param name="types">The types of the application's commands, queries and results, as in <c>raft.types</c>.</param>
    /// <param name="config">Additional actor system settings, such as a test's own plugins.</param>
    /// <param name="clients">The environment of task-based clients; null if the simulation runs none.</param>
    public SimulatedWorld(
        ulong seed, Trace trace, IEnumerable<Type>? types = null, Config? config = null, ClientEnvironment? clients = null)
    {
        Seed = seed;
        Trace = trace;
        _random = SeededRandom.Stream(seed, "schedule");
        var common = WorldConfiguration.With(types ?? []);
        var bootstrap = BootstrapSetup.Create().WithConfig(config?.WithFallback(common) ?? common);
        var outer = _current;
        _current = this;
        try
        {
            var setup = ActorSystemSetup.Create(bootstrap, new WorldSetup(this));
            System = ActorSystem.Create("simulation", clients is null ? setup : setup.And(new ClientSetup(clients)));
        }
        catch (Exception failure) when (RaftConfigurationException.FindIn(failure) is { } cause)
        {
            throw new RaftConfigurationException(cause.Message, failure);
        }
        finally
        {
            _current = outer;
        }
    }

    /// <summary>The simulation that is being constructed or is running on this thread.</summary>
    public static SimulatedWorld Current =>
        _current ?? throw new InvalidOperationException("no simulated world is running on this thread");

    public ulong Seed { get; }

    public ActorSystem System { get; }

    public Trace Trace { get; }

    public IncarnationPaths Paths { get; } = new();

    /// <summary>Virtual time, in ticks of 100 ns.</summary>
    public long Now { get; private set; }

    public TimeSpan Elapsed => new(Now);

    /// <summary>The idle time that was skipped. Wall clocks and log time include it, but monotonic clocks do not.</summary>
    public TimeSpan Skipped { get; set; }

    public TimeSpan TotalElapsed => Elapsed + Skipped;

    /// <summary>
    /// The maximum virtual time that one mailbox run takes. Larger values build up longer queues, and so explore more
    /// interleavings.
    /// </summary>
    public TimeSpan MaxTurnDuration { get; set; } = TimeSpan.FromMicroseconds(20);

    /// <summary>The maximum lateness of a timer. Akka's timer wheel ticks every 10 ms.</summary>
    public TimeSpan MaxTimerLateness { get; set; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The incarnation whose mailbox or timer is currently running.</summary>
    public Incarnation? Running { get; private set; }

    /// <summary>
    /// The pseudo-incarnation that owns everything outside the servers: the actor system's own actors, including the journal.
    /// </summary>
    public Incarnation Outside { get; } = new("outside", 1, TimeSpan.Zero);

    /// <summary>Called after each mailbox run, with the actor's incarnation and path.</summary>
    public Action<Incarnation, string>? Stepped { get; set; }

    /// <summary>Called for each log event.</summary>
    public Action<Incarnation?, LogEvent>? Logged { get; set; }

    public long Steps { get; private set; }

    /// <summary>Null if connections fail silently.</summary>
    public ConnectionHints? Hints { get; set; }

    /// <summary>Schedules an action. It is skipped if its incarnation has ended by then.</summary>
    public void Schedule(TimeSpan delay, Incarnation? incarnation, Action action, ICancelable? cancelable = null)
    {
        CheckThread();
        _events.Enqueue(new Event(action, incarnation, cancelable), (Now + Math.Max(0, delay.Ticks), _sequence++));
    }

    /// <summary>
    /// Schedules an actor's timer by its incarnation's clock, late by up to one tick of Akka's timer wheel.
    /// </summary>
    public void ScheduleTimer(TimeSpan delay, TimeSpan? interval, Incarnation incarnation, ICancelable? cancelable, Action action)
    {
        var real = (delay / incarnation.ClockRate) + _random.Between(TimeSpan.Zero, MaxTimerLateness);
        Schedule(real, incarnation, Fire, cancelable);

        void Fire()
        {
            action();
            if (interval is { } next && cancelable is not { IsCancellationRequested: true })
            {
                ScheduleTimer(next, next, incarnation, cancelable, action);
            }
        }
    }

    public void Register(Incarnation incarnation) => _incarnations[incarnation.Name] = incarnation;

    /// <summary>Starts an additional top-level actor for an incarnation.</summary>
    public IActorRef Spawn(Incarnation incarnation, Props props, string name)
    {
        _incarnations[$"{incarnation.Name}-{name}"] = incarnation;
        return System.ActorOf(props, $"{incarnation.Name}-{name}");
    }

    /// <summary>
    /// Ends an incarnation. If this happens in the middle of a handler, the handler's remaining effects are not observable.
    /// </summary>
    public void End(Incarnation incarnation)
    {
        incarnation.IsAlive = false;
        _ready.RemoveAll(ready => ready.Incarnation == incarnation);
    }

    /// <summary>Returns the incarnation that an actor belongs to.</summary>
    public Incarnation IncarnationOf(ActorPath path)
    {
        var elements = path.Elements;
        return elements.Count >= 2 && elements[0] == "user" && _incarnations.TryGetValue(elements[1], out var incarnation)
            ? incarnation
            : Outside;
    }

    public Incarnation IncarnationOf(ICanTell? receiver) =>
        receiver is IActorRef actor ? IncarnationOf(actor.Path) : Running ?? Outside;

    /// <summary>Adds a mailbox that has pending messages to the ready list.</summary>
    public void MarkReady(Incarnation incarnation, string path, ulong key, IRunnable mailbox)
    {
        CheckThread();
        if (!incarnation.IsAlive)
        {
            return;
        }

        // The list is sorted by a stable key. Akka enumerates children in an order that differs between processes, so the
        // order in which mailboxes became ready must not affect the run.
        var low = 0;
        var high = _ready.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            if (_ready[middle].Key <= key)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        _ready.Insert(low, new ReadyMailbox(key, incarnation, path, mailbox));
    }

    /// <summary>Runs the simulation until a point in virtual time, or until a condition holds.</summary>
    public void RunUntil(TimeSpan time, Func<bool>? condition = null)
    {
        // xUnit's synchronization context would move continuations to another thread.
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        var outer = _current;
        _current = this;
        try
        {
            while (condition?.Invoke() != true && Step(time.Ticks))
            {
            }
        }
        finally
        {
            _current = outer;
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Makes the calling thread the only thread that may access the simulation.</summary>
    public void MoveToThisThread() => _thread = Environment.CurrentManagedThreadId;

    /// <summary>Records an event of an incarnation in the trace hash and, if enabled, in the trace text.</summary>
    public void RecordEvent(Incarnation incarnation, string description)
    {
        Trace.Mix(Digest.Of(description, incarnation.Key));
        if (Trace.KeepsText)
        {
            Trace.Line(Now, incarnation.Name, description);
        }
    }

    internal void Log(LogEvent entry) => Logged?.Invoke(Running, entry);

    private bool Step(long until)
    {
        if (Now >= until)
        {
            return false;
        }

        if (_events.Count > MaxPendingEvents)
        {
            throw new InvalidOperationException(
                $"message storm: after {Steps} steps, at {Elapsed}, {_events.Count} messages and timers are pending");
        }

        FireDueEvents();
        var next = PickReady();
        if (next >= 0)
        {
            TakeTurn(next);
            return true;
        }

        if (!_events.TryPeek(out _, out var first) || first.Due > until)
        {
            Now = until;
            return false;
        }

        Now = Math.Max(Now, first.Due);
        return true;
    }

    private void FireDueEvents()
    {
        while (_events.TryPeek(out var scheduled, out var due) && due.Due <= Now)
        {
            _events.Dequeue();
            if (scheduled.Incarnation is { IsAlive: false } || scheduled.Cancelable is { IsCancellationRequested: true })
            {
                continue;
            }

            if (scheduled.Incarnation is { } incarnation && incarnation.PausedUntil > Now)
            {
                // Recheck periodically, because the pause may be lifted early.
                _events.Enqueue(scheduled, (Math.Min(incarnation.PausedUntil, Now + PauseRecheckInterval), _sequence++));
                continue;
            }

            Running = scheduled.Incarnation;
            scheduled.Action();
            Running = null;
        }
    }

    private void TakeTurn(int index)
    {
        var turn = _ready[index];
        _ready.RemoveAt(index);
        Steps++;
        Trace.Mix((ulong)Now);
        Trace.Mix(turn.Key);
        Running = turn.Incarnation;
        turn.Mailbox.Run();
        turn.Incarnation.HandlerEndsAt = 0;
        if (turn.Incarnation.IsAlive)
        {
            Stepped?.Invoke(turn.Incarnation, turn.Path);
        }

        Running = null;
        Now += _random.Between(5, MaxTurnDuration.Ticks);
    }

    private int PickReady()
    {
        if (_ready.Count == 0)
        {
            return -1;
        }

        for (var attempt = 0; attempt < 4; attempt++)
        {
            var index = _ready.Count == 1 ? 0 : _random.Next(_ready.Count);
            if (_ready[index].RunsAt <= Now)
            {
                return index;
            }
        }

        for (var index = 0; index < _ready.Count; index++)
        {
            if (_ready[index].RunsAt <= Now)
            {
                return index;
            }
        }

        // All ready mailboxes are paused. Schedule an event for the earliest resume time, so that the clock advances to it.
        Schedule(new TimeSpan(_ready.Min(static ready => ready.RunsAt) - Now), null, static () => { });
        return -1;
    }

    private void CheckThread()
    {
        if (Environment.CurrentManagedThreadId != _thread)
        {
            throw new InvalidOperationException(
                "the simulated world was accessed from another thread, which would make it nondeterministic");
        }
    }

    private readonly record struct Event(Action Action, Incarnation? Incarnation, ICancelable? Cancelable);

    private readonly record struct ReadyMailbox(ulong Key, Incarnation Incarnation, string Path, IRunnable Mailbox)
    {
        public long RunsAt =>
            Incarnation.BlockedUntil > Incarnation.PausedUntil && Path.EndsWith("/state-machine", StringComparison.Ordinal)
                ? Incarnation.BlockedUntil
                : Incarnation.PausedUntil;
    }
}

/// <summary>
/// An Akka <c>Setup</c> that gives the components that Akka instantiates access to the <see cref="SimulatedWorld"/>.
/// </summary>
internal sealed class WorldSetup(SimulatedWorld world) : Setup
{
    public SimulatedWorld World => world;
}

/// <summary>
/// Caches the actor paths of each incarnation, which are expensive to build and are needed for every message.
/// </summary>
internal sealed class IncarnationPaths
{
    private readonly Dictionary<Incarnation, (ActorPath Supervisor, ActorPath Node)> _paths = [];

    public void Add(Incarnation incarnation, ActorPath supervisor) =>
        _paths[incarnation] = (supervisor, supervisor / RaftSupervisor.NodeName);

    public ActorPath Supervisor(Incarnation incarnation) => _paths[incarnation].Supervisor;

    public ActorPath Node(Incarnation incarnation) => _paths[incarnation].Node;
}
