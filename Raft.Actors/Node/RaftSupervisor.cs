using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Common;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Archive;
using Raft.Actors.Node.Supervision;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Watching;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Node;

/// <summary>
/// Supervises a group's node at <c>/user/raft-{group}</c>. It forwards client and peer messages to the node, and restarts the
/// node with exponential backoff after a journal or state machine failure. While the node is down, it responds with
/// <see cref="Unavailable"/>.
/// </summary>
internal sealed class RaftSupervisor : UntypedActor, IWithTimers
{
    /// <summary>The node's actor name under the supervisor.</summary>
    public const string NodeName = "node";

    private RaftEnvironment _environment;
    private readonly Random _random;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly List<IActorRef> _awaitingShutdown = [];
    private readonly ObserverList _observers;
    private IActorRef? _node;
    private IActorRef? _changes;
    private readonly NodeHealth _health = new();
    private readonly DeadLetterResponder _deadLetters = new(Context.Self.Path / NodeName, Context.GetLogger());
    private bool _isStopping;
    private IActorRef? _journal;
    private JournalRepair? _repair;
    private bool _staysUntilSystemStops;
    private bool _isShutDown;
    private FileProbe? _fileProbe;
    private FilesLost? _lostFiles;
    private string? _probeFailure;

    // Set if a custom mailbox-type leaves the encoding of requests to this actor.
    private RequestEncoder? _encoder;

    // The reason why the state is out of service, in which case watches must not be served; null while the state is trusted.
    private string? _isolation;
    private readonly LogRateLimiter _refusalLogLimiter = new();

    public RaftSupervisor(RaftEnvironment environment)
    {
        _environment = environment;
        _random = new Random(environment.Seed);
        _observers = new ObserverList(Settings.Group, Settings.ServerId, Settings.MaxObservers, environment.Metrics);
    }

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private RaftSettings Settings => _environment.Settings;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    /// <summary>The response to a shutdown request from another process.</summary>
    internal static InvalidRequest RefusedShutdown { get; } = new(
        "a server can be shut down only from its own process; set raft.accept-remote-shutdown = on to allow remote shutdown");

    /// <summary>Creates the props for a supervisor.</summary>
    public static Props Props(RaftEnvironment environment) =>
        Akka.Actor.Props.Create(() => new RaftSupervisor(environment))
            .On(environment.Settings.Dispatcher)
            .WithMailbox(NodeMailbox.Id);

    /// <inheritdoc />
    protected override void PreStart()
    {
        _environment.Metrics.Begin(Context.System.Scheduler, _environment.HasGauges);
        NodeMessageQueue.AttachMetrics(Context, _environment.Metrics, isNode: false);
        DeadLetterRouter.Of(Context.System).Add(Self);
        WatchJournal();
        StartNode();
        StartChangesActor();
        if (_environment.FindLostFile is { } findLoss)
        {
            _fileProbe = new FileProbe(findLoss);
            Timers.StartPeriodicTimer(Tick.ProbeFiles, Tick.ProbeFiles, FileProbe.Interval);
        }
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        _environment.Metrics.End();
        DeadLetterRouter.Of(Context.System).Remove(Self);
    }

    private void StartChangesActor()
    {
        if (_environment.Changes is { } feed)
        {
            // A poll may scan the whole feed. On the node's dispatcher, that would delay the other actors that share the thread.
            var props = ChangesActor.Props(feed, Settings.Watch).On(Settings.StateMachineDispatcher);
            _changes = Context.Watch(Context.ActorOf(props, ChangesActor.Name));
        }
    }

    /// <summary>
    /// Stops a node that throws instead of restarting it in place. A new node recovers from the journal after a backoff.
    /// </summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(
        maxNrOfRetries: -1, withinTimeMilliseconds: -1, Decider.From(OnChildFailed), loggingEnabled: false);

    /// <inheritdoc />
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case NodeRecovered:
                _health.OnRecovered();
                _repair = null;
                break;
            case NodeExcluded excluded:
                _environment = _environment with { BrokenSafety = excluded.Reason };
                break;
            case IntegrityChanged changed:
                _environment = _environment with { IntegrityHistory = changed.History };
                _isolation = changed.Isolation;
                break;
            case NodeFailed { IsJournalDamaged: true } failed when _lostFiles is null:
                _repair ??= new JournalRepair(Settings, MayBeOutvoted());
                _health.OnFailed(failed with { Reason = $"{failed.Reason}. {_repair.Status}" });
                break;
            case JournalQuarantined quarantined:
                OnJournalQuarantined(quarantined);
                break;
            case JournalNotQuarantined refused:
                _repair?.OnRefused(refused.Reason);
                break;
            case JournalLockLost lost:
                OnLockLost(lost);
                break;
            case NodeFailed failed:
                _health.OnFailed(failed);
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_node):
                OnNodeStopped();
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_journal):
                OnJournalTerminated();
                break;
            case Terminated terminated when terminated.ActorRef.Equals(_changes):
                StartChangesActor();
                break;
            case RaftObservation observation:
                _observers.Publish(observation, Self);
                break;
            case Observe observe:
                OnObserve(observe);
                break;
            case StopObserving stop:
                _observers.Remove(Context.Unwatch(stop.Observer));
                break;
            case Terminated observer:
                _observers.Remove(observer.ActorRef);
                break;
            case Tick.Restart:
                StartNode();
                break;
            case Tick.ProbeFiles:
                Self.Tell(_fileProbe!.Poll());
                break;
            case FileProbeResult result:
                OnFilesProbed(result);
                break;
            case Tick.Finish:
                FinishShutdown();
                break;
            case DeadLetter deadLetter:
                _deadLetters.Respond(deadLetter, NotDoneFailure(), _health.UnknownOutcome, Self);
                break;
            case Shutdown { IsRemote: true } when !Settings.AcceptRemoteShutdown:
                RefuseShutdown();
                break;
            case Shutdown shutdown:
                OnShutdown(shutdown);
                break;
            case ForwardedRequest when IsRefusing || _node is null || !_health.HasRecovered:
                Sender.Tell(NotDoneFailure(), Self);
                break;
            case Heartbeat heartbeat when _repair is not null && !_isStopping:
                if (_repair.OnHeartbeat(heartbeat, Now))
                {
                    _journal?.Tell(new QuarantineJournal(), Self);
                }

                break;
            case IPeerMessage peerMessage:
                // Peers address the supervisor rather than the node; see RemotePeerResolver.
                ForwardToNode(peerMessage);
                break;
            case SurvivorDiscovered or RecoveryDiscovered:
                _node?.Forward(message);
                break;
            case ReadAppliedEntries when _node is not null && _health.HasRecovered && !_isStopping:
                _node.Forward(message);
                break;
            case ReloadSettings reload when !_isStopping:
                OnReload(reload);
                break;
            case ReadChanges when _isolation is { } isolation:
                Sender.Tell(new Unavailable(isolation), Self);
                break;
            case ReadChanges { From: not 0 } read when _changes is not null && !_isShutDown:
                var watcher = _environment.Remoting.WrapSender(Sender, read);
                _changes.Tell(_observers.State.LeaderId.IsNone ? new ReadWithoutLeader(read) : read, watcher);
                break;
            case ReadChanges when _changes is null && !_isShutDown:
                Sender.Tell(new InvalidRequest("this server's state machine does not publish changes (ChangeFeed)"), Self);
                break;
            case IRaftRequest when IsRefusing || message is ReloadSettings:
                Sender.Tell(NotDoneFailure(), Self);
                break;
            case IRaftRequest request when _node is not null && _health.HasRecovered:
                ForwardToNode(request);
                break;
            case IRaftRequest or ReadAppliedEntries:
                Sender.Tell(NotDoneFailure(), Self);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private Directive OnChildFailed(Exception exception)
    {
        if (exception.GetBaseException() is HostDisposedException disposed)
        {
            _health.MarkPermanentlyDown(disposed.Message);
            _logger.Info("{Server} stopped, because its host was disposed", Settings.PersistenceId);
        }
        else
        {
            _health.OnException(exception);
            var cause = exception is ActorInitializationException { InnerException: { } inner } ? inner : exception;
            _logger.Error(cause, "{Server} failed: {Reason}", Settings.PersistenceId, _health.Reason);
        }

        return Directive.Stop;
    }

    private void ForwardToNode(object message)
    {
        RaftFailure? refusal = null;
        var encoded = _encoder?.Encode(message, out refusal) ?? message;
        if (refusal is null)
        {
            _node?.Tell(encoded, _environment.Remoting.WrapSender(Sender, encoded));
        }
        else
        {
            Sender.Tell(refusal, Self);
        }
    }

    private void StartNode()
    {
        var encoder = new RequestEncoder(_environment.Codec, Settings.Admission.MaxCommandBytes);
        _encoder = NodeMessageQueue.TryAttachEncoder(Context, encoder) ? null : encoder;
        _health.OnStarted(Now);
        _isolation = _environment.IntegrityHistory.Suspension;
        var environment = _environment with { Seed = _random.Next(), PreviousFailure = _health.PreviousFailure };
        _node = Context.Watch(Context.ActorOf(RaftNode.Props(environment), NodeName));
    }

    private void OnNodeStopped()
    {
        _node = null;
        _health.OnStopped();
        _observers.OnNodeStopped(Self);
        if (_isStopping)
        {
            // Queue behind the dead letters from the node's mailbox, so that their senders get responses first.
            Self.Tell(Tick.Finish);
            return;
        }

        if (_health.IsPermanentlyDown || _lostFiles is not null)
        {
            return;
        }

        var delay = _health.NextRestartDelay(Now, Settings, _random);
        _logger.Warning("{Server} is down ({Reason}) and will restart in {Delay}", Settings.PersistenceId, _health.Reason, delay);
        _environment.Metrics.RecordRestart();
        Timers.StartSingleTimer(Tick.Restart, Tick.Restart, delay);
    }

    /// <summary>
    /// Takes the node out of its group if its files are gone. It is never restarted then: a new node would discard the state in
    /// memory, and recover from whatever is in their place.
    /// </summary>
    private void OnFilesProbed(FileProbeResult result)
    {
        if (result.Failure is { } failure && failure != _probeFailure)
        {
            _logger.Warning("{Server} failed to check that its files are in place: {Reason}", Settings.PersistenceId, failure);
        }

        _probeFailure = result.Failure;
        if (result.Loss is null || _lostFiles is not null)
        {
            return;
        }

        _lostFiles = new FilesLost(result.Loss);
        _logger.Error("{Server} left its group, because its files are gone: {Reason}", Settings.PersistenceId, _lostFiles.Reason);
        _repair = null;
        Timers.Cancel(Tick.ProbeFiles);
        Timers.Cancel(Tick.Restart);
        _node?.Tell(_lostFiles, Self);
    }

    private bool MayBeOutvoted()
    {
        try
        {
            return _environment.Files.ReadMarks().Outvoted is not null;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            _logger.Warning("{Server} failed to read its integrity flags: {Reason}", Settings.PersistenceId, error.Message);
            return true;
        }
    }

    private void OnJournalQuarantined(JournalQuarantined quarantined)
    {
        _repair = null;
        _logger.Warning(
            "{Server} moved its damaged journal to {Path}, and fetches the log from its leader. Check the disk",
            Settings.PersistenceId, quarantined.Path);
        var history = _environment.IntegrityHistory;
        _environment = _environment with { IntegrityHistory = history with { Repairs = history.Repairs + 1 } };
        _environment.Metrics.RecordRepair();

        // A node that was started a moment ago recovers from the new journal, with the count from before.
        _node?.Tell(quarantined, Self);
        if (Timers.IsTimerActive(Tick.Restart))
        {
            Timers.Cancel(Tick.Restart);
            StartNode();
        }
    }

    private void OnReload(ReloadSettings reload)
    {
        try
        {
            _environment = _environment with { Settings = reload.ApplyTo(Settings) };
        }
        catch (RaftConfigurationException exception)
        {
            Sender.Tell(new InvalidRequest(exception.Message), Self);
            return;
        }

        // A node that is still recovering applies the settings afterwards.
        _node?.Tell(new SettingsChanged(Settings), Self);
        Sender.Tell(new SettingsReloaded(ReloadSettings.Of(Settings)), Self);
    }

    private void OnObserve(Observe observe)
    {
        if (_observers.Add(observe) is { } refusal)
        {
            observe.Observer.Tell(new ObservationRefused(refusal), Self);
            return;
        }

        Context.Watch(observe.Observer);
        observe.Observer.Tell(_observers.State, Self);
    }

    // A leader with an outbox finishes its deliveries before it stops, and serves until then. It refuses later requests itself.
    private bool IsRefusing =>
        _isStopping && (_node is null || _environment.Metrics is not { IsLeader: true, Effects: not null });

    private RaftFailure NotDoneFailure() => _isStopping
        ? new ShuttingDown(RaftOutcome.NotDone)
        : NotDoneWhileDown();

    private RaftFailure NotDoneWhileDown() => _lostFiles is null ? _health.NotDone : new Unavailable(_lostFiles.Reason);

    private void RefuseShutdown()
    {
        if (_refusalLogLimiter.ShouldLog(Now, out _))
        {
            var sender = LogText.Sanitize(Sender.Path.ToString());
            _logger.Warning(
                "{Server} rejected a shutdown request from {Sender}: {Reason}",
                Settings.PersistenceId, sender, RefusedShutdown.Reason);
        }

        Sender.Tell(RefusedShutdown, Self);
    }

    private void WatchJournal()
    {
        try
        {
            _journal = Context.Watch(Persistence.Instance.Apply(Context.System).JournalFor(Settings.Journal.Plugin));
        }
        catch (Exception exception)
        {
            // The node needs the journal too, and reports the problem on every start, so a debug message is enough here.
            _logger.Debug("{Server} failed to watch its journal: {Reason}", Settings.PersistenceId, exception.Message);
        }
    }

    /// <summary>
    /// Handles the termination of the journal actor. Akka.Persistence never recreates it, and writes to a stopped journal are
    /// neither persisted nor rejected.
    /// </summary>
    private void OnJournalTerminated()
    {
        if (!_isStopping && _lostFiles is null)
        {
            var plugin = Settings.Journal.Plugin;
            StopForGood($"its journal actor ({plugin}) was stopped, and only a process restart creates a new one");
        }
    }

    /// <summary>
    /// Stops the node, because even an idle one acknowledges heartbeats and entries that it has stored earlier. The next node
    /// recovers only if no other process has opened the journal.
    /// </summary>
    private void OnLockLost(JournalLockLost lost)
    {
        if (_health.IsPermanentlyDown)
        {
            return;
        }

        if (lost.IsPermanent)
        {
            StopForGood(lost.Reason);
        }
        else
        {
            StopNode(lost.Reason);
        }
    }

    private void StopForGood(string reason)
    {
        _health.MarkPermanentlyDown(reason);
        _logger.Error("{Server} is permanently down: {Reason}", Settings.PersistenceId, reason);
        Timers.Cancel(Tick.Restart);
        StopNode(reason);
    }

    private void StopNode(string reason)
    {
        if (_node is not null)
        {
            _health.OnFailed(new NodeFailed(reason, _ => new StorageFailed(reason, RaftOutcome.Unknown)));
            Context.Stop(_node);
        }
    }

    private void OnShutdown(Shutdown shutdown)
    {
        _staysUntilSystemStops |= shutdown.IsSystemShutdown;
        if (_isShutDown)
        {
            Sender.Tell(new ShutdownComplete(), Self);
            return;
        }

        _awaitingShutdown.Add(Sender);
        if (_isStopping)
        {
            return;
        }

        _isStopping = true;
        Timers.Cancel(Tick.Restart);
        if (_node is null)
        {
            FinishShutdown();
        }
        else if (_health.HasRecovered)
        {
            _node.Tell(new Shutdown(), Self);
        }
        else
        {
            Context.Stop(_node);
        }
    }

    private void FinishShutdown()
    {
        foreach (var client in _awaitingShutdown)
        {
            client.Tell(new ShutdownComplete(), Self);
        }

        if (_staysUntilSystemStops)
        {
            // The remaining phases of the actor system's shutdown can take a long time. Stay alive to direct clients to
            // another server; if this actor stopped, they would get no response and wait for their full timeout.
            _isShutDown = true;
            _awaitingShutdown.Clear();
            _environment.Metrics.End();
        }
        else
        {
            Context.Stop(Self);
        }
    }

    private enum Tick
    {
        Restart,
        ProbeFiles,
        Finish,
    }
}
