namespace Raft.Actors.Storage.Files;

/// <summary>
/// Waits for other programs' handles on Windows, which refuses to rename or delete a file that is open. Virus scanners and the
/// indexer open each new file for a moment.
/// </summary>
internal static class OpenHandles
{
    private const int AccessDenied = unchecked((int)0x80070005);
    private const int SharingViolation = unchecked((int)0x80070020);
    private const int MaxRetries = 40;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);

    /// <summary>Runs a rename or a deletion. On Windows, it is repeated for two seconds while it meets an open handle.</summary>
    public static void Retry(Action change)
    {
#pragma warning disable RS0030 // The caller blocks on the disk anyway, and the simulation has its own file system.
        Retry(change, OperatingSystem.IsWindows() ? MaxRetries : 0, static () => Thread.Sleep(RetryDelay));
#pragma warning restore RS0030
    }

    public static void Retry(Action change, int maxRetries, Action pause)
    {
        for (var retries = 0; ; retries++)
        {
            try
            {
                change();
                return;
            }
            catch (Exception failure) when (retries < maxRetries && failure.HResult is AccessDenied or SharingViolation)
            {
                pause();
            }
        }
    }
}
