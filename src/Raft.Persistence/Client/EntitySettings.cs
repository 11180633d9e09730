using Akka.Configuration;

namespace Raft.Persistence.Client;

/// <summary>The section <c>raft.persistence</c>, validated. reference.conf describes each setting.</summary>
[SettingsSection(Path)]
internal sealed record EntitySettings
{
    public const string Path = "raft.persistence";

    /// <param name="config">The configuration of the servers' actor system, with all defaults.</param>
    /// <param name="group">The group's name.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid; the message names it.</exception>
    public EntitySettings(Config config, string group)
    {
        Group = group;
        HasServer = !config.GetBoolean("raft.client-only");
        MaxCommandBytes = GroupSections.Read(config, Group, ReadMaxCommandBytes);
        SettingsBinder.Bind(this, config);

        var maxPageBytes = Math.Min(MaxCommandBytes / 2, Messages.EntityLimits.MaxPageBytes);
        Check(PageBytes <= maxPageBytes, "page-bytes", PageBytes, $"use at most {maxPageBytes} bytes");
        Check(MaxWaitingBytes >= MaxCommandBytes, "max-waiting-bytes", MaxWaitingBytes, $"use at least {MaxCommandBytes} bytes");
        Check(
            ResendAfter < WriteTimeout && ResendAfter < ReadTimeout, "resend-after", ResendAfter,
            "must be below write-timeout and read-timeout");
    }

    public static Config Reference { get; } =
        ConfigurationFactory.FromResource("Raft.Persistence.reference.conf", typeof(EntitySettings).Assembly);

    /// <summary>The Raft group's name.</summary>
    public string Group { get; }

    public bool HasServer { get; }

    [Setting(positive: true, max: "1d")]
    public TimeSpan WriteTimeout { get; }

    [Setting(positive: true, max: "1d")]
    public TimeSpan ReadTimeout { get; }

    [Setting(positive: true, max: "1d")]
    public TimeSpan ResendAfter { get; }

    /// <summary>Each batch takes all waiting writes, so a low limit yields large batches.</summary>
    public int MaxBatchesInFlight { get; init; } = 2;

    public int MaxCommandBytes { get; }

    /// <summary>The maximum total size of the entity writes in one command, in bytes.</summary>
    public int MaxWriteBytes => MaxCommandBytes - Messages.EntityLimits.AppendOverhead;

    [Setting(size: true, max: "1GiB")]
    public int MaxWaitingBytes { get; }

    [Setting(size: true, min: "1KiB")]
    public int PageBytes { get; }

    private static int ReadMaxCommandBytes(Config group)
    {
        const string Setting = "raft.admission.max-command-bytes";
        var bytes = RaftSettingsReader.ReadValue(group, Setting, SettingType.Size, static value => value.GetByteSize() ?? 0);
        RaftSettings.Check(bytes is >= 64 << 10 and <= 1 << 30, Setting, bytes, "entities need at least 64KiB, and at most 1GiB");
        return (int)bytes;
    }

    private static void Check(bool isValid, string key, object value, string rule) =>
        RaftSettings.Check(isValid, $"{Path}.{key}", value, rule);
}
