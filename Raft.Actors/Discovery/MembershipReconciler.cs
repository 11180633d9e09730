namespace Raft.Actors.Discovery;

/// <summary>On the leader, reconciles the configuration with the discovered servers, one change at a time.</summary>
internal sealed class MembershipReconciler(DiscoveryEnvironment environment, IActorRef self, DiscoveryLog log)
{
    private readonly DiscoveryPolicy _policy = PolicyOf(environment.Settings.Discovery);

    // The term in which this server leads, and when discovery first saw that; null unless it leads.
    private (long Term, TimeSpan Since)? _leadership;

    // When the requested change counts as lost; null if none awaits its response.
    private TimeSpan? _pendingUntil;
    private TimeSpan _notBefore;

    private RaftSettings Settings => environment.Settings;

    public void OnStatus(RaftStatus status, TimeSpan now)
    {
        if (status.Role != RaftRole.Leader)
        {
            _leadership = null;
        }
        else if (_leadership?.Term != status.Term)
        {
            _leadership = (status.Term, now);
        }
    }

    /// <summary>Requests the next change, unless one is pending or has just failed.</summary>
    public void Reconcile(
        RaftStatus status, ConfigurationInfo? current, ImmutableArray<DiscoveredServer> discovered, TimeSpan now)
    {
        if (_leadership is not { } leadership || current is null || now < _notBefore || now < _pendingUntil)
        {
            return;
        }

        var contacts = status.Followers
            .Select(follower => new MemberContact(follower.ServerId, follower.LastContact ?? now - leadership.Since))
            .Append(new MemberContact(status.ServerId, TimeSpan.Zero))
            .ToImmutableArray();
        var healthyWithin = Settings.HeartbeatTimeout;
        if (DiscoveryPlanner.PlanNextChange(_policy, status.ServerId, current, discovered, contacts, healthyWithin) is { } change)
        {
            log.Info($"requested {change}");
            _pendingUntil = now + Settings.Membership.CatchUpTimeout + Settings.Discovery.StableFor;
            environment.Raft.Tell(change, self);
        }
    }

    public void OnChanged() => _pendingUntil = null;

    public void OnFailed(TimeSpan now)
    {
        if (_pendingUntil is not null)
        {
            _pendingUntil = null;
            _notBefore = now + Settings.Discovery.StableFor;
        }
    }

    private static DiscoveryPolicy PolicyOf(DiscoverySettings settings) =>
        new(settings.JoinAs, settings.StableFor, settings.RemoveAfter > TimeSpan.Zero ? settings.RemoveAfter : null,
            settings.MinVoters)
        {
            Readmits = settings.Hosts.Length > 0,
        };
}
