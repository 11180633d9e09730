using Akka.Configuration;
using Raft.Settings;

namespace Raft.Backups;

/// <summary>The section <c>raft.backup</c>, validated. reference.conf describes each setting.</summary>
[SettingsSection(Path)]
internal sealed record BackupSettings(
    [property: Setting] string Directory,
    [property: Setting(min: "1s")] TimeSpan Interval,
    [property: Setting(positive: true)] int Keep,
    ImmutableArray<string> Groups)
{
    public const string Path = "raft.backup";

    /// <param name="config">The configuration, with this package's reference.conf as a fallback.</param>
    /// <param name="groups">The names of the process's groups.</param>
    /// <returns>The settings; null if no directory is set.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static BackupSettings? Read(Config config, IReadOnlyList<string> groups)
    {
        var excluded = (config.GetString($"{Path}.except-groups") ?? string.Empty)
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var settings = new BackupSettings(string.Empty, default, default, [.. groups.Except(excluded)]);
        SettingsBinder.Bind(settings, config);
        RaftSettings.Check(
            excluded.All(groups.Contains) && !settings.Groups.IsEmpty, $"{Path}.except-groups", string.Join(", ", excluded),
            $"name some, but not all, of the groups {string.Join(", ", groups)}");
        DirectorySetting.Check($"{Path}.directory", settings.Directory);
        return settings.Directory.ToUpperInvariant() is "" or "NONE" ? null : settings;
    }
}
