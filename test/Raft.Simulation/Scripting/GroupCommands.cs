using Raft.Simulation.Groups;

namespace Raft.Simulation.Scripting;

/// <summary>The scenario commands that set the group's initial state, advance time and run elections.</summary>
internal static class GroupCommands
{
    private static readonly TimeSpan ElectionDeadline = TimeSpan.FromSeconds(60);

    public static ScenarioCommand[] All { get; } =
    [
        // Sets the group's size, which is 3 by default. The last servers are the nonvoters.
        new("servers N [nonvoters N]", static (world, tokens) =>
        {
            var servers = (int)tokens.TakeNumber("the number of servers");
            world.Size = (servers, tokens.TakeIf("nonvoters") ? (int)tokens.TakeNumber("the number of nonvoters") : 0);
        }) { IsSetup = true },

        // Overrides a setting below "raft" on all servers: set pre-vote off.
        new("set SETTING VALUE", static (world, tokens) =>
            world.Set(tokens.Take("a setting"), string.Join(' ', tokens.TakeRemaining())))
        {
            IsSetup = true,
        },

        // Sets the terms of a server's entries: log 2 = 1 1 4 4. The first entry is the configuration.
        new("log SERVER = TERM TERM ...", static (world, tokens) =>
        {
            var server = tokens.TakeServer();
            tokens.Expect("=");
            world.SetInitialLog(server, tokens.TakeNumbers("a term"));
        }) { IsSetup = true },

        // Sets a server's current term.
        new("term SERVER = TERM", static (world, tokens) =>
        {
            var server = tokens.TakeServer();
            tokens.Expect("=");
            world.SetInitialTerm(server, tokens.TakeNumber("a term"));
        }) { IsSetup = true },

        // Starts the servers empty, so that the scenario must bootstrap the group.
        new("unbootstrapped", static (world, _) => world.StartsEmpty = true) { IsSetup = true },

        // Keeps the state on disk. A crash reverts it to its last sync.
        new("durable", static (world, _) => world.IsDurable = true) { IsSetup = true },

        // Reports a write that takes over 10 s as failed, and commits it later, as a SQL journal may.
        new("late-writes", static (world, _) => world.WritesMayComeLate = true) { IsSetup = true },

        // Lets time pass: advance 5s.
        new("advance TIME", static (world, tokens) => world.Advance(tokens.TakeTime())),

        // Advances time until the server leads. Other candidates are suppressed meanwhile.
        new("elect SERVER", Elect),
    ];

    /// <summary>
    /// Advances time until the server is elected, while the vote requests of all other servers are dropped.
    /// </summary>
    private static void Elect(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        world.Group.Network.OnlyCandidate = server.Id;
        var isElected = world.Advance(ElectionDeadline, () => CheckedGroup.Observe(server) is { Role: RaftRole.Leader });
        world.Group.Network.OnlyCandidate = default;
        if (!isElected && world.Group.Rules.Violations.Count == 0)
        {
            throw tokens.Line.Error(
                $"{server.Id} was not elected within {ElectionDeadline.TotalSeconds} s; {StateText.Of(world)}");
        }
    }
}
