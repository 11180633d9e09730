using System.Reflection;
using System.Text.RegularExpressions;

namespace Raft.Tests.Architecture;

/// <summary>
/// Tests that folder dependencies are acyclic, so that a folder can be understood without the folders that depend on it. A
/// cycle that must remain temporarily is listed here until it is broken; no cycle may be added or grow.
/// </summary>
public sealed partial class FolderCycleTests
{
    /// <summary>The remaining known cycles, by project. Remove a cycle from this list when you break it.</summary>
    public static TheoryData<string, string[]> Standing => new()
    {
        { "Raft.Actors", [] },
        { "Raft.AspNetCore", [] },
        { "Raft.Hosting", [] },
        { "Raft.Persistence", [] },
        { "Raft.Sql", [] },
        { "Raft.Host", [] },
        { "Raft.Simulation", [] },
        { "Raft.TestKit", [] },
        { "Raft.Fuzz", [] },
    };

    [Theory]
    [MemberData(nameof(Standing))]
    public void Folders_form_no_new_cycle(string project, string[] standing)
    {
        var references = FolderReferences.Of(Assembly.Load(project));

        var cycles = FolderCycles.In(references);

        Assert.NotEmpty(references);
        Assert.True(
            cycles.SequenceEqual(standing),
            $"""
            The folder cycles of {project} differ from those listed in {nameof(FolderCycleTests)}.
            Found:
            {string.Join('\n', cycles.Select(cycle => Explain(cycle, references)))}
            Listed:
            {string.Join('\n', standing)}
            Break a new cycle by moving a type. If a cycle is gone, or a folder has left one, remove it from the list.
            """);
    }

    [Theory]
    [InlineData("Raft.Actors")]
    [InlineData("Raft.Cluster")]
    [InlineData("Raft.Hosting")]
    [InlineData("Raft.AspNetCore")]
    [InlineData("Raft.Hyperion")]
    [InlineData("Raft.Persistence")]
    [InlineData("Raft.Sql")]
    [InlineData("Raft.Host")]
    [InlineData("Raft.Simulation")]
    [InlineData("Raft.TestKit")]
    [InlineData("Raft.Fuzz")]
    public void Namespaces_follow_folders(string project)
    {
        var (files, root) = (SourceFiles.Of(project), FolderReferences.RootNamespaceOf(project));

        var strays = files
            .Where(file => NamespaceLine().Match(string.Join('\n', file.Lines)) is { Success: true } match
                && match.Groups[1].Value != string.Join('.', [root, .. file.Path.Split('/')[..^1]]))
            .Select(static file => file.Path);

        Assert.NotEmpty(files);
        Assert.Empty(strays);
    }

    /// <summary>Folders that all other code depends on must be understandable on their own.</summary>
    [Theory]
    [InlineData("Model", new string[0])]
    [InlineData("Settings", new[] { "Model" })]
    [InlineData("Protocol", new[] { "Model", "Settings" })]
    [InlineData("Json", new string[0])]
    [InlineData("StateMachine", new[] { "Json", "Model" })]
    public void A_leaf_knows_no_more_than_it_should(string folder, string[] known)
    {
        var references = FolderReferences.Of(Assembly.Load("Raft.Actors"));

        Assert.Contains(references, reference => reference.To == folder);
        Assert.DoesNotContain(references, reference => reference.From == folder && !known.Contains(reference.To));
    }

    [Fact]
    public void A_cycle_is_found_where_only_bodies_of_methods_make_it()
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
    public void Each_way_to_use_a_type_is_seen(string type) =>
        Assert.Contains(
            new FolderReference("Architecture/Fixtures", "Architecture/Fixtures/Kinds", $"User uses {type}"),
            FolderReferences.Of(typeof(FolderCycleTests).Assembly));

    [Fact]
    public void Folders_that_reach_each_other_are_one_cycle_and_others_are_none()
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
                $"    {step.Key.From} -> {step.Key.To}: " + string.Join("; ", step.Take(3).Select(static use => use.Because)));
        return string.Join('\n', steps.Prepend(cycle));
    }

    [GeneratedRegex(@"^namespace ([\w.]+);", RegexOptions.Multiline)]
    private static partial Regex NamespaceLine();
}
