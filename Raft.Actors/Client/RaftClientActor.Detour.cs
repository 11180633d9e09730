using Akka.Event;

namespace Raft.Actors.Client;

/// <summary>
/// Begins and ends the client's <see cref="Detour"/>. A member's own status does not show that it can forward: its leader may
/// have died since, or the link may work in one direction only. So a route probe asks for the leader's status through it.
/// </summary>
internal sealed partial class RaftClientActor
{
    private readonly Dictionary<string, Probe> _routeProbes = [];

    /// <summary>A probe from before this time is overdue.</summary>
    private TimeSpan OverdueBefore => Now - (2 * CheckInterval) - ProbeDelay;

    private static bool HasLeader(RaftStatus status) =>
        status is { LeaderAddress: not null, Identity.IsNone: false } && status.Configuration.Contains(status.ServerId);

    /// <summary>Records the end of a server's own probe.</summary>
    private void UpdateDetour(string address, object? response)
    {
        if (response is not null || !_servers.All.Contains(address))
        {
            _servers.Detour.ForgetSilence(address);
        }

        // A full mailbox is no reason to leave the member.
        var mayForward = response is Overloaded
            || (response is RaftStatus status && HasLeader(status) && status.Identity == _servers.Identity);
        if (!mayForward)
        {
            _servers.Detour.Exclude(address);
        }
    }

    /// <summary>Probes the route through a follower, if its leader is silent here.</summary>
    private void ProbeRouteIfNeeded(string address, RaftStatus follower)
    {
        if (HasLeader(follower) && _servers.Detour.IsSilent(follower.LeaderAddress!, OverdueBefore)
            && !_routeProbes.ContainsKey(address))
        {
            _routeProbes[address] = SendProbe(address, new GetStatus { Group = follower.Identity, MayBeForwarded = true });
        }
    }

    /// <summary>Handles the result of a route probe. A server of 0.4.0 does not forward it, and reports its own status.</summary>
    private void OnRouteProbeEnded(string address, object? response)
    {
        var detour = _servers.Detour;
        if (response is not RaftStatus { Role: RaftRole.Leader, LeaderAddress: not null } leader)
        {
            if (response is not Overloaded)
            {
                detour.Exclude(address);
            }

            return;
        }

        var isRouteNeeded = detour.IsSilent(leader.LeaderAddress, OverdueBefore)
            && (detour.Member is not { } member || detour.IsSilent(member, OverdueBefore) || IsRouteOverdue(member));
        if (isRouteNeeded && _servers.TryBeginDetour(address, leader, Now))
        {
            _logger.Warning(
                "The client of group {Group} failed to reach the leader {Leader}, and sends its requests through {Member}; check "
                + "the network",
                _settings.Group, leader.ServerId, address);
            Timers.StartPeriodicTimer(Tick.Detour, Tick.Detour, _settings.AttemptTimeout);
        }

        if (detour.Member == address)
        {
            _isViewSuspect = false;
            ResendTo(address, onlyWithDetour: true);
        }
        else if (detour.Member is not null && leader.Identity == _servers.Identity)
        {
            detour.Include(address);
        }
    }

    private bool IsRouteOverdue(string member) =>
        _routeProbes.TryGetValue(member, out var probe) && probe.SentAt <= OverdueBefore;

    /// <summary>Probes the servers during a detour. The leader's own response ends it.</summary>
    private void CheckDetour()
    {
        if (_servers.Detour.Member is { } member)
        {
            ProbeRound(_servers.All.Append(member));
        }
        else
        {
            Timers.Cancel(Tick.Detour);
        }
    }
}
