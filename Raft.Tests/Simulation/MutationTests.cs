using System.Runtime.CompilerServices;
using Raft.Simulation.Commands;

namespace Raft.Tests.Simulation;

/// <summary>
/// Mutation testing takes an hour. This test quickly verifies that every mutation still applies to the source.
/// </summary>
[Trait("Category", "Simulation")]
public sealed class MutationTests
{
    [Fact]
    public void Each_mutation_fits_the_source()
    {
        var misfits = Mutation.All.Where(static mutation => Occurrences(mutation) != 1)
            .Select(static mutation => $"{mutation.Name} in {mutation.File}");

        Assert.Empty(misfits);
        Assert.Equal(Mutation.All.Count, Mutation.All.Select(static mutation => mutation.Name).Distinct().Count());
    }

    private static int Occurrences(Mutation mutation) =>
        File.ReadAllText(Path.Combine(Root(), mutation.Project, mutation.File)).Split(mutation.Right).Length - 1;

    private static string Root([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "..");
}
