using Akka.Configuration;
using Raft.Settings;

namespace Raft.Backups;

/// <summary>The section <c>raft.backup</c>, validated. reference.conf describes each setting.</summary>
internal sealed record BackupSettings(string Directory, TimeSpan Interval, int Keep, ImmutableArray<string> Groups)
{
    public const string Path = "raft.backup";

    /// <param name="config">The configuration, with this package's reference.conf as a fallback.</param>
    /// <param name="groups">The names of the process's groups.</param>
    /// <returns>The settings; null if no directory is set.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static BackupSettings? Read(Config config, IReadOnlyList<string> groups)
    {
        var raft = config.GetConfig("raft");
        var excluded = RaftSettingsReader.ReadString(raft, "backup.except-groups")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var settings = new BackupSettings(
            RaftSettingsReader.ReadString(raft, "backup.directory"),
            RaftSettingsReader.ReadDuration(raft, "backup.interval"),
            RaftSettingsReader.ReadInt(raft, "backup.keep"),
            [.. groups.Except(excluded)]);
        RaftSettings.Check(
            settings.Interval >= TimeSpan.FromSeconds(1), $"{Path}.interval", settings.Interval, "use at least 1s");
        RaftSettings.CheckPositive(settings.Keep, $"{Path}.keep");
        RaftSettings.Check(
            excluded.All(groups.Contains) && !settings.Groups.IsEmpty, $"{Path}.except-groups", string.Join(", ", excluded),
            $"name some, but not all, of the groups {string.Join(", ", groups)}");
        DirectorySetting.Check($"{Path}.directory", settings.Directory);
        return settings.Directory.ToUpperInvariant() is "" or "NONE" ? null : settings;
    }
}
