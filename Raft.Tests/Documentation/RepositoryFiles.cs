using System.Runtime.CompilerServices;

namespace Raft.Tests.Documentation;

/// <summary>The repository files that tests read, excluding build output and runtime data.</summary>
public static class RepositoryFiles
{
    private static readonly string[] ExcludedFolders =
        ["bin", "obj", "artifacts", ".git", ".vs", "data", "TestResults", "BenchmarkDotNet.Artifacts"];

    /// <summary>The absolute path of the repository root.</summary>
    public static string Root { get; } = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(ThisFile())!, "..", ".."));

    /// <summary>All files, as sorted root-relative paths with forward slashes.</summary>
    public static IReadOnlyList<string> All { get; } =
        [.. Under(Root).Select(static file => Path.GetRelativePath(Root, file).Replace('\\', '/')).Order(StringComparer.Ordinal)];

    /// <summary>All folders that contain a file, as root-relative paths with forward slashes.</summary>
    public static IReadOnlySet<string> Folders { get; } = All.SelectMany(FoldersOf).ToHashSet(StringComparer.Ordinal);

    /// <summary>All C# files.</summary>
    public static IReadOnlyList<string> Code { get; } =
        [.. All.Where(static file => file.EndsWith(".cs", StringComparison.Ordinal))];

    /// <summary>The Markdown documentation: README, CONTRIBUTING, SECURITY and everything in docs.</summary>
    public static IReadOnlyList<string> Documents { get; } = [.. All.Where(static file =>
        file is "README.md" or "CONTRIBUTING.md" or "SECURITY.md"
        || (file.StartsWith("docs/", StringComparison.Ordinal) && file.EndsWith(".md", StringComparison.Ordinal)))];

    /// <summary>Reads the lines of a file, given its root-relative path.</summary>
    public static string[] Lines(string file) => File.ReadAllLines(Path.Combine(Root, file));

    /// <summary>Returns a project's directory, as a root-relative path with forward slashes.</summary>
    public static string DirectoryOf(string project) =>
        FoldersOf(All.Single(file => file.EndsWith($"/{project}.csproj", StringComparison.Ordinal))).First();

    /// <summary>Returns the output directory of another project that was built with the tests.</summary>
    public static string OutputOf(string project) => Path.Combine(
        Root, DirectoryOf(project), Path.GetRelativePath(Path.Combine(Root, "Raft.Tests"), AppContext.BaseDirectory));

    private static IEnumerable<string> Under(string folder) =>
        Directory.EnumerateFiles(folder).Concat(Directory.EnumerateDirectories(folder)
            .Where(static inner => !ExcludedFolders.Contains(Path.GetFileName(inner)))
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
