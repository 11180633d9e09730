using System.Globalization;
using Raft.Simulation.Linearizability;

namespace Raft.Simulation.Scripting;

/// <summary>
/// Runs a scenario file, and checks all simulation invariants after every step. At the end of the file, all faults are
/// healed; the group must then converge, and the history must be linearizable.
/// </summary>
internal static class ScenarioRunner
{
    private static readonly TimeSpan RecoveryTime = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Runs a scenario and reports its progress line by line. Throws <see cref="ScenarioException"/> if it fails.
    /// </summary>
    /// <returns>The trace hash.</returns>
    public static ulong Run(string file, Action<string> writeLine) =>
        Run(Path.GetFileName(file), File.ReadAllText(file), writeLine);

    /// <inheritdoc cref="Run(string, Action{string})" />
    public static ulong Run(string name, string text, Action<string> writeLine, Action<string>? trace = null)
    {
        var world = new ScenarioWorld();
        try
        {
            var lines = ScenarioLine.Read(name, text);
            foreach (var line in lines)
            {
                RunLine(world, line, writeLine);
            }

            if (lines.Count == 0)
            {
                throw new ScenarioException($"{name}:1: there is nothing in it");
            }

            Finish(world, lines[^1], writeLine);
            return world.Trace.Hash;
        }
        finally
        {
            trace?.Invoke(world.Trace.Text);
        }
    }

    private static void RunLine(ScenarioWorld world, ScenarioLine line, Action<string> writeLine)
    {
        var tokens = new ScenarioTokens(line, 0);
        var name = tokens.Take("a command");
        var command = ScenarioCommand.Find(name)
            ?? throw line.Error(
                $"'{name}' is no command: there are "
                    + $"{string.Join(", ", ScenarioCommand.All.Select(static command => command.Name))}");
        if (command.IsSetup && world.IsBuilt)
        {
            throw line.Error("the world has begun already: setup commands must precede all other commands");
        }

        var before = string.Empty;
        try
        {
            // The first command that is not a setup command starts the simulation.
            before = command.IsSetup ? before : StateText.Of(world);
            command.Run(world, tokens);
        }
        catch (Raft.RaftConfigurationException exception)
        {
            throw line.Error(exception.Message);
        }

        tokens.ExpectEnd();
        if (command.IsSetup)
        {
            writeLine($"{string.Empty,10}  {line.Text}");
            return;
        }

        writeLine(string.Create(CultureInfo.InvariantCulture, $"{world.World.Elapsed.TotalSeconds,8:F3} s  {line.Text}"));
        if (StateText.Of(world) is var after && after != before)
        {
            writeLine($"{string.Empty,10}    {after}");
        }

        Check(world, line);
    }

    private static void Finish(ScenarioWorld world, ScenarioLine last, Action<string> writeLine)
    {
        writeLine($"{string.Empty,10}  (end of scenario: all faults are healed, and the group must converge)");
        ServerCommands.HealAll(world);
        var hasConverged = world.Advance(RecoveryTime, () => world.Group.Leader is not null && world.Group.IsConverged);
        Check(world, last);
        if (!hasConverged)
        {
            throw last.Error(
                $"end of scenario: the servers did not converge within {RecoveryTime.TotalSeconds} s; {StateText.Of(world)}");
        }

        if (LinearizabilityChecker.Check(world.Client.History.Operations) is { } violation)
        {
            throw last.Error($"end of scenario: {violation}");
        }
    }

    private static void Check(ScenarioWorld world, ScenarioLine line)
    {
        if (world.Group.Rules.Violations is [var first, ..])
        {
            throw line.Error($"invariant violated: {first}; {StateText.Of(world)}");
        }
    }
}
