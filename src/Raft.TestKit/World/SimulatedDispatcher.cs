using Akka.Configuration;
using Akka.Dispatch;
using Akka.Dispatch.SysMsg;

namespace Raft.TestKit.World;

/// <summary>Creates the simulated dispatcher for any dispatcher ID that Akka requests.</summary>
internal sealed class SimulatedDispatcherConfigurator : MessageDispatcherConfigurator
{
    private readonly SimulatedDispatcher _dispatcher;

    public SimulatedDispatcherConfigurator(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites) =>
        _dispatcher = new SimulatedDispatcher(
            this, prerequisites.Settings.Setup.Get<WorldSetup>().Value.World, config.GetString("id"));

    public override MessageDispatcher Dispatcher() => _dispatcher;
}

/// <summary>
/// Passes ready mailboxes to the <see cref="SimulatedWorld"/>, which chooses the next one to run, one message at a time.
/// </summary>
internal sealed class SimulatedDispatcher : MessageDispatcher
{
    private readonly SimulatedWorld _world;
    private readonly Dictionary<Mailbox, Owner> _owners = [];
    private long _tasks;

    public SimulatedDispatcher(MessageDispatcherConfigurator configurator, SimulatedWorld world, string id)
        : base(configurator)
    {
        _world = world;
        Id = id;

        // With Throughput = 1 alone, Akka processes two messages per run. An already expired deadline limits it to one.
        Throughput = 1;
        ThroughputDeadlineTime = 0;
        ShutdownTimeout = TimeSpan.FromDays(1);
    }

    public override void Attach(ActorCell cell)
    {
        RecordOwner(cell);
        base.Attach(cell);
    }

    public override void Detach(ActorCell cell)
    {
        if (cell.Mailbox is { } mailbox)
        {
            _owners.Remove(mailbox);
        }

        base.Detach(cell);
    }

    public override void Dispatch(ActorCell cell, Envelope envelope)
    {
        // A handler runs in an instant, but what it sends after slow work must not arrive before that work has ended.
        if (_world.Running is { } sender && sender.HandlerEndsAt > _world.Now)
        {
            _world.Schedule(new TimeSpan(sender.HandlerEndsAt - _world.Now), sender, () => Dispatch(cell, envelope));
            return;
        }

        RecordOwner(cell);
        base.Dispatch(cell, envelope);
    }

    public override void SystemDispatch(ActorCell cell, SystemMessage message)
    {
        RecordOwner(cell);
        base.SystemDispatch(cell, message);
    }

    // This method must not throw: Akka would swallow the exception, and the mailbox would hang.
    protected override void ExecuteTask(IRunnable run)
    {
        if (run is Mailbox mailbox && _owners.TryGetValue(mailbox, out var owner))
        {
            _world.MarkReady(owner.Incarnation, owner.Path, owner.Key, run);
        }
        else
        {
            var incarnation = _world.Running ?? _world.Outside;
            _world.MarkReady(incarnation, Id, Digest.Mix(incarnation.Key, (ulong)_tasks++), run);
        }
    }

    protected override void Shutdown()
    {
    }

    /// <summary>
    /// Records which incarnation owns an actor cell's mailbox. Called on every dispatch as well as on attach, because the
    /// root guardian is never attached.
    /// </summary>
    private void RecordOwner(ActorCell cell)
    {
        if (cell.Mailbox is { } mailbox && !_owners.ContainsKey(mailbox))
        {
            // Akka names the EventStreamUnsubscriber with a process-wide counter, which would make its key nondeterministic.
            var path = cell.Self.Path.ToStringWithoutAddress();
            path = path.StartsWith("/system/EventStreamUnsubscriber-", StringComparison.Ordinal)
                ? "/system/EventStreamUnsubscriber"
                : path;
            _owners[mailbox] = new Owner(_world.IncarnationOf(cell.Self.Path), path, Digest.Of(path));
        }
    }

    private sealed record Owner(Incarnation Incarnation, string Path, ulong Key);
}
