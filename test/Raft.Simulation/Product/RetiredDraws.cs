using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// The random draws of removed features, kept so that recorded seeds keep their meaning. Dropping a draw shifts all later numbers
/// of its stream, and even a step that does nothing can change the order in which the world runs mailboxes.
/// </summary>
internal static class RetiredDraws
{
    /// <summary>The step that stands in for a removed one.</summary>
    public static readonly StepKind Idle = new("idle", IsFault: false, static _ => Task.CompletedTask);

    /// <summary>The removed steps that were drawn like the common ones. Their names select their random streams.</summary>
    public static readonly ImmutableArray<string> CommonSteps = ["split", "merge"];

    /// <summary>The removed steps that were drawn like those that may lose an epoch.</summary>
    public static readonly ImmutableArray<string> RecoverySteps = ["reset", "rebuild", "recover map"];

    /// <summary>All removed steps by name, with their stand-ins.</summary>
    public static IEnumerable<(string Name, StepKind Kind)> Steps =>
    [
        .. CommonSteps.Concat(RecoverySteps).Append("drain").Select(static name => (name, Idle)),
        ("cancel", Idle with { RunAsync = static run => run.AwaitAsync(static () => false) }),
    ];

    public static void Skip(SeededRandom random, int draws = 1)
    {
        for (var draw = 0; draw < draws; draw++)
        {
            random.NextBits();
        }
    }

    /// <summary>Draws whether a pause stops its process. The others struck only actors that no longer exist.</summary>
    public static bool DrawIsPauseEffective(SeededRandom random) => random.Chance(0.7);
}
