namespace Raft.Simulation.Faults;

/// <summary>Crashes a server between two messages.</summary>
internal sealed record ServerCrash(ServerId Server, TimeSpan Down) : Fault
{
    protected override string Description => $"crash {Server}, start it after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis) => nemesis.Group.Crash(nemesis.Group.Server(Server), Down);
}

/// <summary>Crashes a server in the middle of a handler, after it has sent only some of its messages.</summary>
internal sealed record CrashWhileSending(ServerId Server, int Sends) : Fault
{
    protected override string Description => $"crash {Server} at its outgoing message {Sends}";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Server(Server).Incarnation is { IsAlive: true } incarnation)
        {
            incarnation.SendsUntilCrash = Sends;
        }
    }
}

/// <summary>Crashes a server repeatedly, each time shortly after it starts.</summary>
/// <param name="Server">The server.</param>
/// <param name="Rounds">The downtime and the following uptime of each round.</param>
internal sealed record CrashLoop(ServerId Server, ImmutableArray<(TimeSpan Down, TimeSpan Up)> Rounds) : Fault
{
    protected override string Description =>
        $"crash {Server} {Rounds.Length} times: "
            + string.Join(
                ", ", Rounds.Select(static round => $"down {FormatDuration(round.Down)} up {FormatDuration(round.Up)}"));

    public override void Inject(Nemesis nemesis) => Inject(nemesis, 0);

    private void Inject(Nemesis nemesis, int round)
    {
        if (round == Rounds.Length)
        {
            return;
        }

        nemesis.Group.Crash(nemesis.Group.Server(Server), Rounds[round].Down);
        nemesis.ScheduleAfter(Rounds[round].Down + Rounds[round].Up, () => Inject(nemesis, round + 1));
    }
}

/// <summary>Crashes all servers at once.</summary>
/// <param name="Downtimes">The downtime of each server.</param>
internal sealed record PowerFailure(ImmutableArray<TimeSpan> Downtimes) : Fault
{
    protected override string Description =>
        $"crash all servers, start them after {string.Join(", ", Downtimes.Select(FormatDuration))}";

    public override void Inject(Nemesis nemesis)
    {
        for (var i = 0; i < Downtimes.Length && i < nemesis.Group.Servers.Count; i++)
        {
            nemesis.Group.Crash(nemesis.Group.Servers[i], Downtimes[i]);
        }
    }
}

/// <summary>Crashes the leader.</summary>
internal sealed record LeaderCrash(TimeSpan Down) : Fault
{
    protected override string Description => $"crash the leader, start it after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Leader is { } leader)
        {
            nemesis.Group.Crash(leader, Down);
        }
    }
}

/// <summary>Shuts a server down gracefully and restarts it.</summary>
internal sealed record ShutDown(ServerId Server, TimeSpan Down) : Fault
{
    protected override string Description => $"shut {Server} down, start it after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis) => nemesis.Group.ShutDown(nemesis.Group.Server(Server), Down);
}

/// <summary>Pauses a server. When it resumes, it processes all messages that arrived in the meantime.</summary>
internal sealed record Pause(ServerId Server, TimeSpan For) : Fault
{
    protected override string Description => $"pause {Server} for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        if (nemesis.Group.Server(Server).Incarnation is { IsAlive: true } incarnation)
        {
            incarnation.PausedUntil = nemesis.World.Now + For.Ticks;
            nemesis.World.RecordEvent(incarnation, "pauses");
        }
    }
}

/// <summary>Moves a server's wall clock forward or backward.</summary>
internal sealed record ClockJump(ServerId Server, TimeSpan By) : Fault
{
    protected override string Description => $"the clock of {Server} jumps by {FormatDuration(By)}";

    public override void Inject(Nemesis nemesis) => nemesis.Group.Server(Server).StepClock(By);
}

/// <summary>Makes state machines throw at random.</summary>
/// <param name="Rate">The probability per applied command.</param>
/// <param name="For">The duration.</param>
internal sealed record StateMachineFaults(double Rate, TimeSpan For) : Fault
{
    protected override string Description => $"state machines throw once in {1 / Rate:0} commands, for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        nemesis.Group.StateMachineFaultRate = Rate;
        nemesis.ScheduleAfter(For, () => nemesis.Group.StateMachineFaultRate = 0);
    }
}
