namespace Raft.Simulation.Scripting;

/// <summary>
/// A command of the scenario language. To add one, add a line to one of the command tables, with a separate method if it is
/// long.
/// </summary>
/// <param name="Usage">The syntax, whose first word is the command's name.</param>
/// <param name="Run">Executes the command with the tokens that follow its name.</param>
internal sealed record ScenarioCommand(string Usage, Action<ScenarioWorld, ScenarioTokens> Run)
{
    public string Name => Usage.Split(' ')[0];

    /// <summary>Whether the command sets up the initial state. Setup commands must precede all others.</summary>
    public bool IsSetup { get; init; }

    public static IReadOnlyList<ScenarioCommand> All { get; } =
    [
        .. GroupCommands.All,
        .. ServerCommands.All,
        .. NetworkCommands.All,
        .. ClientCommands.All,
        .. ExpectCommands.All,
    ];

    public static ScenarioCommand? Find(string name) => All.FirstOrDefault(command => command.Name == name);
}
