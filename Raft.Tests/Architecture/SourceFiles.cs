using Raft.Tests.Documentation;

namespace Raft.Tests.Architecture;

/// <summary>Enumerates source files, excluding build output.</summary>
internal static class SourceFiles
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
}
