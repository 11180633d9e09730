namespace Raft.Tests.Infrastructure;

/// <summary>Locates the sample configuration files in <c>hocon/</c>.</summary>
internal static class HoconFiles
{
    /// <summary>The paths of all sample files and of the library's own configuration files.</summary>
    public static IEnumerable<string> All
    {
        get
        {
            var hocon = Path.GetDirectoryName(PathOf("node.conf"))!;
            return Directory.GetFiles(hocon, "*.conf")
                .Concat(Directory.GetFiles(Path.Combine(hocon, "..", "Raft.Actors"), "*.conf"));
        }
    }

    public static string PathOf(string file)
    {
        var directory = new DirectoryInfo(AppContext.BaseDirectory);
        while (directory is not null && !File.Exists(Path.Combine(directory.FullName, "hocon", "node.conf")))
        {
            directory = directory.Parent;
        }

        return Path.Combine(
            directory?.FullName
                ?? throw new DirectoryNotFoundException("hocon/ was not found in any parent directory of the tests"),
            "hocon",
            file);
    }
}
