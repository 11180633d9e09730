using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>Bootstraps a group from the discovered servers, once all of them have voted for the same configuration.</summary>
internal sealed class DiscoveryBootstrap(
    DiscoveryEnvironment environment, IActorRef self, Func<string, ICanTell> discoveryActorAt, DiscoveryLog log)
{
    private readonly SortedSet<string> _votes = new(StringComparer.Ordinal);
    private BootstrapPlan _plan = new(null, string.Empty);
    private TimeSpan _planSince;
    private TimeSpan _retryAt;

    private DiscoverySettings Settings => environment.Settings.Discovery;

    /// <summary>
    /// Returns whether a server has no state. Term 1 counts as empty, because it holds only bootstrap votes and never has a
    /// leader.
    /// </summary>
    public static bool IsEmpty(RaftStatus status) =>
        status.LastLogIndex == 0 && status.Configuration.IsEmpty && status.Term <= 1;

    /// <summary>What the last plan lacked; null if it was complete, or this server forms no group.</summary>
    public string? WaitingFor => _plan is { Configuration: null, WaitingFor: { Length: > 0 } awaited } ? awaited : null;

    /// <summary>Advances the bootstrap if this server is empty and expects to form a group with others.</summary>
    public void Advance(RaftStatus status, ClusterView view, ImmutableArray<DiscoveredServer> discovered, TimeSpan now)
    {
        if (Settings.BootstrapExpect == 0 || !IsEmpty(status))
        {
            return;
        }

        foreach (var survivor in discovered.Where(static server => !server.Configuration.IsEmpty))
        {
            environment.Raft.Tell(new SurvivorDiscovered(survivor.Id), self);
        }

        var plan = BootstrapPlan.Create(Settings.BootstrapExpect, view, discovered);
        if (!Equals(plan.Configuration, _plan.Configuration))
        {
            _planSince = now;
            _retryAt = TimeSpan.Zero;
            _votes.Clear();
        }

        _plan = plan;
        if (plan.Configuration is not { } configuration)
        {
            log.Info($"is waiting for {plan.WaitingFor}");
        }
        else if (plan.Coordinator == status.ServerId && now - _planSince >= Settings.StableFor)
        {
            BootstrapIfAllVoted(configuration, now);
            foreach (var server in configuration.Servers.Where(server => !_votes.Contains(server.Id.Value)))
            {
                discoveryActorAt(server.Address).Tell(new DiscoveryVoteRequest(status.ServerId, configuration), self);
            }
        }
    }

    /// <summary>
    /// Handles a coordinator's request for a bootstrap vote. It is forwarded to the node only if this server has computed the
    /// same plan.
    /// </summary>
    public void OnVoteRequest(DiscoveryVoteRequest request, IActorRef sender)
    {
        if (request.Configuration.Equals(_plan.Configuration) && request.Coordinator == _plan.Coordinator)
        {
            environment.Raft.Tell(request, sender);
        }
        else
        {
            var ownPlan = _plan.Configuration is { } configuration
                ? $"would bootstrap with {configuration}"
                : $"is waiting for {_plan.WaitingFor}";
            sender.Tell(new ConfigurationRefused($"server {environment.Settings.ServerId} {ownPlan}"), self);
        }
    }

    public void OnVote(DiscoveryVoteGranted vote, TimeSpan now)
    {
        if (vote.Coordinator != environment.Settings.ServerId || _plan.Configuration is not { } configuration)
        {
            return;
        }

        // Ignore a duplicate vote, caused by a repeated request, so that the node is asked to bootstrap only once.
        if (_votes.Add(vote.ServerId.Value))
        {
            BootstrapIfAllVoted(configuration, now);
        }
    }

    /// <summary>
    /// Asks the node to bootstrap once all servers have voted. The request is repeated after a long delay, because it is lost
    /// if the node restarts.
    /// </summary>
    private void BootstrapIfAllVoted(Configuration configuration, TimeSpan now)
    {
        if (now >= _retryAt && configuration.Servers.All(server => _votes.Contains(server.Id.Value)))
        {
            log.Info($"received bootstrap votes from all {configuration.Servers.Length} servers and is bootstrapping the group");
            _retryAt = now + environment.Settings.Membership.CatchUpTimeout;
            environment.Raft.Tell(new Bootstrap(configuration), self);
        }
    }
}
