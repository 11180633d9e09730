namespace Raft.TestKit.Checking;

/// <summary>The flaw of a state machine, in words.</summary>
/// <param name="Rule">The rule that it breaks; a shorter list of commands must break the same one.</param>
/// <param name="Place">Where it shows.</param>
/// <param name="Differences">The differences seen there.</param>
/// <param name="Advice">The usual cause, and its remedy.</param>
/// <param name="Cause">The state machine's exception, if it threw.</param>
internal sealed record Flaw(
    string Rule, string Place, IReadOnlyList<string> Differences, string Advice, Exception? Cause = null)
{
    /// <summary>The flaw of a state machine, as its author reads it.</summary>
    public string Of(object stateMachine) =>
        $"""
        {stateMachine.GetType().Name}: {Rule}.
        {Place}:
        {string.Join('\n', Differences.Select(static difference => $"  * {difference}"))}
        {Advice}
        """;

    /// <summary>The state machine threw where it may not.</summary>
    public static Flaw Thrown(IReadOnlyList<string> commands, ThrownByMachineException thrown) => new(
        $"{thrown.Where} must not throw",
        thrown.Index == 0 ? "At the beginning" : $"At {NameOf(commands, thrown.Index)}",
        [$"threw {thrown.Message}"],
        thrown.IsFromApply
            ? "Every server would stop at this command. Answer a command that you cannot take."
            : "A server that cannot write or read its snapshots never compacts its log, or cannot start.",
        thrown.InnerException);

    /// <summary>A command by its place and its text.</summary>
    public static string NameOf(IReadOnlyList<string> commands, int index) => $"command {index} ({commands[index - 1]})";
}
