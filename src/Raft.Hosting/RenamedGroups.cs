namespace Raft.Hosting;

/// <summary>
/// Refuses a release that seems to have renamed a group. A group that is added beside one with data needs no <c>init</c>, so
/// under its new name it would serve at once, empty.
/// </summary>
internal static class RenamedGroups
{
    /// <summary>Checks the directories, before the storage creates those of the new groups.</summary>
    /// <exception cref="RaftConfigurationException">A group is new, and one with data is no longer declared.</exception>
    public static void Check(RuntimeSettings runtime)
    {
        var declared = runtime.Builder.Groups.Select(static group => group.Name).ToHashSet(StringComparer.Ordinal);
        foreach (var group in runtime.IsTrial ? [] : declared)
        {
            var settings = RaftSettings.Create(runtime.Config, group);
            var directory = RaftStorage.DirectoryOf(runtime.Config, group);
            var root = Path.GetDirectoryName(directory)!;
            var server = settings.ServerId.Value;
            if (settings.AutoInit || !Directory.Exists(root) || Directory.Exists(Path.Combine(directory, server)))
            {
                continue;
            }

            var stored = Directory.EnumerateDirectories(root)
                .Where(other => Directory.Exists(Path.Combine(other, server)))
                .ToLookup(other => declared.Contains(Path.GetFileName(other)));
            if (stored[true].Any() && stored[false].Order(StringComparer.Ordinal).FirstOrDefault() is { } undeclared)
            {
                throw new RaftConfigurationException(
                    $"Group '{group}' would start empty, but '{Path.Combine(undeclared, server)}' has the data of a group that "
                    + "this process does not declare. If you have renamed that group, give it its name back, because its data "
                    + "does not follow. If you no longer need it, move that directory away.");
            }
        }
    }
}
