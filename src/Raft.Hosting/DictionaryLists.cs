using System.Text;
using Raft.Actors.Storage.Files;

namespace Raft.Hosting;

/// <summary>
/// The file <c>dictionaries</c> in a server's directory, which lists the dictionaries that were first declared in that group. It
/// shows that a group which a release no longer declares, and which therefore cannot be asked, may have a dictionary's keys.
/// </summary>
internal static class DictionaryLists
{
    public const string FileName = "dictionaries";

    /// <summary>Refuses a dictionary that has left an undeclared group, before the storage creates any directory.</summary>
    /// <exception cref="RaftConfigurationException">There is one.</exception>
    public static void Check(RuntimeSettings runtime)
    {
        foreach (var (name, group, directory) in FindDictionaries(runtime))
        {
            if (FindListing(name, directory) is { } listing && Path.GetFileName(Path.GetDirectoryName(listing)) is { } former
                && runtime.Builder.FindGroup(former) is null)
            {
                throw new RaftConfigurationException(
                    $"Dictionary '{name}' is declared in group '{group}', but '{listing}' may have its keys, and this process "
                    + "does not declare that group. Keep the group until you have moved them, with AddDictionary<string, "
                    + $"string>(\"unused\", \"{former}\"). If you have moved them, move that directory away.");
            }
        }
    }

    /// <summary>Lists the new dictionaries. One that has moved stays in its first list, so that it can be rolled back.</summary>
    /// <exception cref="IOException">A list cannot be written.</exception>
    public static void Record(RuntimeSettings runtime)
    {
        var unlisted = FindDictionaries(runtime)
            .Where(static one => Directory.Exists(one.Directory) && FindListing(one.Name, one.Directory) is null)
            .ToLookup(static one => one.Directory, static one => Uri.EscapeDataString(one.Name));
        foreach (var names in unlisted)
        {
            var text = string.Concat(Read(names.Key).Concat(names).Select(static name => $"{name}\n"));
            AtomicFile.Replace(Path.Combine(names.Key, FileName), _ => Encoding.UTF8.GetBytes(text), isDurable: true);
        }
    }

    /// <summary>Returns the dictionaries whose data is not disposable, each with this server's directory in its group.</summary>
    private static IEnumerable<(string Name, string Group, string Directory)> FindDictionaries(RuntimeSettings runtime) =>
        from dictionary in runtime.IsTrial ? [] : runtime.Builder.Dictionaries
        group dictionary.Name by dictionary.Group into names
        let settings = RaftSettings.Create(runtime.Config, names.Key)
        where !settings.AutoInit
        from name in names
        select (name, names.Key, Path.Combine(RaftStorage.DirectoryOf(runtime.Config, names.Key), settings.ServerId.Value));

    /// <summary>Returns the same server's directory, in any group, that lists a dictionary; null if none does.</summary>
    private static string? FindListing(string name, string directory)
    {
        var root = Path.GetDirectoryName(Path.GetDirectoryName(directory))!;
        return (Directory.Exists(root) ? Directory.GetDirectories(root) : [])
            .Select(group => Path.Combine(group, Path.GetFileName(directory)))
            .OrderBy(other => other != directory)
            .FirstOrDefault(other => Read(other).Contains(Uri.EscapeDataString(name)));
    }

    private static string[] Read(string directory) =>
        Path.Combine(directory, FileName) is var path && File.Exists(path) ? File.ReadAllLines(path) : [];
}
