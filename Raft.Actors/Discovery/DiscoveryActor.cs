using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport;
using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>The problems that a discovery round has found, and the node cannot know. Each is null if absent.</summary>
/// <param name="MissedRemoval">The evidence that this server was removed without being notified.</param>
/// <param name="OtherHistory">The evidence that the group has another history.</param>
internal sealed record DiscoveryReport(string? MissedRemoval, string? OtherHistory)
{
    /// <summary>Describes the listed servers that a group of one has never added.</summary>
    public string? Nonmembers { get; init; }

    /// <summary>Says what this empty server needs in order to form the group; null if nothing is missing.</summary>
    public string? AwaitedForBootstrap { get; init; }
}

/// <summary>The dependencies of a <see cref="DiscoveryActor"/>.</summary>
/// <param name="Settings">The server's settings.</param>
/// <param name="Raft">The server's supervisor.</param>
/// <param name="View">
/// Returns the addresses to query, given the node's status and the servers discovered so far. It must not block.
/// </param>
/// <param name="Resolver">Receives the discovered addresses.</param>
/// <param name="Down">Downs a cluster member whose process has certainly terminated.</param>
internal sealed record DiscoveryEnvironment(
    RaftSettings Settings,
    IActorRef Raft,
    Func<RaftStatus?, ImmutableArray<DiscoveredServer>, ClusterView> View,
    DiscoveredPeerResolver Resolver,
    Action<string> Down)
{
    /// <summary>Called after each discovery round.</summary>
    public Action<DiscoveryReport>? Report { get; init; }

    /// <summary>
    /// Resolves the discovery actor at an address; null to use Akka.Remote. The simulation has its own network.
    /// </summary>
    public Func<string, ICanTell>? Resolve { get; init; }
}

/// <summary>
/// Discovers the servers of a group, at <c>/user/raft-{group}-discovery</c>. It asks the cluster's members to identify
/// themselves, and passes what it finds to <see cref="DiscoveryBootstrap"/> and <see cref="MembershipReconciler"/>.
/// They change the group only through requests that are also available to an operator.
/// </summary>
internal sealed class DiscoveryActor : UntypedActor, IWithTimers
{
    // A server's response stays valid for three discovery intervals, so that one lost request is tolerated.
    private const int FreshIntervals = 3;

    private readonly DiscoveryEnvironment _environment;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly DiscoveredServers _discovered;
    private readonly DiscoveryLog _log;
    private readonly DiscoveryBootstrap _bootstrap;
    private readonly MembershipReconciler _membership;

    // Any process can send this actor a status, with any sender. Only the own node knows this reference, which has no address.
    private readonly WrappingRef _nodeResponses;
    private ClusterView _view;
    private RaftStatus? _status;
    private ConfigurationInfo? _configuration;
    private TimeSpan _statusAt;
    private bool _hasKnownLeader;

    public DiscoveryActor(DiscoveryEnvironment environment)
    {
        _environment = environment;
        _view = new ClusterView(string.Empty, []);
        _discovered = new DiscoveredServers(FreshIntervals * Settings.Interval);
        _log = new DiscoveryLog(_logger, environment.Settings.PersistenceId);
        _bootstrap = new DiscoveryBootstrap(environment, Self, DiscoveryActorAt, _log);
        _membership = new MembershipReconciler(environment, Self, _log);
        _nodeResponses = new WrappingRef(Self, "node", static response => new NodeResponse(response));
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    private DiscoverySettings Settings => _environment.Settings.Discovery;

    private bool IsStatusFresh => _status is not null && Now - _statusAt <= FreshIntervals * Settings.Interval;

    /// <summary>Returns the name of a group's discovery actor under <c>/user</c>.</summary>
    public static string NameOf(string group) => $"{ServerPath.NameOf(group)}-discovery";

    public static Props Props(DiscoveryEnvironment environment) => Akka.Actor.Props.Create(() => new DiscoveryActor(environment));

    protected override void PreStart() =>
        Timers.StartPeriodicTimer(Tick.Discover, Tick.Discover, TimeSpan.Zero, Settings.Interval);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick.Discover:
                Discover();
                break;
            case NodeResponse { Message: RaftStatus status }:
                OnStatus(status);
                break;
            case NodeResponse { Message: ConfigurationInfo configuration }:
                OnConfiguration(configuration);
                break;
            case NodeResponse { Message: RaftFailure failure }:
                OnFailure(failure);
                break;
            case DescribeServer when DescribeSelf() is { } description:
                Sender.Tell(description, Self);
                break;
            case DescribeServer:
                break;
            case ServerDescription description:
                _discovered.Add(description, _view, Now);
                break;
            case DiscoveryVoteRequest request:
                _bootstrap.OnVoteRequest(request, Sender);
                break;
            case DiscoveryVoteGranted vote:
                _bootstrap.OnVote(vote, Now);
                break;
            case ConfigurationChanged changed:
                _log.Info($"changed the configuration to {changed.Configuration}");
                _membership.OnChanged();

                // Update the configuration now, or the next round would plan from the old one and request this change again.
                OnConfiguration(new ConfigurationInfo(changed.Index, changed.Configuration, IsCommitted: true));
                break;
            case RaftFailure failure:
                OnFailure(failure);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Discover()
    {
        var now = Now;
        _view = _environment.View(_status, _discovered.GetVisible(now));
        _discovered.Update(_view, now);
        foreach (var superseded in _discovered.FindSuperseded(_view))
        {
            _logger.Info(
                "raft/{Group}: the member at {Address} restarted at another address; downing the old member",
                _environment.Settings.Group, superseded);
            _environment.Down(superseded);
        }

        _environment.Raft.Tell(new GetStatus(), _nodeResponses);
        _environment.Raft.Tell(new GetConfiguration(), _nodeResponses);
        foreach (var member in _view.Members)
        {
            DiscoveryActorAt(member.Address).Tell(new DescribeServer(), Self);
        }

        var discovered = _discovered.GetVisible(now);
        _environment.Resolver.Update(discovered, _configuration?.Configuration ?? Configuration.Empty);
        if (IsStatusFresh && _status is { } status)
        {
            ReportProblems(status, discovered);
            _bootstrap.Advance(status, _view, discovered, now);
            _membership.Reconcile(status, _configuration, discovered, now);
        }
    }

    private void ReportProblems(RaftStatus status, ImmutableArray<DiscoveredServer> discovered)
    {
        var nonmembers = status.Role == RaftRole.Leader && Settings.JoinAs == JoinPolicy.None
            ? ListedServers.FindNonmembers(_environment.Settings.InitialConfiguration, status.Configuration)
            : null;
        var report = new DiscoveryReport(MissedRemoval.FindEvidence(status, discovered), OtherHistory.Find(status, discovered))
        {
            // The list of a larger group is outdated after each removal, and the deploy that updates it waits for health.
            Nonmembers = status.Configuration.Servers.Length == 1 ? nonmembers : null,
            AwaitedForBootstrap = _bootstrap.WaitingFor is { } awaited ? $"it is waiting for {awaited}" : null,
        };
        _environment.Report?.Invoke(report);
        _log.Warn(report.OtherHistory ?? report.MissedRemoval ?? LostMajority.FindRemedy(status, discovered) ?? nonmembers);
        if (OtherHistory.FindRecovery(status, discovered) is { } recovery)
        {
            _environment.Raft.Tell(recovery, Self);
        }
    }

    private void OnStatus(RaftStatus status)
    {
        _membership.OnStatus(status, Now);
        _status = status;
        _hasKnownLeader |= !status.LeaderId.IsNone;
        _statusAt = Now;
    }

    private void OnConfiguration(ConfigurationInfo configuration)
    {
        if (_configuration is { } before)
        {
            _discovered.OnConfigurationChanged(before.Configuration, configuration.Configuration);
        }

        _configuration = configuration;
    }

    private ServerDescription? DescribeSelf()
    {
        if (!IsStatusFresh || _status is not { } status || _view.Self.Length == 0)
        {
            return null;
        }

        var isEmpty = DiscoveryBootstrap.IsEmpty(status);
        return new ServerDescription(status.ServerId, _view.Self, Settings.BootstrapExpect, isEmpty, status.Configuration)
        {
            BootstrapVotedFor = isEmpty ? status.VotedFor : default,
            IsNewcomer = !_hasKnownLeader || TermLimits.IsRecoveryBetween(status.LastLogTerm, status.Term),
            Journal = status.Journal,
            LastLogTerm = status.LastLogTerm,
            LastLogIndex = status.LastLogIndex,
        };
    }

    private void OnFailure(RaftFailure failure)
    {
        if (failure is not (Unavailable or NotLeader))
        {
            _log.Info(failure.Message);
        }

        _membership.OnFailed(Now);
    }

    private ICanTell DiscoveryActorAt(string address) =>
        address == _view.Self ? Self : _environment.Resolve?.Invoke(address)
            ?? Remoting.Of(Context.System).Select($"{address}/user/{NameOf(_environment.Settings.Group)}");

    private sealed record NodeResponse(object Message) : INoSerializationVerificationNeeded;

    private enum Tick
    {
        Discover,
    }
}
