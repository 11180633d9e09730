using System.Reflection;
using System.Text.RegularExpressions;

namespace Raft.Tests.Architecture;

/// <summary>Tests the layers and namespaces that docs/internals/architecture.md describes.</summary>
public sealed class LayerTests
{
    internal static readonly string[] Libraries =
    [
        "Raft.Actors", "Raft.Tables", "Raft.Hosting", "Raft.AspNetCore", "Raft.AkkaCluster", "Raft.Hyperion",
        "Raft.Persistence", "Raft.Sql", "Raft.TestKit", "Raft.S3", "Raft.Azure", "Raft.Backups", "Raft.Collections", "Raft.Locks",
    ];

    private static readonly string[] PublicNamespaces =
    [
        "Raft", "Raft.Backups", "Raft.Collections", "Raft.Hosting", "Raft.Locks", "Raft.Messages",
        "Raft.Persistence", "Raft.TestKit",
    ];

    public static TheoryData<string> Projects => [.. Libraries, "Raft.Commands", "Raft.Host", "Raft.Simulation", "Raft.Fuzz"];

    [Theory]
    [InlineData(
        "Raft.Actors",
        "Api Serialization Common Protocol Storage Transport StateMachine Replication Node Client Discovery Startup")]
    [InlineData("Raft.Hosting", "Configuration Logging Health Dictionaries Elections Entities (root)")]
    public void Layer_depends_only_on_the_layers_before_it(string project, string order)
    {
        var layers = order.Split(' ').ToList();

        var upward = FolderReferences.Of(Assembly.Load(project))
            .Where(reference => layers.IndexOf(LayerOf(reference.From)) < layers.IndexOf(LayerOf(reference.To)))
            .Select(static reference => reference.Reason);

        Assert.Equal(layers.Order(), SourceFiles.FoldersOfTypes(project).Values.Select(LayerOf).Distinct().Order());
        Assert.Empty(upward);
    }

    [Theory]
    [InlineData("Raft.Actors", "")]
    [InlineData("Raft.Tables", "Cronos Raft.Actors")]
    [InlineData("Raft.Backups", "Raft.Actors Raft.Tables")]
    [InlineData("Raft.Collections", "Raft.Actors")]
    [InlineData("Raft.Locks", "Raft.Actors")]
    public void Package_references_only_the_packages_below_it(string package, string expected)
    {
        var referenced = Assembly.Load(package).GetReferencedAssemblies()
            .Select(static reference => reference.Name!)
            .Where(static name => name == "Cronos" || name.StartsWith("Raft.", StringComparison.Ordinal));

        Assert.Equal(expected, string.Join(' ', referenced.Order(StringComparer.Ordinal)));
    }

    // Names in the source are compared too, because a constant or a comment leaves no reference in the assembly.
    [Fact]
    public void Raft_names_no_service()
    {
        var services = SourceFiles.FoldersOfTypes("Raft.Actors")
            .Where(static type => type.Value.StartsWith("Node/Services", StringComparison.Ordinal))
            .Select(static type => type.Key.Split('.')[^1])
            .ToList();
        var service = new Regex($@"Node\.Services|\b({string.Join('|', services)})\b");

        var mentions =
            from file in SourceFiles.Of("Raft.Actors")
            where Regex.IsMatch(file.Path, "^(Node/Consensus|Node/Output|Replication)/")
            from line in file.Lines
            where service.IsMatch(line)
            select $"{file.Path}: {line.Trim()}";

        Assert.Contains("ReplicaIntegrity", services);
        Assert.Empty(mentions);
    }

    // The order of the layers misses constants, and the public settings and failures that Api has for the typed model.
    [Fact]
    public void Core_names_no_table_and_no_outbox()
    {
        string[] core = ["Storage", "Transport", "StateMachine", "Replication", "Node"];

        var mentions =
            from file in SourceFiles.Of("Raft.Actors")
            where core.Contains(LayerOf(file.Path))
            from line in file.Lines
            where NamesTypedModel(line)
            select $"{file.Path}: {line.Trim()}";

        Assert.Empty(mentions);
    }

    [Theory]
    [InlineData("var timeout = state.Settings.Outbox.DrainTimeout;", true)]
    [InlineData("private Table<int, string>? _rows;", true)]
    [InlineData("using Raft.Tables.Rows;", true)]
    [InlineData("private SessionTable _sessions; // Outbox", false)]
    public void Mention_of_the_typed_model_is_detected(string line, bool isMention) =>
        Assert.Equal(isMention, NamesTypedModel(line));

    [Theory]
    [MemberData(nameof(Projects))]
    public void Namespace_is_public_or_matches_the_folder(string project)
    {
        var files = SourceFiles.Of(project);

        var mismatches = files
            .Where(file => SourceFiles.NamespaceOf(file.Lines) is { } name
                && !PublicNamespaces.Contains(name)
                && name != string.Join('.', [project, .. file.Path.Split('/')[..^1]]))
            .Select(static file => file.Path);

        Assert.NotEmpty(files);
        Assert.Empty(mismatches);
    }

    [Fact]
    public void Test_folders_mirror_the_product_folders()
    {
        string[] ownFolders =
            ["Architecture", "Documentation", "Fuzz", "Infrastructure", "Packages", "Processes", "Simulation"];
        var product = Libraries.Append("Raft.Commands").Append("Raft.Host")
            .SelectMany(static project => SourceFiles.Of(project).Select(file => $"{project["Raft.".Length..]}/{file.Path}"))
            .ToList();

        var unmatched = SourceFiles.Of("Raft.Tests")
            .Where(file => file.Path.EndsWith("Tests.cs", StringComparison.Ordinal) && !ownFolders.Contains(LayerOf(file.Path)))
            .Select(static file => file.Path[..(file.Path.LastIndexOf('/') + 1)])
            .Where(folder => !product.Exists(path => path.StartsWith(folder, StringComparison.Ordinal)));

        Assert.Empty(unmatched);
    }

    [Fact]
    public void Public_types_are_in_the_public_namespaces()
    {
        var types = Libraries.SelectMany(static library => Assembly.Load(library).ExportedTypes);

        Assert.Equal(PublicNamespaces, types.Select(static type => type.Namespace ?? "(global)").Distinct().Order());
    }

    [Fact]
    public void No_two_types_share_a_name()
    {
        var duplicates = Libraries.Append("Raft.Commands").Append("Raft.Host")
            .SelectMany(static project => SourceFiles.FoldersOfTypes(project).Keys)
            .GroupBy(static name => name.Split('.')[^1])
            .Where(static names => names.Count() > 1);

        Assert.Empty(duplicates);
    }

    private static bool NamesTypedModel(string line) =>
        Regex.IsMatch(
            Regex.Replace(line, "//.*|\".*\"", string.Empty), @"Outbox|Backfill|\bTable(Index)?<|Raft\.Tables|\bTypedState");

    private static string LayerOf(string folder) => folder.Length == 0 ? "(root)" : folder.Split('/')[0];
}
