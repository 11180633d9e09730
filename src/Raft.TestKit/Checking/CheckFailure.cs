namespace Raft.TestKit.Checking;

/// <summary>Describes a rule violation that the test kit found in a state machine.</summary>
/// <param name="Rule">The violated rule. A minimized list of commands must violate the same rule.</param>
/// <param name="Location">Where in the run the violation occurred.</param>
/// <param name="Differences">The differences observed at that point.</param>
/// <param name="Advice">The usual cause and its remedy.</param>
/// <param name="Cause">The state machine's exception, if it threw.</param>
internal sealed record CheckFailure(
    string Rule, string Location, IReadOnlyList<string> Differences, string Advice, Exception? Cause = null)
{
    public const string LibraryBug = "This is a bug in RaftAkka, not in your state machine. Please report it.";

    /// <summary>Formats the failure as a message for the state machine's author.</summary>
    public string ToMessage(object stateMachine) =>
        $"""
        {stateMachine.GetType().Name}: {Rule}.
        {Location}:
        {string.Join('\n', Differences.Select(static difference => $"  * {difference}"))}
        {Advice}
        """;

    /// <summary>Creates the failure for a state machine that threw where it must not.</summary>
    public static CheckFailure FromException(IReadOnlyList<string> commands, ThrownByMachineException exception)
    {
        var location = exception.Index == 0 ? "At the beginning" : $"At {DescribeCommand(commands, exception.Index)}";
        return FromException(location, exception);
    }

    /// <summary>Describes a command by its one-based position and its text.</summary>
    public static string DescribeCommand(IReadOnlyList<string> commands, int index) => $"command {index} ({commands[index - 1]})";

    private static CheckFailure FromException(string location, ThrownByMachineException exception) => new(
        $"{exception.Operation} must not throw",
        location,
        [$"threw {exception.Message}"],
        exception.IsFromApply
            ? "Every server would stop at this command. To reject a command, return an error result instead."
            : "A server that cannot write or read its snapshots never compacts its log, or cannot start.",
        exception.InnerException);
}
