namespace Raft.TestKit.Checking;

/// <summary>Describes a check that a state machine failed.</summary>
/// <param name="Rule">The violated rule. A minimized list of commands must violate the same rule.</param>
/// <param name="Place">Where in the run the violation occurred.</param>
/// <param name="Differences">The differences observed there.</param>
/// <param name="Advice">The usual cause and its remedy.</param>
/// <param name="Cause">The state machine's exception, if it threw.</param>
internal sealed record Flaw(
    string Rule, string Place, IReadOnlyList<string> Differences, string Advice, Exception? Cause = null)
{
    /// <summary>Formats the failure as a message for the state machine's author.</summary>
    public string Of(object stateMachine) =>
        $"""
        {stateMachine.GetType().Name}: {Rule}.
        {Place}:
        {string.Join('\n', Differences.Select(static difference => $"  * {difference}"))}
        {Advice}
        """;

    /// <summary>Creates the failure for a state machine that threw where it must not.</summary>
    public static Flaw Thrown(IReadOnlyList<string> commands, ThrownByMachineException thrown) => new(
        $"{thrown.Where} must not throw",
        thrown.Index == 0 ? "At the beginning" : $"At {NameOf(commands, thrown.Index)}",
        [$"threw {thrown.Message}"],
        thrown.IsFromApply
            ? "Every server would stop at this command. To reject a command, return an error result instead."
            : "A server that cannot write or read its snapshots never compacts its log, or cannot start.",
        thrown.InnerException);

    /// <summary>Describes a command by its one-based position and its text.</summary>
    public static string NameOf(IReadOnlyList<string> commands, int index) => $"command {index} ({commands[index - 1]})";
}
