namespace Raft;

/// <summary>
/// Settings for watching key changes (<c>raft.watch</c>): the size of the change history and the number of waiting requests.
/// </summary>
/// <remarks>Instances are immutable.</remarks>
[SettingsSection("raft.watch")]
internal sealed record WatchSettings
{
    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public WatchSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The maximum size of a server's history of recent changes, which all watchers share, in bytes (<c>max-bytes</c>). A
    /// watcher that requests older changes is notified that they were compacted. Must be positive. The default is 4 MiB.
    /// </summary>
    /// <remarks>Pass this value to the constructor of <see cref="ChangeFeed"/>.</remarks>
    [Setting(size: true, positive: true)]
    public long MaxBytes { get; init; }

    /// <summary>
    /// The maximum number of requests that wait for the next change on one server. Further requests are rejected with
    /// <see cref="Overloaded"/>.
    /// </summary>
    internal int MaxWaiting { get; init; } = 1024;
}
