using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport;

namespace Raft.Actors.Client;

/// <summary>
/// Keeps the client's view of the group (its leader and members) current by probing the servers for their status. A probe has
/// its own timeout, so the client notices a dead leader and new members even if every request times out sooner, is cancelled,
/// or there are no requests at all.
/// </summary>
internal sealed partial class RaftClientActor
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    // A client in the same process as a member refreshes rarely: it can always query that server locally, and the process may
    // host many groups.
    private static readonly TimeSpan RefreshIntervalWithLocalServer = TimeSpan.FromMinutes(1);

    // After a hint that the leader is gone, the client looks this often for the next one, for one check interval.
    private static readonly TimeSpan ElectionCheckInterval = TimeSpan.FromMilliseconds(10);

    // A probe overtakes the commands that wait for a thin link, but not the one that is being sent.
    private static readonly TimeSpan MaxProbeDelay = TimeSpan.FromSeconds(5);

    private readonly Dictionary<string, Probe> _probes = [];
    private readonly HashSet<string> _probedInRound = [];
    private bool _isCheckScheduled;
    private bool _isViewSuspect;
    private string? _watched;
    private string? _unreachable;
    private TimeSpan _electionExpectedUntil;

    /// <summary>
    /// The time without a response after which the client probes the servers, and the interval between rounds of probes.
    /// </summary>
    private TimeSpan CheckInterval => _settings.AttemptTimeout / 8;

    private TimeSpan ProbeDelay => new(Math.Min(GetUploadTime(_mainSession.PendingBytes).Ticks, MaxProbeDelay.Ticks));

    /// <inheritdoc />
    protected override void PreStart()
    {
        if (_servers.FollowsMembership)
        {
            Refresh();
        }
    }

    private void Refresh()
    {
        ProbeRound(_servers.ToRefresh);
        Timers.StartSingleTimer(
            Tick.Refresh, Tick.Refresh, _servers.IsLocalServerMember ? RefreshIntervalWithLocalServer : RefreshInterval);
    }

    /// <summary>
    /// Marks the client's view of the group as possibly stale. All servers are then probed at each check interval, until a
    /// leader reports its status.
    /// </summary>
    private void MarkViewSuspect()
    {
        _isViewSuspect = true;
        ScheduleCheck();
    }

    private void WatchLeader()
    {
        if (_servers.Leader is { } leader && leader != _watched)
        {
            _watched = leader;
            Remoting.Of(Context.System).Watch(Self, leader);
        }
    }

    private void OnPeerUnreachable(string address)
    {
        if (address != _watched)
        {
            return;
        }

        _unreachable = address;
        _electionExpectedUntil = Now + CheckInterval;
        _servers.RecordTimeout(address, Now);
        _isCheckScheduled = false;
        MarkViewSuspect();
    }

    /// <summary>Resends the calls that may have been lost with a connection, without waiting for their timers.</summary>
    private void OnConnectionReset(string address)
    {
        // A server that is down causes a reset with each attempt, and the probes already look for another.
        if (address == _unreachable)
        {
            return;
        }

        var lost = _calls.All.Where(call => call.IsAwaitingResponse && call.IsSafeToResend && call.Address == address);
        foreach (var call in lost.Order(ArrivalOrder).ToArray())
        {
            // Resent calls never look late, and without a hint the server may be down all the same.
            MarkViewSuspect();
            Send(call);
        }
    }

    // A single timer serves all calls, which limits the rate of probes no matter how many calls are overdue.
    private void ScheduleCheck()
    {
        if (!_isCheckScheduled)
        {
            _isCheckScheduled = true;
            var delay = Now < _electionExpectedUntil ? ElectionCheckInterval : CheckInterval;
            Timers.StartSingleTimer(Tick.Check, Tick.Check, delay > MinTimerDelay ? delay : MinTimerDelay);
        }
    }

    private void OnCheck()
    {
        _isCheckScheduled = false;
        var now = Now;

        // A call older than the attempt timeout has already been resent, or is inherently slow, such as adding a voter.
        if (_isViewSuspect
            || _calls.All.Any(call => IsLate(call, now) && now - call.SentAt < _settings.AttemptTimeout + call.UploadTime))
        {
            ProbeRound(_servers.All);
        }

        EndCancelledReads();

        if (_calls.All.Count > 0)
        {
            ScheduleCheck();
        }
    }

    private bool IsLate(ClientCall call, TimeSpan now) =>
        call.IsAwaitingResponse && (call.Address == _unreachable || now - call.SentAt >= call.ServerWait + CheckInterval);

    private void ProbeRound(IEnumerable<string> addresses)
    {
        _probedInRound.Clear();
        ProbeEach(addresses);
    }

    private void ProbeEach(IEnumerable<string> addresses)
    {
        foreach (var address in addresses.Where(address => _probedInRound.Add(address) && !_probes.ContainsKey(address)))
        {
            _servers.Detour.OnProbeSent(address, Now);
            _probes[address] = SendProbe(address, new GetStatus());
        }
    }

    private Probe SendProbe(string address, GetStatus request)
    {
        var probe = new Probe(address, Now, isForRoute: request.MayBeForwarded);
        probe.ReplyTo = new ResponseRef(Self, probe, _mainSession.ClientPath);
        Timers.StartSingleTimer(probe, probe, _settings.AttemptTimeout + ProbeDelay);
        _resolve(address).Tell(request, probe.ReplyTo);
        return probe;
    }

    /// <summary>Updates the view with the result of a probe. The response is null if the probe timed out.</summary>
    private void OnProbeEnded(Probe probe, object? response)
    {
        var open = probe.IsForRoute ? _routeProbes : _probes;
        if (response is not (null or RaftStatus or RaftFailure) || open.GetValueOrDefault(probe.Address) != probe)
        {
            return;
        }

        open.Remove(probe.Address);
        Timers.Cancel(probe);
        probe.ReplyTo!.Close();
        var wasLeader = _servers.Leader == probe.Address;
        var hadDetour = _servers.Detour.Member is not null;
        if (probe.IsForRoute)
        {
            OnRouteProbeEnded(probe.Address, response);
        }
        else
        {
            OnServerProbeEnded(probe.Address, response);
        }

        var hasLostRoute = hadDetour
            ? response is not RaftStatus { Role: RaftRole.Leader }
            : wasLeader && _servers.Leader is null;
        if (hasLostRoute && _servers.Detour.Member is null)
        {
            MarkViewSuspect();
        }
    }

    private void OnServerProbeEnded(string address, object? response)
    {
        UpdateDetour(address, response);
        switch (response)
        {
            case RaftStatus status:
                OnStatus(address, status);
                break;
            case Overloaded:
                // Any server's mailbox may be full, so an overload says nothing about whether the server is the leader.
                break;
            case RaftFailure failure:
                _servers.RecordFailedProbe(address, failure);
                break;
            default:
                _servers.RecordTimeout(address, Now);
                break;
        }
    }

    private void OnStatus(string address, RaftStatus status)
    {
        if (address == _unreachable)
        {
            _unreachable = null;
        }

        if (status.HasQueryBacklog)
        {
            AwaitQueuedReads(address, status.Role == RaftRole.Leader, status.OwnQueryWait);
        }

        if (status.QueryDuration >= CheckInterval / 2)
        {
            AwaitRunningReads(address, status.Role == RaftRole.Leader, status.QueryDuration.Value);
        }

        var before = _servers.Current;
        var wasForeign = _servers.IsForeign(address);
        _servers.RecordStatus(address, status, Now);
        if (_servers.IsForeign(address))
        {
            if (!wasForeign)
            {
                _logger.Warning(
                    "The client of group {Group} stopped using {Address}, where a server of another cluster has responded",
                    _settings.Group, address);
            }

            return;
        }

        if (_servers.Leader != address)
        {
            ProbeEach(FindReferrals(address, status));
            ProbeRouteIfNeeded(address, status);
            return;
        }

        _isViewSuspect = false;
        WatchLeader();
        if (before.Except(_servers.Current).ToArray() is [_, ..] removed)
        {
            _logger.Info(
                "The client of group {Group} stopped using {Removed}; its servers are now {Servers}",
                _settings.Group, string.Join(", ", removed), string.Join(", ", _servers.Current));
        }

        ResendTo(address);
    }

    /// <summary>Returns the addresses at which to look for the leader, given the status of a server that is not it.</summary>
    private IEnumerable<string> FindReferrals(string address, RaftStatus status)
    {
        if (!string.IsNullOrEmpty(status.LeaderAddress))
        {
            return [status.LeaderAddress];
        }

        // Discovery may also see another group of the same name, so a server that has been a member does not use it.
        if (status.Configuration.IsEmpty && _servers.IsLocal(address))
        {
            return DiscoveredContacts.Of(Context.System).Find(_settings.Group);
        }

        // A removed server knows no leader, but its last configuration may name servers that do.
        return status.Configuration.Servers.Where(server => server.Id != status.ServerId).Select(static server => server.Address);
    }

    /// <summary>
    /// Keeps waiting for the reads of which one blocks a server. Sent again, it would block one replica after another. The reads
    /// that were sent after it began are only queued behind it, and may move.
    /// </summary>
    private void AwaitRunningReads(string address, bool isLeader, TimeSpan queryDuration)
    {
        var now = Now;
        KeepWaiting(call => (call.Address == address || (isLeader && call.IsAtStandIn)) && call.MayBeRunning(queryDuration, now));
    }

    /// <summary>Keeps waiting for the reads in a server's queue. Sent again, they would run twice, and lengthen it.</summary>
    private void AwaitQueuedReads(string address, bool isLeader, TimeSpan? longestWait)
    {
        var now = Now;
        KeepWaiting(call =>
            call.MayBeRunning(TimeSpan.Zero, now) && (call.Address == address ? MayBeQueued(call) : MayBeForwarded(call)));

        // A read that is much older than all of this process's queued ones was lost, or its response was.
        bool MayBeQueued(ClientCall call) => now - call.AttemptStartedAt <= longestWait + (_settings.AttemptTimeout / 2);

        bool MayBeForwarded(ClientCall call) => isLeader && call.IsForLeader && !_servers.IsAvoided(call.Address, now);
    }

    private void KeepWaiting(Func<ClientCall, bool> isRunning)
    {
        var now = Now;
        foreach (var call in _calls.All.Where(isRunning).ToArray())
        {
            call.OnStillRunning(now, now + _settings.AttemptTimeout);
            Schedule(call, call.RunningUntil);
        }
    }

    /// <summary>Moves the calls that are stuck at other servers to the given one, without waiting for their timers.</summary>
    private void ResendTo(string server, bool onlyWithDetour = false)
    {
        var now = Now;
        var stuck = _calls.All.Where(call => !call.IsQueued && !call.IsParked && call.Address != server && IsStuck(call, now)
            && (!onlyWithDetour || call.MayTakeDetour || !call.IsForLeader));
        foreach (var call in stuck.Order(ArrivalOrder).ToArray())
        {
            Send(call);
        }
    }

    private bool IsStuck(ClientCall call, TimeSpan now)
    {
        var mayResend = call.IsSafeToResend && IsLate(call, now) && now >= call.RunningUntil;
        if (call.IsForLeader && (call.IsBackingOff || !call.IsAtStandIn))
        {
            return call.IsBackingOff || mayResend;
        }

        // The server that has this call can get it served, but does not even respond to a probe.
        var isSilent = _probes.TryGetValue(call.Address, out var probe) && now - probe.SentAt >= CheckInterval;
        return mayResend && (isSilent || (call.IsAtStandIn && IsRouteOverdue(call.Address)));
    }

    /// <summary>A status request to one server. The instance also serves as its own timeout message.</summary>
    private sealed class Probe(string address, TimeSpan sentAt, bool isForRoute) : INoSerializationVerificationNeeded
    {
        public string Address => address;

        public TimeSpan SentAt => sentAt;

        /// <summary>Whether the server is asked to forward it to the leader.</summary>
        public bool IsForRoute => isForRoute;

        public ResponseRef? ReplyTo { get; set; }
    }
}
