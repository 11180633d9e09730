namespace Raft.Actors.Client;

/// <summary>A client's view of its group: the servers, the leader, and the servers that have stopped responding.</summary>
/// <param name="contacts">The servers to use until the leader has reported the members.</param>
/// <param name="next">The position of the server that gets the first request.</param>
/// <param name="localAddress">The address of the client's own actor system, which may have a server of the group.</param>
internal sealed class KnownServers(Func<ImmutableArray<string>> contacts, int next, Address localAddress)
{
    // An unresponsive server is avoided for this long. Each request to it would cost an attempt timeout, and a watch polls
    // all servers in turn.
    private static readonly TimeSpan AvoidancePeriod = TimeSpan.FromSeconds(30);

    // The delay before a leader with an older term than the client knows is accepted. It is longer than a deposed leader
    // needs to step down, and longer than a few rounds of probes.
    private static readonly TimeSpan OlderTermDelay = TimeSpan.FromSeconds(10);

    private readonly Dictionary<string, TimeSpan> _avoidedUntil = [];

    // The group identity that each responding server has last reported. Empty servers have none.
    private readonly Dictionary<string, GroupIdentity> _reportedIdentities = [];
    private readonly string _localAddress = localAddress.ToString();
    private ImmutableArray<string> _members = [];
    private long _term;
    private TimeSpan? _contradictedSince;
    private int _next = next;
    private bool _hasLocalServerReported;
    private bool _isLocalServerDown;
    private bool _hasLocalServerHadData;
    private bool _isProvisional;
    private bool _isLocalServerVoter;

    /// <summary>
    /// Whether the leader's configuration replaces the contacts. False if the contacts are maintained externally, by
    /// Akka.Cluster.
    /// </summary>
    public bool FollowsMembership { get; init; } = true;

    /// <summary>The leader's address; null if it is unknown.</summary>
    public string? Leader { get; private set; }

    public Detour Detour { get; } = new();

    /// <summary>
    /// The group's identity; none until a leader or the local server has reported it. Each request names it
    /// (<see cref="GroupBoundRequest"/>).
    /// </summary>
    public GroupIdentity Identity { get; private set; }

    /// <summary>The addresses of the servers that receive requests.</summary>
    public ImmutableArray<string> Current => _members.IsEmpty ? contacts() : _members;

    /// <summary>
    /// The servers to probe for the leader. The contacts are always included, because their host names may resolve to new
    /// servers.
    /// </summary>
    public IEnumerable<string> All => _members.Append(Leader).OfType<string>().Union(contacts());

    /// <summary>Whether the client's own process hosts a member of the group.</summary>
    public bool IsLocalServerMember => _members.Contains(_localAddress);

    /// <summary>
    /// The servers to probe while all is well. A local server that was silent when the leader was found may yet show that this
    /// leader is another group's.
    /// </summary>
    public IEnumerable<string> ToRefresh
    {
        get
        {
            if (Leader is null)
            {
                return All;
            }

            return ExpectsLocalServer && !IsLocalServerMember ? [Leader, _localAddress] : [Leader];
        }
    }

    /// <summary>Whether a contact is in the client's own process, and has not reported its status yet.</summary>
    private bool ExpectsLocalServer => !_hasLocalServerReported && FollowsMembership && contacts().Contains(_localAddress);

    /// <summary>
    /// Whether only the local server may get requests. It cannot say which group is its own until it has read its journal, and
    /// any group would serve a request that names none.
    /// </summary>
    private bool IsWaitingForLocalServer => Identity.IsNone && !_isLocalServerDown && ExpectsLocalServer;

    /// <summary>
    /// Whether no leader can change <see cref="Identity"/>. A group that has only waited for its operator does not bind a client
    /// without a server, because the operator may yet bring the real cluster back.
    /// </summary>
    private bool IsBound => !Identity.IsNone && (_hasLocalServerHadData || !_isProvisional);

    /// <summary>The address of a server of another cluster; null if none has responded.</summary>
    public string? ForeignAddress => Current.FirstOrDefault(IsForeign);

    /// <summary>Returns whether an address is that of the client's own process.</summary>
    public bool IsLocal(string address) => address == _localAddress;

    /// <summary>
    /// Returns whether an address now belongs to another group of the same name, as when a dead server's IP address is reused.
    /// </summary>
    public bool IsForeign(string address) =>
        IsBound && _reportedIdentities.TryGetValue(address, out var reported) && reported != Identity;

    /// <summary>Chooses the server for a call's next attempt; null if no server is known.</summary>
    public string? SelectServer(ClientCall call, TimeSpan now)
    {
        if (call is { Attempts: 0, IsLocalRead: true } && !IsAvoided(_localAddress, now) && Current.Contains(_localAddress))
        {
            return _localAddress;
        }

        if (call is { Attempts: 0, IsDefaultRead: true } && _isLocalServerVoter && !IsAvoided(_localAddress, now)
            && Detour.Includes(_localAddress))
        {
            return _localAddress;
        }

        if (Detour.Member is { } member && call.MayTakeDetour)
        {
            return member;
        }

        var prefersLeader = call is { Attempts: 0, Poll.PrefersLeader: true } && Detour.Member is null;
        if (Leader is not null && (call.IsForLeader || prefersLeader))
        {
            return Leader;
        }

        var all = call.IsForLeader ? ListUsable() : ListUsable().RemoveAll(address => !Detour.Includes(address));
        if (all.IsEmpty)
        {
            return call.IsForLeader ? null : Detour.Member;
        }

        // Each watch rotates through the servers independently. With a shared rotation, three watches on three servers would
        // each keep polling the same server.
        var position = (int)((call.Poll is { } poll ? poll.Number + call.Attempts : _next) % all.Length);

        // Only first attempts skip an unresponsive server, because it may have recovered and be the only one that can
        // respond.
        for (var skipped = 0; call.Attempts == 0 && skipped < all.Length && IsAvoided(all[position], now); skipped++)
        {
            position = (position + 1) % all.Length;
        }

        _next = call.Poll is null ? position + 1 : _next;
        return all[position];
    }

    /// <summary>Returns whether the server that was selected for a call is meant to stand in for the leader.</summary>
    public bool IsStandIn(ClientCall call, string? address) => call.MayTakeDetour && address is not null
        && (address == Detour.Member || (call is { Attempts: 0, IsDefaultRead: true } && IsLocal(address) && address != Leader));

    /// <summary>
    /// Returns the server at a position in this order: the local server, the leader, the others. Returns null past the end.
    /// </summary>
    public string? At(int position) => ListUsable().OrderBy(RankOf).ElementAtOrDefault(position);

    private ImmutableArray<string> ListUsable() => Current.RemoveAll(address => !IsUsable(address));

    private bool IsUsable(string address) => IsWaitingForLocalServer ? IsLocal(address) : !IsForeign(address);

    private int RankOf(string address)
    {
        if (address == _localAddress)
        {
            return 0;
        }

        if (address == Leader)
        {
            return 1;
        }

        return 2;
    }

    /// <summary>Records that a server has not responded within the attempt timeout.</summary>
    public void RecordTimeout(string address, TimeSpan now)
    {
        foreach (var expired in _avoidedUntil.Keys.Where(server => !IsAvoided(server, now)).ToArray())
        {
            _avoidedUntil.Remove(expired);
        }

        _avoidedUntil[address] = now + AvoidancePeriod;
        RecordFailedProbe(address, null);
    }

    /// <summary>Records that a server has not reported its status.</summary>
    /// <param name="address">The server's address.</param>
    /// <param name="failure">The response instead; null if there was none.</param>
    public void RecordFailedProbe(string address, RaftFailure? failure)
    {
        _reportedIdentities.Remove(address);

        // A server that is starting refuses the probe at once. If there is none, or it stays down, waiting cannot help.
        if (IsLocal(address) && failure is null or Unavailable { OnlyRestartHelps: true })
        {
            _isLocalServerDown = true;
        }

        RecordFailure(address, failure);
    }

    /// <summary>
    /// Updates the view from a server's status. Only a leader's configuration is used, because a follower may still be
    /// replaying old configurations.
    /// </summary>
    public void RecordStatus(string address, RaftStatus status, TimeSpan now)
    {
        _avoidedUntil.Remove(address);
        var identity = status.Identity;
        _hasLocalServerReported |= IsLocal(address);
        RecordIdentity(address, identity);
        if (Current.Contains(address) && identity == Identity && status.Term >= _term)
        {
            _contradictedSince = null;
        }

        if (status.Role != RaftRole.Leader)
        {
            RecordFailure(address, null);
            return;
        }

        if (MayAdoptLeader(address, status, now))
        {
            Detour.End();
            Adopt(address, status);
        }
    }

    /// <summary>Begins a detour through a member, given the leader's status. Returns whether it has.</summary>
    public bool TryBeginDetour(string member, RaftStatus leader, TimeSpan now)
    {
        if (!IsUsable(member) || !MayAdoptLeader(leader.LeaderAddress!, leader, now))
        {
            return false;
        }

        Detour.Begin(member);
        Adopt(leader.LeaderAddress!, leader);
        return true;
    }

    private void Adopt(string leader, RaftStatus status)
    {
        var wasBound = IsBound;
        _contradictedSince = null;
        Leader = leader;
        Identity = status.Identity;
        _term = status.Term;
        _isProvisional = status.Configuration.IsWaiting && !wasBound;
        var servers = status.Configuration.Servers;
        _isLocalServerVoter = servers.Any(server => server.Suffrage == Suffrage.Voter && IsLocal(server.Address));
        if (FollowsMembership)
        {
            // A nonvoter may be lagging or distant, so it receives requests only if it is listed in the contacts.
            var listed = contacts();
            _members =
            [
                leader,
                .. servers
                    .Where(server => server.Id != status.ServerId && server.Address != leader)
                    .Where(server => server.Suffrage == Suffrage.Voter || listed.Contains(server.Address))
                    .Select(static server => server.Address),
            ];
        }
    }

    private bool MayAdoptLeader(string address, RaftStatus leader, TimeSpan now)
    {
        if (IsBound && leader.Identity != Identity)
        {
            return false;
        }

        // A leader with an older term may have been deposed. It is accepted, as this group after a rollback of its disks, only
        // if no known member responds for a while.
        if (leader.Identity == Identity && leader.Term < _term && address != Leader)
        {
            _contradictedSince ??= now;
            if (now - _contradictedSince.Value < OlderTermDelay)
            {
                return false;
            }
        }

        return IsUsable(address);
    }

    private void RecordIdentity(string address, GroupIdentity identity)
    {
        _reportedIdentities.Remove(address);
        if (!identity.IsNone)
        {
            _reportedIdentities.Add(address, identity);
        }

        // Only what is probed again can be relied on.
        foreach (var former in _reportedIdentities.Keys.Except(All).ToArray())
        {
            _reportedIdentities.Remove(former);
        }

        // A process belongs to the group whose data it has, whichever leader it has met before.
        if (_reportedIdentities.TryGetValue(_localAddress, out var own))
        {
            if (!Identity.IsNone && own != Identity)
            {
                Forget();
            }

            Identity = own;
            _hasLocalServerHadData = true;
        }

        if (Leader is not null && !IsUsable(Leader))
        {
            Leader = null;
        }
    }

    /// <summary>
    /// Records the sender of a response as the leader, if only a leader can produce that response. The sender may differ from
    /// the server that was contacted, because requests are forwarded.
    /// </summary>
    public void RecordResponse(ClientCall call, IActorRef sender)
    {
        _isProvisional = _isProvisional && call.Request is not (Apply or Read or ReadChanges);
        if (!call.ProvesLeader || sender.IsNobody())
        {
            return;
        }

        var address = sender.Path.Address.HasGlobalScope ? sender.Path.Address : localAddress;
        if (address.HasGlobalScope)
        {
            PresumeLeader(address.ToString());
        }
    }

    /// <summary>Records that a server rejected a request or did not respond.</summary>
    /// <param name="address">The server's address.</param>
    /// <param name="failure">The rejection; null if there was no response.</param>
    public void RecordFailure(string address, RaftFailure? failure)
    {
        if (failure is ChangesCompacted)
        {
            // Stop avoiding servers, because any of them may still have the changes that this one has compacted.
            _avoidedUntil.Clear();
        }

        if (failure is NotLeader { LeaderAddress: { } leader })
        {
            PresumeLeader(leader);
        }
        else if (failure is Overloaded or SessionLimitReached or EnqueueTimedOut or CommandOutOfOrder or CommandNotSupported)
        {
            PresumeLeader(Leader ?? address);
        }
        else if (Leader == address)
        {
            Leader = null;
        }
    }

    /// <summary>Forgets the group, and starts again from the contacts.</summary>
    public void Forget()
    {
        (Identity, Leader, _members, _term, _isLocalServerVoter) = (default, null, [], 0, false);
        Detour.End();
    }

    /// <summary>Returns whether a server has recently failed to respond.</summary>
    public bool IsAvoided(string address, TimeSpan now) => _avoidedUntil.TryGetValue(address, out var until) && now < until;

    private void PresumeLeader(string address)
    {
        if (IsUsable(address))
        {
            Leader = address;
        }
    }
}
