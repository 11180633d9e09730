namespace Raft;

/// <summary>Validates a setting that names a directory.</summary>
internal static class DirectorySetting
{
    /// <summary>
    /// Refuses a URL, <c>host:path</c>, and what only a shell or Windows would resolve. The file system would take each for a
    /// relative path, and the data would silently stay in the working directory. It also refuses the quotes and comments
    /// that an environment file passes on literally.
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

        if (FindLiteralSyntax(directory) is { } syntax)
        {
            throw new RaftConfigurationException(
                $"{setting} contains {syntax}, which would become part of the directory's name; specify only the path. An "
                + "environment file, as for 'docker run --env-file', passes its values literally");
        }
    }

    private static string? FindLiteralSyntax(string path) => path.Trim() switch
    {
        ['"' or '\'' or '`' or '“' or '„' or '‘', ..] or [.., '"'] => "a quotation mark",
        _ when path.Contains(" # ", StringComparison.Ordinal) => "a comment",
        _ when path.Any(static letter => char.IsControl(letter) || letter == '\uFEFF') =>
            @"an invisible character, such as the \t or \n of an unescaped backslash",
        _ => null,
    };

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
