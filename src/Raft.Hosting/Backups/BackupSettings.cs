using Akka.Configuration;
using Raft.Backups.Stores;
using Raft.Settings;

namespace Raft.Backups;

/// <summary>The section <c>raft.backup</c>, validated. reference.conf describes each setting.</summary>
[SettingsSection(Path)]
internal sealed record BackupSettings(
    [property: Setting] string Url,
    [property: Setting(min: "1s")] TimeSpan Interval,
    [property: Setting(positive: true)] int Keep,
    ImmutableArray<string> Groups)
{
    public const string Path = "raft.backup";

    [Setting]
    public bool ArchiveLog { get; init; }

    [Setting(min: "100ms", max: "1h")]
    public TimeSpan ArchiveInterval { get; init; }

    [Setting(min: "100ms", max: "1h")]
    public TimeSpan ArchiveFlushTimeout { get; init; }

    /// <param name="config">The configuration, with this package's reference.conf as a fallback.</param>
    /// <param name="groups">The names of the process's groups.</param>
    /// <returns>The settings; null if no URL is set.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static BackupSettings? Read(Config config, IReadOnlyList<string> groups)
    {
        var excluded = ReadExceptGroups(config);
        var settings = ReadValues(config) with { Groups = [.. groups.Except(excluded)] };
        RaftSettings.Check(
            excluded.All(groups.Contains) && !settings.Groups.IsEmpty, $"{Path}.except-groups", string.Join(", ", excluded),
            $"name some, but not all, of the groups {string.Join(", ", groups)}");
        return ReadUrl(config) is null ? null : settings;
    }

    public static string[] ReadExceptGroups(Config config) => (config.GetString($"{Path}.except-groups") ?? string.Empty)
        .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Reads the section without its groups, of which a client may have only some.</summary>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static BackupSettings ReadValues(Config config)
    {
        var settings = new BackupSettings(string.Empty, default, default, []);
        SettingsBinder.Bind(settings, config);
        return settings;
    }

    /// <summary>Returns the location of the store, which a client needs too; null if none is set.</summary>
    /// <exception cref="RaftConfigurationException">The URL is invalid, or its package is missing.</exception>
    public static StoreUrl? ReadUrl(Config config)
    {
        var text = config.GetString($"{Path}.url") ?? string.Empty;
        var url = text.ToUpperInvariant() is "" or "NONE" ? null : StoreUrl.Parse($"{Path}.url", text);
        _ = url?.FindProvider();
        return url;
    }

    /// <summary>Returns the codec of all backups. The keys are no properties of this record, which would print them.</summary>
    /// <exception cref="RaftConfigurationException">A key is invalid, or its file is unreadable.</exception>
    public static ObjectCodec ReadCodec(Config config)
    {
        var keys = EncryptionKeys.Read(ReadText($"{Path}.encryption-key"), ReadText($"{Path}.encryption-key-file"));
        var allowsUnencrypted = RaftSettingsReader.ReadValue(
            config, $"{Path}.allow-unencrypted", SettingType.Boolean, static one => one.GetBoolean());
        return new ObjectCodec(keys, allowsUnencrypted);

        // HOCON reads a list or a section as no string at all, which would silently turn encryption off.
        (string, string) ReadText(string path) => config.GetValue(path) switch
        {
            var list when list.IsArray() =>
                (path, string.Join(',', list.GetArray().Select(static one => one.GetString() ?? "?"))),
            var text when text.IsString() && text.GetString() is { } value => (path, value),
            _ => throw new RaftConfigurationException($"{path} must be a string in quotes"),
        };
    }
}
