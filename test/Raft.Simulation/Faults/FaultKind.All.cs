namespace Raft.Simulation.Faults;

internal sealed partial record FaultKind
{
    /// <summary>All kinds of faults. To add one, add a line here and a <see cref="Fault"/> record that injects it.</summary>
    public static IReadOnlyList<FaultKind> All { get; } =
    [
        Recurring("crash", static from => new ServerCrash(from.Victim(), from.Downtime())),
        Recurring("crash while sending", static from => new CrashWhileSending(from.Victim(), 1 + from.Random.Next(20))),
        Recurring("crash loop", DrawCrashLoop),
        Recurring("power failure", static from => new PowerFailure([.. from.Servers.Select(_ => from.Downtime())])),
        Recurring("leader crash", static from => new LeaderCrash(from.Downtime())),
        Recurring("leader cut off", DrawLeaderCutOff),
        Recurring("late transfer", static from => new LateTransfer(from.Seconds(0.5, 3))),
        Recurring("shutdown", static from => new ShutDown(from.Victim(), from.Seconds(0.001, 2))),
        Recurring("partition", DrawPartition),
        Recurring("one-way cuts", DrawOneWayCuts),
        Recurring("pause", static from => new Pause(from.Victim(), from.Seconds(0.05, 8))),
        Recurring("freeze", static from => new Freeze(from.Victim(), from.Seconds(0.05, 8))),
        Recurring("leader freeze", static from => new LeaderFreeze(
            from.Seconds(0.1, 8), from.Random.Chance(0.5) ? TimeSpan.Zero : from.Seconds(0.1, 3),
            AtHeartbeatResponse: from.Random.Chance(0.7))),
        // Generated only in a few seeds, because a group commits little while it replaces one leader after another.
        new FaultKind("deposed leader", static (from, duration) =>
            from.Random.Chance(0.4) ? Recurring("deposed leader", DeposedLeaderReads.Draw).Draw(from, duration) : []),
        Recurring("slow links", DrawSlowLinks),
        Recurring("thin links", static from => new ThinLinks(
            DrawLinks(from), from.Random.Pick(5000, 20_000, 200_000), from.Length(0.1, 5, 20))),
        Recurring("disk stall", static from => new DiskStall(from.Victim(), from.Length(0.05, 4, 15))),
        Recurring("disk failure", static from => new DiskFailure(from.Victim(), from.Seconds(0.05, 3))),
        Recurring("clock jump", static from => new ClockJump(from.Victim(), from.Seconds(-10, 10))),
        Recurring("clock step", static from => new ClockJump(from.Victim(), from.Seconds(-7200, 7200))),
        // Generated only in seeds with lock clients, to test that a lock's time to live does not depend on wall clocks.
        new FaultKind("clock wrong by years", static (from, duration) => from.Swarm.Load.LockClients > 0
            ? Recurring("clock wrong by years", static from => new ClockJump(
                from.Victim(), TimeSpan.FromDays(from.Random.Between(-3650, 3650)))).Draw(from, duration)
            : []),
        Recurring("membership", static from => new MembershipChange(
            from.Random.Pick(
                MembershipAction.AddVoter,
                MembershipAction.AddVoter,
                MembershipAction.AddNonvoter,
                MembershipAction.DemoteVoter,
                MembershipAction.RemoveServer,
                MembershipAction.RemoveLeader),
            from.Victim())),
        Recurring("transfer", static from => new LeadershipTransferFault(from.Random.Chance(0.5) ? default : from.Victim())),
        Recurring("move", static from => new AddressChange(from.Victim(), from.Downtime())),
        // Never generated in seeds that bootstrap by voting: a vote for a different bootstrap coordinator is permanent, so
        // the group would never form.
        new FaultKind("pledge", static (from, duration) => from.Swarm is { Spares: > 0, StartsEmpty: false }
            ? Recurring("pledge", static from => new BootstrapVoteFault(from.Victim(), from.Victim())).Draw(from, duration)
            : []),
        Recurring("disk loss", static from => new DiskLoss(from.Victim(), from.Downtime())),
        Recurring("disk return", static from => new DiskReturn(from.Victim(), from.Downtime())),
        new FaultKind("foreign disk", static (from, duration) => from.Swarm.Servers - from.Swarm.Nonvoters > 1
            ? Recurring(
                "foreign disk",
                static from => new ForeignDisk(from.Victim(), from.Downtime(), from.Seconds(0.5, 8)))
                .Draw(from, duration)
            : []),
        // Generated only in a few seeds, because little else happens to a group while its state machines are stopped at a
        // poison command.
        new FaultKind("poison", static (from, duration) => from.Random.Chance(0.2)
            ? Recurring("poison", static _ => new Poison()).Draw(from, duration)
            : []),
        Recurring("snapshot", static from => new AskForSnapshot(from.Victim())),
        new FaultKind("snapshot damage", static (from, duration) => from.Swarm.Servers - from.Swarm.Nonvoters > 2
            ? Recurring(
                "snapshot damage",
                static from => new SnapshotDamage(from.Servers.First(), from.Random.Fraction(), from.Random.Chance(0.5)))
                .Draw(from, duration)
            : []),
        Recurring("full disks", FullDisks.Draw),
        // Generated only in a few seeds, because a group with slow disks commits little.
        new FaultKind("slow disks", static (from, duration) =>
            from.Random.Chance(0.3) ? Recurring("slow disks", SlowDisks.Draw).Draw(from, duration) : []),
        // The key-value store is a state in memory.
        new FaultKind("quota", static (from, duration) =>
            from.Swarm.IsDurable ? [] : Recurring("quota", QuotaPressure.Draw).Draw(from, duration)),
        Sustained("network noise", DrawNetworkNoise),
        Sustained("disk noise", DrawDiskNoise),
        Sustained("state machine faults", static (from, length) =>
            from.Random.Pick(0, 0, 0, 0.001) is > 0 and var rate ? new StateMachineFaults(rate, length) : null),
    ];

    private static CrashLoop DrawCrashLoop(FaultDraw from) => new(
        from.Victim(),
        [.. Enumerable.Range(0, 2 + from.Random.Next(5)).Select(_ => (from.Seconds(0.001, 0.5), from.Seconds(0, 0.5)))]);

    private static LeaderCutOff DrawLeaderCutOff(FaultDraw from) => new(
        [.. from.Servers.Where(_ => from.Random.Chance(0.3))], from.Length(0.1, 5, 20));

    private static LinkCut DrawPartition(FaultDraw from)
    {
        var left = from.Servers.Where(_ => from.Random.Chance(0.5)).ToImmutableArray();
        var right = from.Servers.Except(left).ToImmutableArray();
        return new LinkCut(
            $"partition {string.Join(' ', left)} | {string.Join(' ', right)}",
            [.. from.Servers.SelectMany(_ => from.Servers, static (one, other) => (one, other)).Where(
                link => left.Contains(link.one) != left.Contains(link.other))],
            from.Length(0.1, 5, 20));
    }

    private static LinkCut DrawOneWayCuts(FaultDraw from)
    {
        var links = DrawLinks(from);
        return new LinkCut(
            $"cut {string.Join(' ', links.Select(static link => $"{link.Item1}->{link.Item2}"))}",
            links,
            from.Length(0.1, 5, 20));
    }

    private static SlowLinks DrawSlowLinks(FaultDraw from) =>
        new(DrawLinks(from), from.Seconds(0.01, from.Random.Pick(0.1, 0.5, 3)), from.Length(0.1, 5, 20));

    private static ImmutableArray<(ServerId From, ServerId To)> DrawLinks(FaultDraw from) =>
    [
        .. from.Servers.SelectMany(_ => from.Servers, static (one, other) => (one, other))
            .Where(link => link.one != link.other && from.Random.Chance(0.3)),
    ];

    private static NetworkNoise? DrawNetworkNoise(FaultDraw from, TimeSpan length)
    {
        var noise = new NetworkNoise(
            from.Random.Pick(0, 0, 0.01, 0.05, 0.2),
            from.Random.Pick(0, 0.02, 0.2),
            from.Random.Pick(0, 0.01, 0.1),
            TimeSpan.FromMilliseconds(from.Random.Pick(100, 1000, 5000)),
            length);
        return noise is { LossRate: 0, DuplicationRate: 0, LongDelayRate: 0 } ? null : noise;
    }

    private static DiskNoise? DrawDiskNoise(FaultDraw from, TimeSpan length)
    {
        var noise = new DiskNoise(
            from.Random.Pick(0, 0.02),
            TimeSpan.FromMilliseconds(from.Random.Pick(100, 1000)),
            from.Random.Pick(0, 0, 0.002, 0.02),
            from.Random.Pick(0, 0, 0, 0.005),
            from.Random.Pick(0, 0, 0.005, 0.03),
            length);
        return noise is { SlowWriteRate: 0, FailRate: 0, RejectRate: 0, CrashRate: 0 } ? null : noise;
    }
}
