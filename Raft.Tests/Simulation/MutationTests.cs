using System.Runtime.CompilerServices;
using Raft.Simulation.Commands;

namespace Raft.Tests.Simulation;

/// <summary>
/// Mutation testing takes minutes. This test quickly verifies that every mutation still applies to the source.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class MutationTests
{
    [Fact]
    public void Each_mutation_matches_the_source_exactly_once_and_has_a_unique_name()
    {
        var inapplicable = Mutation.All.Where(static mutation => Occurrences(mutation) != 1)
            .Select(static mutation => $"{mutation.Name} in {mutation.File}");

        Assert.True(!inapplicable.Any(), string.Join('\n', inapplicable));
        Assert.Equal(Mutation.All.Count, Mutation.All.Select(static mutation => mutation.Name).Distinct().Count());
    }

    private static int Occurrences(Mutation mutation) =>
        File.ReadAllText(Path.Combine(Root(), mutation.SourcePath)).Split(mutation.Original).Length - 1;

    private static string Root([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "..");
}
