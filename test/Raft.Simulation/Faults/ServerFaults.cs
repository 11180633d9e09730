namespace Raft.Simulation.Faults;

/// <summary>Crashes a server between two messages.</summary>
internal sealed record ServerCrash(ServerId Server, TimeSpan Down) : Fault
{
    protected override string What => $"crash {Server}, start it after {Text(Down)}";

    public override void Strike(Nemesis nemesis) => nemesis.Group.Crash(nemesis.Group.Server(Server), Down);
}

/// <summary>Crashes a server in the middle of a handler, after it has sent only some of its messages.</summary>
internal sealed record CrashWhileSending(ServerId Server, int Sends) : Fault
{
    protected override string What => $"crash {Server} at its outgoing message {Sends}";

    public override void Strike(Nemesis nemesis)
    {
        if (nemesis.Group.Server(Server).Life is { IsAlive: true } life)
        {
            life.SendsUntilCrash = Sends;
        }
    }
}

/// <summary>Crashes a server repeatedly, each time shortly after it starts.</summary>
/// <param name="Server">The server.</param>
/// <param name="Rounds">The downtime and the following uptime of each round.</param>
internal sealed record CrashLoop(ServerId Server, ImmutableArray<(TimeSpan Down, TimeSpan Up)> Rounds) : Fault
{
    protected override string What =>
        $"crash {Server} {Rounds.Length} times: "
            + $"{string.Join(", ", Rounds.Select(static round => $"down {Text(round.Down)} up {Text(round.Up)}"))}";

    public override void Strike(Nemesis nemesis) => Strike(nemesis, 0);

    private void Strike(Nemesis nemesis, int round)
    {
        if (round == Rounds.Length)
        {
            return;
        }

        nemesis.Group.Crash(nemesis.Group.Server(Server), Rounds[round].Down);
        nemesis.Later(Rounds[round].Down + Rounds[round].Up, () => Strike(nemesis, round + 1));
    }
}

/// <summary>Crashes all servers at once.</summary>
/// <param name="Downs">The downtime of each server.</param>
internal sealed record PowerFailure(ImmutableArray<TimeSpan> Downs) : Fault
{
    protected override string What => $"crash all servers, start them after {string.Join(", ", Downs.Select(Text))}";

    public override void Strike(Nemesis nemesis)
    {
        for (var i = 0; i < Downs.Length && i < nemesis.Group.Servers.Count; i++)
        {
            nemesis.Group.Crash(nemesis.Group.Servers[i], Downs[i]);
        }
    }
}

/// <summary>Crashes the leader.</summary>
internal sealed record LeaderCrash(TimeSpan Down) : Fault
{
    protected override string What => $"crash the leader, start it after {Text(Down)}";

    public override void Strike(Nemesis nemesis)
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
    protected override string What => $"shut {Server} down, start it after {Text(Down)}";

    public override void Strike(Nemesis nemesis) => nemesis.Group.ShutDown(nemesis.Group.Server(Server), Down);
}

/// <summary>Pauses a server. When it resumes, it processes all messages that arrived in the meantime.</summary>
internal sealed record Pause(ServerId Server, TimeSpan For) : Fault
{
    protected override string What => $"pause {Server} for {Text(For)}";

    public override void Strike(Nemesis nemesis)
    {
        if (nemesis.Group.Server(Server).Life is { IsAlive: true } life)
        {
            life.PausedUntil = nemesis.World.Now + For.Ticks;
            nemesis.World.Note(life, "pauses");
        }
    }
}

/// <summary>Steps a server's wall clock.</summary>
internal sealed record ClockJump(ServerId Server, TimeSpan By) : Fault
{
    protected override string What => $"the clock of {Server} jumps by {Text(By)}";

    public override void Strike(Nemesis nemesis) => nemesis.Group.Server(Server).StepClock(By);
}

/// <summary>Makes state machines throw at random.</summary>
/// <param name="Rate">The probability per applied command.</param>
/// <param name="For">The duration.</param>
internal sealed record StateMachineFaults(double Rate, TimeSpan For) : Fault
{
    protected override string What => $"state machines throw once in {1 / Rate:0} commands, for {Text(For)}";

    public override void Strike(Nemesis nemesis)
    {
        nemesis.Group.StateMachineFaultRate = Rate;
        nemesis.Later(For, () => nemesis.Group.StateMachineFaultRate = 0);
    }
}
