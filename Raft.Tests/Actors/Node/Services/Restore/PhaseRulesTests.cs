using Raft.Actors.Node.Services.Restore;
using Raft.Tests.Documentation;

namespace Raft.Tests.Actors.Node.Services.Restore;

public sealed class PhaseRulesTests
{
    [Fact]
    public void Table_of_the_manual_is_that_of_the_code()
    {
        var rows = RepositoryFiles.Lines("docs/internals/recovery.md")
            .SkipWhile(static line => !line.StartsWith("| Phase |", StringComparison.Ordinal))
            .TakeWhile(static line => line.StartsWith('|'))
            .Select(static line => line.Split('|', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            .ToList();

        foreach (var phase in Enum.GetValues<GroupPhase>())
        {
            var row = Assert.Single(rows, cells => cells[0].StartsWith($"`{phase}`", StringComparison.Ordinal));
            foreach (var action in Enum.GetValues<GroupAction>())
            {
                var cell = row[Array.IndexOf(rows[0], action.ToString())];
                Assert.Equal((phase, action, PhaseRules.FindRefusal(phase, action) is not null), (phase, action, cell == "no"));
            }
        }
    }
}
