namespace Raft.Simulation.Faults;

/// <summary>A membership change that an operator can request for a server.</summary>
internal enum MembershipAction
{
    AddVoter,
    AddNonvoter,
    DemoteVoter,
    RemoveServer,
    RemoveLeader,
}

/// <summary>Asks the leader for a configuration change, as an operator would.</summary>
internal sealed record MembershipChange(MembershipAction Action, ServerId Server) : Fault
{
    /// <summary>
    /// The time for which a disk loss may go undetected. It exceeds the leader lease, during which a server that responded
    /// earlier still counts as healthy.
    /// </summary>
    private static readonly TimeSpan DetectionDelay = TimeSpan.FromSeconds(1);

    protected override string Description =>
        Action == MembershipAction.RemoveLeader ? "an operator removes the leader" : $"an operator asks for {Action} {Server}";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is not { } leader || nemesis.Group.MovedMember is not null)
        {
            return;
        }

        if (nemesis.Group.Servers.Exists(server => nemesis.World.Now - server.MountedAt <= DetectionDelay.Ticks))
        {
            // A disk was replaced too recently for the leader to have detected it, so the leader might remove another voter and
            // leave no majority.
            return;
        }

        var address = nemesis.Group.Server(Server).Address;
        nemesis.Group.Ask(leader, Action switch
        {
            MembershipAction.AddVoter => new AddVoter(Server, address) { CatchUpTimeout = TimeSpan.FromSeconds(10) },
            MembershipAction.AddNonvoter => new AddNonvoter(Server, address),
            MembershipAction.DemoteVoter => new DemoteVoter(Server),
            MembershipAction.RemoveServer => new RemoveServer(Server),
            _ => new RemoveServer(leader.Id),
        });
    }
}

/// <summary>Requests a leadership transfer, as an operator would.</summary>
/// <param name="To">The target server, or none to let the leader choose.</param>
internal sealed record LeadershipTransferFault(ServerId To) : Fault
{
    protected override string Description => $"an operator transfers leadership to {(To.IsNone ? "anyone" : To.Value)}";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is { } leader)
        {
            nemesis.Group.Ask(leader, new TransferLeadership(To));
        }
    }
}

/// <summary>
/// Restarts a server at a new address, which an operator then writes to the configuration. The fault is skipped while an
/// earlier move is not in the configuration, while a server with a lost disk has no vote, or if the group needs this server
/// for a majority. Servers that cannot reach each other cannot elect the leader that would distribute the new address
/// (docs/operations/maintenance.md).
/// </summary>
internal sealed record AddressChange(ServerId Server, TimeSpan Down) : Fault
{
    protected override string Description => $"crash {Server}, start it at a new address after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        if (nemesis.Group.MayMove(server) && !nemesis.Group.HasLostDisk)
        {
            nemesis.Group.Crash(server, Down);
            server.Moves++;
        }
    }
}
