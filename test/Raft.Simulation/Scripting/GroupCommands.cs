using Raft.Simulation.Groups;

namespace Raft.Simulation.Scripting;

/// <summary>The scenario commands that set the group's initial state, advance time and run elections.</summary>
internal static class GroupCommands
{
    private static readonly TimeSpan LongestElection = TimeSpan.FromSeconds(60);

    public static ScenarioCommand[] All { get; } =
    [
        new("servers N [nonvoters N]", static (world, words) =>
        {
            var servers = (int)words.TakeNumber("the number of servers");
            world.Size = (servers, words.TakeIf("nonvoters") ? (int)words.TakeNumber("the number of nonvoters") : 0);
        }) { IsBeginning = true },
        new("set SETTING VALUE", static (world, words) => world.Set(words.Take("a setting"), string.Join(' ', words.TakeRest())))
        {
            IsBeginning = true,
        },
        new("log SERVER = TERM TERM ...", static (world, words) =>
        {
            var server = words.TakeServer();
            words.Expect("=");
            world.BeginWithLog(server, words.TakeNumbers("a term"));
        }) { IsBeginning = true },
        new("term SERVER = TERM", static (world, words) =>
        {
            var server = words.TakeServer();
            words.Expect("=");
            world.BeginInTerm(server, words.TakeNumber("a term"));
        }) { IsBeginning = true },
        new("founded", static (world, _) => world.IsFounded = true) { IsBeginning = true },
        new("durable", static (world, _) => world.IsDurable = true) { IsBeginning = true },
        new("late-writes", static (world, _) => world.WritesMayComeLate = true) { IsBeginning = true },
        new("advance TIME", static (world, words) => world.Advance(words.TakeTime())),
        new("elect SERVER", Elect),
    ];

    /// <summary>
    /// Advances time until the server is elected, while the vote requests of all other servers are dropped.
    /// </summary>
    private static void Elect(ScenarioWorld world, ScenarioWords words)
    {
        var server = world.Server(words.TakeServer(), words.Line);
        world.Group.Network.OnlyCandidate = server.Id;
        var isElected = world.Advance(LongestElection, () => CheckedGroup.Observe(server) is { Role: RaftRole.Leader });
        world.Group.Network.OnlyCandidate = default;
        if (!isElected && world.Group.Rules.Violations.Count == 0)
        {
            throw words.Line.Error(
                $"{server.Id} was not elected within {LongestElection.TotalSeconds} s; {StateText.Of(world)}");
        }
    }
}
