using Akka.Event;
using Raft.Actors.Transport.Peers;
using Raft.Settings;

namespace Raft.Actors.Servers.Discovery;

/// <summary>What a discovery round has found that the node cannot know. Each part is null if there is no such problem.</summary>
/// <param name="MissedRemoval">The evidence that this server was removed without being notified.</param>
/// <param name="OtherHistory">The evidence that the group has another history.</param>
internal sealed record DiscoveryReport(string? MissedRemoval, string? OtherHistory)
{
    /// <summary>Describes the listed servers that a group of one has never added.</summary>
    public string? Nonmembers { get; init; }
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
/// themselves, bootstraps the group when allowed, and on the leader reconciles the configuration with the discovered servers.
/// It changes the group only through requests that are also available to an operator.
/// </summary>
internal sealed class DiscoveryActor : UntypedActor, IWithTimers
{
    // A server's response stays valid for three discovery intervals, so that one lost request is tolerated.
    private const int FreshIntervals = 3;

    private readonly DiscoveryEnvironment _environment;
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly DiscoveredServers _discovered;
    private readonly SortedSet<string> _bootstrapVotes = new(StringComparer.Ordinal);
    private readonly DiscoveryPolicy _policy;
    private ClusterView _view;
    private RaftStatus? _status;
    private ConfigurationInfo? _configuration;
    private TimeSpan _statusAt;
    private TimeSpan _leaderSince;
    private long _leaderTerm;
    private bool _hasKnownLeader;
    private BootstrapPlan _plan = new(null, string.Empty);
    private TimeSpan _planSince;
    private TimeSpan _retryBootstrapAt;
    private MembershipRequest? _pending;
    private TimeSpan _pendingUntil;
    private TimeSpan _notBefore;
    private string? _lastInfo;
    private string? _lastWarning;

    public DiscoveryActor(DiscoveryEnvironment environment)
    {
        _environment = environment;
        _view = new ClusterView(string.Empty, []);
        _discovered = new DiscoveredServers(FreshIntervals * Settings.Interval);
        _policy = new DiscoveryPolicy(
            Settings.JoinAs,
            Settings.StableFor,
            Settings.RemoveAfter > TimeSpan.Zero ? Settings.RemoveAfter : null,
            Settings.MinVoters)
        {
            Readmits = Settings.Hosts.Length > 0,
        };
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
            case RaftStatus status:
                OnStatus(status);
                break;
            case ConfigurationInfo configuration:
                OnConfiguration(configuration);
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
                OnBootstrapVoteRequest(request);
                break;
            case DiscoveryVoteGranted vote:
                OnBootstrapVote(vote);
                break;
            case ConfigurationChanged changed:
                LogOnce($"changed the configuration to {changed.Configuration}");
                _pending = null;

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

        _environment.Raft.Tell(new GetStatus(), Self);
        _environment.Raft.Tell(new GetConfiguration(), Self);
        foreach (var member in _view.Members)
        {
            DiscoveryActorAt(member.Address).Tell(new DescribeServer(), Self);
        }

        var discovered = _discovered.GetVisible(now);
        _environment.Resolver.Update(discovered, _configuration?.Configuration ?? Configuration.Empty);
        if (IsStatusFresh && _status is { } status)
        {
            var nonmembers = status.Role == RaftRole.Leader && Settings.JoinAs == JoinPolicy.None
                ? ListedServers.FindNonmembers(_environment.Settings.InitialConfiguration, status.Configuration)
                : null;
            var report = new DiscoveryReport(
                MissedRemoval.FindEvidence(status, discovered), OtherHistory.Find(status, discovered))
            {
                // The list of a larger group is outdated after each removal, and the deploy that updates it waits for health.
                Nonmembers = status.Configuration.Servers.Length == 1 ? nonmembers : null,
            };
            _environment.Report?.Invoke(report);
            Warn(report.OtherHistory ?? report.MissedRemoval ?? LostMajority.FindRemedy(status, discovered) ?? nonmembers);
            if (OtherHistory.FindRecovery(status, discovered) is { } recovery)
            {
                _environment.Raft.Tell(recovery, Self);
            }

            AdvanceBootstrap(status, discovered, now);
            ReconcileMembership(status, discovered, now);
        }
    }

    private void OnStatus(RaftStatus status)
    {
        if (status.Role == RaftRole.Leader && (_status?.Role != RaftRole.Leader || _leaderTerm != status.Term))
        {
            _leaderSince = Now;
            _leaderTerm = status.Term;
        }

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

        return new ServerDescription(
            status.ServerId, _view.Self, Settings.BootstrapExpect, IsEmpty(status), status.Configuration)
        {
            BootstrapVotedFor = IsEmpty(status) ? status.VotedFor : default,
            IsNewcomer = !_hasKnownLeader || TermLimits.IsRecoveryBetween(status.LastLogTerm, status.Term),
            Journal = status.Journal,
            LastEntry = (status.LastLogTerm, status.LastLogIndex),
        };
    }

    /// <summary>
    /// Returns whether a server has no state. Term 1 counts as empty, because it holds only bootstrap votes and never has a
    /// leader.
    /// </summary>
    private static bool IsEmpty(RaftStatus status) =>
        status.LastLogIndex == 0 && status.Configuration.IsEmpty && status.Term <= 1;

    /// <summary>Advances the bootstrap if this server is empty and expects to form a group with others.</summary>
    private void AdvanceBootstrap(RaftStatus status, ImmutableArray<DiscoveredServer> discovered, TimeSpan now)
    {
        if (Settings.BootstrapExpect == 0 || !IsEmpty(status))
        {
            return;
        }

        foreach (var survivor in discovered.Where(static server => !server.Configuration.IsEmpty))
        {
            _environment.Raft.Tell(new SurvivorDiscovered(survivor.Id), Self);
        }

        var plan = BootstrapPlan.Create(Settings.BootstrapExpect, _view, discovered);
        if (!Equals(plan.Configuration, _plan.Configuration))
        {
            _planSince = now;
            _retryBootstrapAt = TimeSpan.Zero;
            _bootstrapVotes.Clear();
        }

        _plan = plan;
        if (plan.Configuration is not { } configuration)
        {
            LogOnce($"is waiting for {plan.WaitingFor}");
        }
        else if (plan.Coordinator == status.ServerId && now - _planSince >= Settings.StableFor)
        {
            BootstrapIfAllVoted(configuration);
            foreach (var server in configuration.Servers.Where(server => !_bootstrapVotes.Contains(server.Id.Value)))
            {
                DiscoveryActorAt(server.Address).Tell(new DiscoveryVoteRequest(status.ServerId, configuration), Self);
            }
        }
    }

    /// <summary>
    /// Handles a coordinator's request for a bootstrap vote. It is forwarded to the node only if this server has computed the
    /// same plan.
    /// </summary>
    private void OnBootstrapVoteRequest(DiscoveryVoteRequest request)
    {
        if (request.Configuration.Equals(_plan.Configuration) && request.Coordinator == _plan.Coordinator)
        {
            _environment.Raft.Forward(request);
        }
        else
        {
            var ownPlan = _plan.Configuration is { } configuration
                ? $"would bootstrap with {configuration}"
                : $"is waiting for {_plan.WaitingFor}";
            Sender.Tell(new ConfigurationRefused($"server {_environment.Settings.ServerId} {ownPlan}"), Self);
        }
    }

    private void OnBootstrapVote(DiscoveryVoteGranted vote)
    {
        if (vote.Coordinator != _environment.Settings.ServerId || _plan.Configuration is not { } configuration)
        {
            return;
        }

        // Ignore a duplicate vote, caused by a repeated request, so that the node is asked to bootstrap only once.
        if (_bootstrapVotes.Add(vote.ServerId.Value))
        {
            BootstrapIfAllVoted(configuration);
        }
    }

    /// <summary>
    /// Asks the node to bootstrap once all servers have voted. The request is repeated after a long delay, because it is lost
    /// if the node restarts.
    /// </summary>
    private void BootstrapIfAllVoted(Configuration configuration)
    {
        if (Now >= _retryBootstrapAt && configuration.Servers.All(server => _bootstrapVotes.Contains(server.Id.Value)))
        {
            LogOnce($"received bootstrap votes from all {configuration.Servers.Length} servers and is bootstrapping the group");
            _retryBootstrapAt = Now + _environment.Settings.Membership.CatchUpTimeout;
            _environment.Raft.Tell(new Bootstrap(configuration), Self);
        }
    }

    /// <summary>On the leader, reconciles the configuration with the discovered servers, one change at a time.</summary>
    private void ReconcileMembership(RaftStatus status, ImmutableArray<DiscoveredServer> discovered, TimeSpan now)
    {
        if (status.Role != RaftRole.Leader || now < _notBefore || (_pending is not null && now < _pendingUntil))
        {
            return;
        }

        var healthyWithin = _environment.Settings.HeartbeatTimeout;
        var contacts = status.Followers
            .Select(follower => new MemberContact(follower.ServerId, follower.LastContact ?? now - _leaderSince))
            .Append(new MemberContact(status.ServerId, TimeSpan.Zero))
            .ToImmutableArray();
        if (_configuration is { } current
            && DiscoveryPlanner.PlanNextChange(_policy, status.ServerId, current, discovered, contacts, healthyWithin)
                is { } change)
        {
            LogOnce($"requested {change}");
            _pending = change;
            _pendingUntil = now + _environment.Settings.Membership.CatchUpTimeout + Settings.StableFor;
            _environment.Raft.Tell(change, Self);
        }
    }

    private void OnFailure(RaftFailure failure)
    {
        if (failure is not (Unavailable or NotLeader))
        {
            LogOnce(failure.Message);
        }

        if (_pending is not null)
        {
            _pending = null;
            _notBefore = Now + Settings.StableFor;
        }
    }

    private ICanTell DiscoveryActorAt(string address) =>
        address == _view.Self ? Self : _environment.Resolve?.Invoke(address)
            ?? Context.ActorSelection($"{address}/user/{NameOf(_environment.Settings.Group)}");

    /// <summary>Logs a message unless it repeats the previous one.</summary>
    private void LogOnce(string message)
    {
        if (message != _lastInfo)
        {
            _lastInfo = message;
            _logger.Info("{Server} {Message}", _environment.Settings.PersistenceId, message);
        }
    }

    /// <summary>Logs a new problem, and takes the advice back when the problem has ended.</summary>
    private void Warn(string? problem)
    {
        if (problem == _lastWarning)
        {
            return;
        }

        _lastWarning = problem;
        if (problem is null)
        {
            _logger.Info("{Server} no longer sees the problem that discovery reported", _environment.Settings.PersistenceId);
        }
        else
        {
            _logger.Warning("{Server} {Message}", _environment.Settings.PersistenceId, problem);
        }
    }

    private enum Tick
    {
        Discover,
    }
}
