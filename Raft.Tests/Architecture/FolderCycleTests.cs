using System.Reflection;

namespace Raft.Tests.Architecture;

/// <summary>
/// Tests that folder dependencies are acyclic, so that a folder can be understood without the folders that depend on it. A
/// cycle that must remain temporarily is listed here until it is broken; no cycle may be added or grow.
/// </summary>
public sealed class FolderCycleTests
{
    /// <summary>The remaining known cycles, by project. Remove a cycle from this list when you break it.</summary>
    public static TheoryData<string, string[]> KnownCycles => new()
    {
        { "Raft.Actors", [] },
        { "Raft.AspNetCore", [] },
        { "Raft.Hosting", [] },
        { "Raft.Backups", [] },
        { "Raft.Collections", [] },
        { "Raft.Locks", [] },
        { "Raft.Tables", [] },
        { "Raft.Persistence", [] },
        { "Raft.Sql", [] },
        { "Raft.Commands", [] },
        { "Raft.Host", [] },
        { "Raft.Simulation", [] },
        { "Raft.TestKit", [] },
        { "Raft.Fuzz", [] },
    };

    [Theory]
    [MemberData(nameof(KnownCycles))]
    public void Folder_dependencies_form_no_new_cycle(string project, string[] knownCycles)
    {
        var references = FolderReferences.Of(Assembly.Load(project));

        var cycles = FolderCycles.In(references);

        Assert.NotEmpty(references);
        Assert.True(
            cycles.SequenceEqual(knownCycles),
            $"""
            The folder cycles of {project} differ from those listed in {nameof(FolderCycleTests)}.
            Found:
            {string.Join('\n', cycles.Select(cycle => Explain(cycle, references)))}
            Listed:
            {string.Join('\n', knownCycles)}
            Break a new cycle by moving a type. If a cycle is gone, or a folder has left one, remove it from the list.
            """);
    }

    [Fact]
    public void Cycle_formed_only_by_method_bodies_is_detected()
    {
        var cycles = FolderCycles.In(FolderReferences.Of(typeof(FolderCycleTests).Assembly));

        Assert.Contains("Architecture/Fixtures/Left, Architecture/Fixtures/Right", cycles);
    }

    [Theory]
    [InlineData("UsedAsBase")]
    [InlineData("IUsedAsInterface")]
    [InlineData("UsedAsField")]
    [InlineData("UsedAsParameter")]
    [InlineData("UsedAsElement")]
    [InlineData("UsedAsConstraint")]
    [InlineData("UsedAsAttribute")]
    [InlineData("UsedAsCatchException")]
    public void Every_kind_of_type_reference_is_detected(string type) =>
        Assert.Contains(
            new FolderReference("Architecture/Fixtures", "Architecture/Fixtures/Kinds", $"User uses {type}"),
            FolderReferences.Of(typeof(FolderCycleTests).Assembly));

    [Fact]
    public void Only_mutually_reachable_folders_form_a_cycle()
    {
        FolderReference[] references =
        [
            Edge("A", "B"), Edge("B", "C"), Edge("C", "A"), Edge("C", "D"), Edge("E", ""), Edge("", "E"), Edge("F", "A"),
        ];

        Assert.Equal(["(root), E", "A, B, C"], FolderCycles.In(references));
    }

    private static FolderReference Edge(string from, string to) => new(from, to, $"{from} uses {to}");

    /// <summary>Describes a cycle, with up to three type references for each of its edges.</summary>
    private static string Explain(string cycle, IEnumerable<FolderReference> references)
    {
        var folders = cycle.Split(", ").Select(static folder => folder == "(root)" ? string.Empty : folder).ToHashSet();
        var steps = references
            .Where(reference => folders.Contains(reference.From) && folders.Contains(reference.To))
            .GroupBy(static reference => (reference.From, reference.To))
            .Select(static step =>
                $"    {step.Key.From} -> {step.Key.To}: " + string.Join("; ", step.Take(3).Select(static use => use.Reason)));
        return string.Join('\n', steps.Prepend(cycle));
    }
}
