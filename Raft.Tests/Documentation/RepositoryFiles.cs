using System.Runtime.CompilerServices;

namespace Raft.Tests.Documentation;

/// <summary>The files of the repository that these tests read, without what a build or a run leaves there.</summary>
public static class RepositoryFiles
{
    private static readonly string[] Left =
        ["bin", "obj", "artifacts", ".git", ".vs", "data", "TestResults", "BenchmarkDotNet.Artifacts"];

    /// <summary>The repository's folder on this machine.</summary>
    public static string Root { get; } = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(ThisFile())!, "..", ".."));

    /// <summary>All files, by their path from the root with slashes, in order.</summary>
    public static IReadOnlyList<string> All { get; } =
        [.. Under(Root).Select(static file => Path.GetRelativePath(Root, file).Replace('\\', '/')).Order(StringComparer.Ordinal)];

    /// <summary>All folders that hold a file, by their path from the root with slashes.</summary>
    public static IReadOnlySet<string> Folders { get; } = All.SelectMany(FoldersOf).ToHashSet(StringComparer.Ordinal);

    /// <summary>All C# files.</summary>
    public static IReadOnlyList<string> Code { get; } =
        [.. All.Where(static file => file.EndsWith(".cs", StringComparison.Ordinal))];

    /// <summary>The Markdown files that people read: README, CONTRIBUTING, SECURITY and everything in docs.</summary>
    public static IReadOnlyList<string> Documents { get; } = [.. All.Where(static file =>
        file is "README.md" or "CONTRIBUTING.md" or "SECURITY.md"
        || (file.StartsWith("docs/", StringComparison.Ordinal) && file.EndsWith(".md", StringComparison.Ordinal)))];

    /// <summary>Reads a file by its path from the root.</summary>
    /// <returns>Its lines.</returns>
    public static string[] Lines(string file) => File.ReadAllLines(Path.Combine(Root, file));

    /// <summary>Returns the directory of a project, from the root and with slashes.</summary>
    public static string DirectoryOf(string project) =>
        FoldersOf(All.Single(file => file.EndsWith($"/{project}.csproj", StringComparison.Ordinal))).First();

    /// <summary>The folder into which another project was built together with the tests.</summary>
    public static string OutputOf(string project) => Path.Combine(
        Root, DirectoryOf(project), Path.GetRelativePath(Path.Combine(Root, "Raft.Tests"), AppContext.BaseDirectory));

    private static IEnumerable<string> Under(string folder) =>
        Directory.EnumerateFiles(folder).Concat(Directory.EnumerateDirectories(folder)
            .Where(static inner => !Left.Contains(Path.GetFileName(inner)))
            .SelectMany(Under));

    private static IEnumerable<string> FoldersOf(string file)
    {
        for (var end = file.LastIndexOf('/'); end > 0; end = file.LastIndexOf('/', end - 1))
        {
            yield return file[..end];
        }
    }

    private static string ThisFile([CallerFilePath] string path = "") => path;
}
