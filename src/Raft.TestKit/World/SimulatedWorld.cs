using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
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
    private const long LongestSleep = 100 * TimeSpan.TicksPerMillisecond;

    // Far above what a healthy simulation needs. A message storm fails the run with an error before it exhausts memory.
    private const int MostEvents = 1_000_000;

    [ThreadStatic]
    private static SimulatedWorld? _current;

    private readonly PriorityQueue<Event, (long Due, long Sequence)> _events = new();
    private readonly List<ReadyMailbox> _ready = [];
    private readonly Dictionary<string, Life> _lives = new(StringComparer.Ordinal);
    private readonly SeededRandom _random;
    private int _thread = Environment.CurrentManagedThreadId;
    private long _sequence;

    /// <summary>Creates a world at virtual time zero.</summary>
    /// <param name="seed">The seed of every random choice.</param>
    /// <param name="trace">Records the history of the run.</param>
    /// <param name="types">The types of the application's commands, queries and results, as in <c>raft.types</c>.</param>
    /// <param name="config">Additional actor system settings, such as a test's own plugins.</param>
    public SimulatedWorld(ulong seed, Trace trace, IEnumerable<Type>? types = null, Config? config = null)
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
            System = ActorSystem.Create("simulation", ActorSystemSetup.Create(bootstrap, new WorldSetup(this)));
        }
        finally
        {
            _current = outer;
        }
    }

    /// <summary>The world that is being constructed or is running on this thread.</summary>
    public static SimulatedWorld Current => _current ?? throw new InvalidOperationException("no simulated world is running on this thread");

    public ulong Seed { get; }

    public ActorSystem System { get; }

    public Trace Trace { get; }

    public LifePaths Paths { get; } = new();

    /// <summary>Virtual time, in ticks of 100 ns.</summary>
    public long Now { get; private set; }

    public TimeSpan Elapsed => new(Now);

    /// <summary>
    /// The maximum virtual time that one mailbox run takes. Larger values build up longer queues, and so explore more
    /// interleavings.
    /// </summary>
    public TimeSpan LongestTurn { get; set; } = TimeSpan.FromMicroseconds(20);

    /// <summary>The maximum lateness of a timer. Akka's timer wheel ticks every 10 ms.</summary>
    public TimeSpan LatestTimer { get; set; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The incarnation whose mailbox or timer is currently running.</summary>
    public Life? Running { get; private set; }

    /// <summary>
    /// The pseudo-incarnation that owns everything outside the servers: the actor system's own actors, including the journal.
    /// </summary>
    public Life Outside { get; } = new("outside", 1, TimeSpan.Zero);

    /// <summary>Called after each mailbox run, with the actor's incarnation and path.</summary>
    public Action<Life, string>? Stepped { get; set; }

    /// <summary>Called for each log event.</summary>
    public Action<Life?, LogEvent>? Logged { get; set; }

    public long Steps { get; private set; }

    /// <summary>Schedules an action. It is skipped if its incarnation has ended by then.</summary>
    public void Schedule(TimeSpan delay, Life? life, Action action, ICancelable? cancelable = null)
    {
        CheckThread();
        _events.Enqueue(new Event(action, life, cancelable), (Now + Math.Max(0, delay.Ticks), _sequence++));
    }

    /// <summary>
    /// Schedules an actor's timer by its incarnation's clock, late by up to one tick of Akka's timer wheel.
    /// </summary>
    public void ScheduleTimer(TimeSpan delay, TimeSpan? interval, Life life, ICancelable? cancelable, Action action)
    {
        var real = (delay / life.ClockRate) + _random.Between(TimeSpan.Zero, LatestTimer);
        Schedule(real, life, Fire, cancelable);

        void Fire()
        {
            action();
            if (interval is { } next && cancelable is not { IsCancellationRequested: true })
            {
                ScheduleTimer(next, next, life, cancelable, action);
            }
        }
    }

    public void Begin(Life life) => _lives[life.Name] = life;

    /// <summary>Starts an additional top-level actor for an incarnation.</summary>
    public IActorRef Spawn(Life life, Props props, string name)
    {
        _lives[$"{life.Name}-{name}"] = life;
        return System.ActorOf(props, $"{life.Name}-{name}");
    }

    /// <summary>
    /// Ends an incarnation. If this happens in the middle of a handler, the handler's remaining effects are not observable.
    /// </summary>
    public void End(Life life)
    {
        life.IsAlive = false;
        _ready.RemoveAll(ready => ready.Life == life);
    }

    /// <summary>Returns the incarnation that an actor belongs to.</summary>
    public Life LifeOf(ActorPath path)
    {
        var elements = path.Elements;
        return elements.Count >= 2 && elements[0] == "user" && _lives.TryGetValue(elements[1], out var life) ? life : Outside;
    }

    public Life LifeOf(ICanTell? receiver) => receiver is IActorRef actor ? LifeOf(actor.Path) : Running ?? Outside;

    /// <summary>Adds a mailbox that has pending messages to the ready list.</summary>
    public void MakeReady(Life life, string path, ulong key, IRunnable mailbox)
    {
        CheckThread();
        if (!life.IsAlive)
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

        _ready.Insert(low, new ReadyMailbox(key, life, path, mailbox));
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

    /// <summary>Transfers ownership of the world to the calling thread.</summary>
    public void MoveToThisThread() => _thread = Environment.CurrentManagedThreadId;

    /// <summary>Records an event of an incarnation in the trace hash and, if enabled, in the trace text.</summary>
    public void Note(Life life, string what)
    {
        Trace.Mix(Digest.Of(what, life.Key));
        if (Trace.KeepsText)
        {
            Trace.Line(Now, life.Name, what);
        }
    }

    internal void Log(LogEvent entry) => Logged?.Invoke(Running, entry);

    private bool Step(long until)
    {
        if (Now >= until)
        {
            return false;
        }

        if (_events.Count > MostEvents)
        {
            throw new InvalidOperationException(
                $"message storm: after {Steps} steps, at {Elapsed}, {_events.Count} messages and timers are pending");
        }

        FireWhatIsDue();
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

    private void FireWhatIsDue()
    {
        while (_events.TryPeek(out var happening, out var due) && due.Due <= Now)
        {
            _events.Dequeue();
            if (happening.Life is { IsAlive: false } || happening.Cancelable is { IsCancellationRequested: true })
            {
                continue;
            }

            if (happening.Life is { } life && life.PausedUntil > Now)
            {
                // Recheck periodically, because the pause may be lifted early (seed 413340041).
                _events.Enqueue(happening, (Math.Min(life.PausedUntil, Now + LongestSleep), _sequence++));
                continue;
            }

            Running = happening.Life;
            happening.Action();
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
        Running = turn.Life;
        turn.Mailbox.Run();
        if (turn.Life.IsAlive)
        {
            Stepped?.Invoke(turn.Life, turn.Path);
        }

        Running = null;
        Now += _random.Between(5, LongestTurn.Ticks);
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
            if (_ready[index].Life.PausedUntil <= Now)
            {
                return index;
            }
        }

        for (var index = 0; index < _ready.Count; index++)
        {
            if (_ready[index].Life.PausedUntil <= Now)
            {
                return index;
            }
        }

        // All ready mailboxes are paused. Schedule an event for the earliest resume time, so that the clock advances to it.
        Schedule(new TimeSpan(_ready.Min(static ready => ready.Life.PausedUntil) - Now), null, static () => { });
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

    private readonly record struct Event(Action Action, Life? Life, ICancelable? Cancelable);

    private readonly record struct ReadyMailbox(ulong Key, Life Life, string Path, IRunnable Mailbox);
}

/// <summary>An actor system setup through which components that Akka instantiates find the world.</summary>
internal sealed class WorldSetup(SimulatedWorld world) : Setup
{
    public SimulatedWorld World => world;
}

/// <summary>
/// Caches the actor paths of each incarnation, which are expensive to build and are needed for every message.
/// </summary>
internal sealed class LifePaths
{
    private readonly Dictionary<Life, (ActorPath Supervisor, ActorPath Node)> _paths = [];

    public void Add(Life life, ActorPath supervisor) => _paths[life] = (supervisor, supervisor / RaftSupervisor.NodeName);

    public ActorPath Supervisor(Life life) => _paths[life].Supervisor;

    public ActorPath Node(Life life) => _paths[life].Node;
}
