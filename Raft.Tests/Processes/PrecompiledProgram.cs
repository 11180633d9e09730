using System.Reflection;

namespace Raft.Tests.Processes;

/// <summary>
/// Lets the tests' own applications use the precompiled libraries in <c>RAFT_TEST_HOST</c>. Otherwise each of their processes
/// would spend seconds of CPU time on JIT-compiling Akka.NET and this library.
/// </summary>
internal static class PrecompiledProgram
{
    private static readonly Lock Gate = new();
    private static readonly Dictionary<string, string> Directories = [];

    /// <summary>Returns the directory from which to run a program.</summary>
    public static string DirectoryOf(HostOptions options)
    {
        if (HostOptions.CurrentBuild == AppContext.BaseDirectory || options.ProgramDirectory == HostOptions.CurrentBuild)
        {
            return options.ProgramDirectory;
        }

        lock (Gate)
        {
            if (!Directories.TryGetValue(options.Assembly, out var directory))
            {
                directory = Create(options.ProgramDirectory, Path.GetFileNameWithoutExtension(options.Assembly));
                Directories.Add(options.Assembly, directory);
            }

            return directory;
        }
    }

    /// <summary>
    /// Creates a directory of links to a program's files, or to their precompiled counterparts. It lies within
    /// <c>RAFT_TEST_HOST</c>, so it is deleted with that.
    /// </summary>
    private static string Create(string source, string program)
    {
        var build = Path.GetFullPath(HostOptions.CurrentBuild);
        var directory = Directory.CreateDirectory(Path.Combine(build, $"{program}-{Guid.NewGuid():N}")).FullName;
        foreach (var folder in Directory.GetDirectories(source))
        {
            Directory.CreateSymbolicLink(Path.Combine(directory, Path.GetFileName(folder)), folder);
        }

        foreach (var file in Directory.GetFiles(source))
        {
            var name = Path.GetFileName(file);
            var (target, precompiled) = (Path.Combine(directory, name), Path.Combine(build, name));
            if (name.StartsWith(program + ".", StringComparison.Ordinal))
            {
                // .NET would follow a link to the program, and look for the libraries in the original directory.
                File.Copy(file, target);
            }
            else
            {
                File.CreateSymbolicLink(target, IsSameAssembly(file, precompiled) ? precompiled : file);
            }
        }

        return directory;
    }

    private static bool IsSameAssembly(string file, string other) =>
        file.EndsWith(".dll", StringComparison.Ordinal)
        && File.Exists(other)
        && AssemblyName.GetAssemblyName(file).FullName == AssemblyName.GetAssemblyName(other).FullName;
}
