using System.Text.RegularExpressions;
using Raft.Tests.Documentation;

namespace Raft.Tests.Architecture;

/// <summary>Enumerates source files, excluding build output.</summary>
internal static partial class SourceFiles
{
    /// <summary>Returns a project's C# files, sorted by their paths relative to the project directory.</summary>
    public static IReadOnlyList<(string Path, string[] Lines)> Of(string project)
    {
        var directory = Path.Combine(RepositoryFiles.Root, RepositoryFiles.DirectoryOf(project));
        return
        [
            .. Directory.GetFiles(directory, "*.cs", SearchOption.AllDirectories)
                .Select(file => Path.GetRelativePath(directory, file).Replace('\\', '/'))
                .Where(static file => file.Split('/')[0] is not ("obj" or "bin"))
                .Order(StringComparer.Ordinal)
                .Select(file => (file, File.ReadAllLines(Path.Combine(directory, file)))),
        ];
    }

    /// <summary>Maps the full name of each top-level type to its folder, which a public namespace does not reveal.</summary>
    public static Dictionary<string, string> FoldersOfTypes(string project)
    {
        var folders = new Dictionary<string, string>();
        foreach (var (path, lines) in Of(project))
        {
            foreach (var declaration in lines.Select(static line => Declaration().Match(line)).Where(static one => one.Success))
            {
                folders[$"{NamespaceOf(lines)}.{declaration.Groups["name"].Value}"] = string.Join('/', path.Split('/')[..^1]);
            }
        }

        return folders;
    }

    public static string? NamespaceOf(string[] lines) =>
        Array.Find(lines, static line => line.StartsWith("namespace ", StringComparison.Ordinal))?["namespace ".Length..^1];

    [GeneratedRegex(@"^(public|internal) ([a-z]+ )*(class|struct|record|interface|enum|delegate \S+) (?<name>[A-Z]\w*)")]
    private static partial Regex Declaration();
}
