namespace Raft.Settings;

/// <summary>Validates a setting that names a directory.</summary>
internal static class DirectorySetting
{
    /// <summary>
    /// Refuses a URL, <c>host:path</c>, and what only a shell or Windows would resolve. The file system would take each for a
    /// relative path, and the data would silently stay in the working directory.
    /// </summary>
    /// <exception cref="RaftConfigurationException">The value has such a form.</exception>
    public static void Check(string setting, string directory)
    {
        // The error omits the rest, because a URL may contain a password.
        if (FindForeignPrefix(directory.TrimStart()) is { } prefix)
        {
            throw new RaftConfigurationException(
                $"{setting} = '{prefix}…': is not a path on this machine, because URLs, hosts, ~ and variables are not "
                + "resolved; mount the storage, and specify its full path");
        }
    }

    private static string? FindForeignPrefix(string path)
    {
        if (path is ['~' or '$' or '%', ..] || (path.StartsWith('\\') && !OperatingSystem.IsWindows()))
        {
            return path[..1];
        }

        // On Windows, a single letter before the colon is a drive.
        var end = path.AsSpan().IndexOfAny(':', '/', '\\');
        return end > (OperatingSystem.IsWindows() ? 1 : 0) && path[end] == ':' ? path[..(end + 1)] : null;
    }
}
