using Akka.Configuration;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>The section <c>raft.backup</c>, validated. reference.conf describes each setting.</summary>
[SettingsSection(Path)]
internal sealed record BackupSettings(
    [property: Setting] string Url,
    [property: Setting(min: "1s")] TimeSpan Interval,
    [property: Setting(positive: true)] int Keep)
{
    public const string Path = "raft.backup";

    [Setting(min: "100ms", max: "1h")]
    public TimeSpan ArchiveInterval { get; init; }

    [Setting(min: "100ms", max: "1h")]
    public TimeSpan ArchiveFlushTimeout { get; init; }

    /// <summary>Checks <c>except-groups</c> against the groups of a server. A client may have only some of them.</summary>
    /// <exception cref="RaftConfigurationException">It names an unknown group, or all groups.</exception>
    public static void CheckExceptGroups(Config config, IReadOnlyList<string> groups)
    {
        var excluded = ReadExceptGroups(config);
        RaftSettings.Check(
            excluded.All(groups.Contains) && groups.Except(excluded).Any(), $"{Path}.except-groups", string.Join(", ", excluded),
            $"name some, but not all, of the groups {string.Join(", ", groups)}");
    }

    public static string[] ReadExceptGroups(Config config) => (config.GetString($"{Path}.except-groups") ?? string.Empty)
        .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Reads the section, except for its keys and its list of groups.</summary>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static BackupSettings ReadValues(Config config)
    {
        var settings = new BackupSettings(string.Empty, default, default);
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
        var allowsUnencrypted = RaftSettingsReader.ReadValue(
            config, $"{Path}.allow-unencrypted", SettingType.Boolean, static value => value.GetBoolean());
        return new ObjectCodec(ReadKeys(config), allowsUnencrypted);
    }

    /// <summary>
    /// Describes why the next start could not read what a running process encrypts; null if it could. The process may have the
    /// last copy of its key.
    /// </summary>
    public static string? FindLostKey(Config config, ObjectCodec running)
    {
        const string Remedy = "Put the key back before you restart this server, or no backup that it writes can be read";
        try
        {
            return running.WritingKeyId is not { } id || ReadKeys(config).Ids.Contains(id)
                ? null
                : $"{Path}.encryption-key-file no longer has the key with which this server encrypts. {Remedy}";
        }
        catch (RaftConfigurationException failure)
        {
            return $"the next start would fail: {failure.Message}. {Remedy}";
        }
    }

    private static EncryptionKeys ReadKeys(Config config)
    {
        return EncryptionKeys.Read(ReadText($"{Path}.encryption-key"), ReadText($"{Path}.encryption-key-file"));

        // HOCON reads a list or a section as no string at all, which would silently turn encryption off.
        (string, string) ReadText(string path) => config.GetValue(path) switch
        {
            var list when list.IsArray() =>
                (path, string.Join(',', list.GetArray().Select(static element => element.GetString() ?? "?"))),
            var text when text.IsString() && text.GetString() is { } value => (path, value),
            _ => throw new RaftConfigurationException($"{path} must be a string in quotes"),
        };
    }
}
